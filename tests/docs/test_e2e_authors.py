"""The manual's command finds who evicted a pod, in an audit log at the level Metadata."""

import json
from pathlib import Path
from tempfile import mkdtemp

import pytest

from rules.model.lifecycle.request_metadata import GATE_REQUESTER
from tests.controller.add_ons.surge.bed import VALUES, Scheduler, Shop
from tests.controller.program import reasons
from tests.controller.rights import CONTROLLER, DRAINER, ONCALL
from tests.docs.answer import Answer
from tests.e2e.api import MERGE_PATCH
from tests.e2e.waiting import eventually
from tests.examples.shell import run_shell
from tests.gate.scene import FIRST, Node, controlled, gated
from tests.gate.tools import KubectlDrain
from tests.needs import needs_program
from tools.controlplane import Mode

pytestmark = [pytest.mark.e2e, needs_program("jq")]

ANSWER = Answer("troubleshooting.md", "Who evicted this pod?")
GATE_CREATED = f"request created as {GATE_REQUESTER}"


@pytest.fixture(scope="module")
def bed(tmp_path_factory):
    with (
        gated(Mode.CRD_1_30, VALUES, workloads=True, audit_bodies=False) as (cluster, webhook),
        Scheduler(cluster).running(),
        controlled(cluster, tmp_path_factory.mktemp("controller"), "--surge"),
    ):
        yield cluster, webhook


@pytest.fixture
def history(bed, tmp_path):
    """Runs the command until it prints the line ``last``. Returns the lines without their times."""
    (command,) = ANSWER.blocks("sh")
    _example, query = command.split("\n", 1)

    def run(users, pod):
        folder = Path(mkdtemp(dir=tmp_path))
        events = bed[0].plane.audit_events()  # only complete lines
        assert {each["level"] for each in events} == {"Metadata"}
        (folder / "audit.log").write_text("\n".join(map(json.dumps, events)), encoding="utf-8")
        result = run_shell(f"namespace={users.namespace} pod={pod}\n{query}", folder)
        assert result.returncode == 0, result.stderr
        lines = (line.split("\t") for line in result.stdout.splitlines())
        return [(user, int(code), what) for _time, user, code, what in lines]

    def until(users, pod, last):
        return eventually(lambda: last in (lines := run(users, pod)) and lines, f"{last} is shown")

    return until


def logged(webhook, users):
    return [
        (line["event"], line["user"], line["requester"], line["pod"])
        for line in webhook.usher.log()
        if line["event"].startswith("request ") and line["namespace"] == users.namespace
    ]


def test_drain(bed, history, tmp_path):
    cluster, webhook = bed
    node = Node(cluster)
    node.run_pod("web-0")
    node.run_pod("db-0", FIRST)
    node.cluster.api(
        "POST",
        node.path("pods", "db-0", "eviction") + "?dryRun=All",
        {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "db-0"}},
        identity=DRAINER,
    )
    KubectlDrain(node, tmp_path).wait_with(node.respond)
    evicted = ("admin", 201, "eviction call")
    assert set(history(node, "web-0", evicted)) <= {evicted, ("admin", 429, "eviction call")}
    lines = history(node, "db-0", evicted)
    assert ("admin", 429, GATE_CREATED) in lines
    assert {user for user, _, _ in lines} == {"admin"}
    assert set(logged(webhook, node)) == {("request created", "admin", GATE_REQUESTER, "db-0")}


def test_dry_run_of_a_drain_is_not_shown(bed, history):
    node = Node(bed[0])
    pod = node.run_pod("web-0")
    eventually(lambda: node.evict("web-0", dryRun=["All"]).ok, "the dry run is admitted")
    node.request(pod, "marker", intent="Withdrawn")
    created = (DRAINER, 201, "request created as marker.acme.io/drain")
    assert history(node, "web-0", created) == [created]


def test_surge(bed, history, tmp_path):
    shop = Shop(bed[0])
    shop.deploy()
    shop.protect()
    shop.open()
    (pod,) = (each["metadata"]["name"] for each in shop.pods())
    KubectlDrain(shop, tmp_path).wait()
    lines = history(shop, pod, ("admin", 429, GATE_CREATED))
    assert {user for user, _, _ in lines} == {"admin"}
    eventually(lambda: "ReplacementReady" in shop.events("Pod"), "surge has replaced the pod")


def test_request_that_is_withdrawn_renewed_and_deleted(bed, history):
    cluster, webhook = bed
    node = Node(cluster)
    pod = node.run_pod("db-0", FIRST)
    path, requester = node.path("evictionrequests", "resize"), "resize.acme.io/drain"
    node.request(pod, "resize")
    node.wait_for_turn("db-0")
    withdrawal = {"spec": {"intent": "Withdrawn"}}
    denied = cluster.api("PATCH", path, withdrawal, content_type=MERGE_PATCH, identity=ONCALL)
    assert denied.code == 403
    node.call("DELETE", f"{path}?dryRun=All")
    node.call("DELETE", path, {"dryRun": ["All"]})
    node.withdraw("resize")
    node.wait_for("evictions", "pod-1-db-0", reasons)
    node.patch(path, {"spec": {"intent": "Eviction"}})
    eventually(lambda: node.respond() or node.get("pods", "db-0") is None, "the pod is gone")
    node.call("DELETE", path, identity="admin")

    actions = [(DRAINER, 201, "created"), (DRAINER, 200, "withdrawn"), (DRAINER, 200, "renewed")]
    actions.append(("admin", 200, "deleted"))
    expected = [(user, code, f"request {action} as {requester}") for user, code, action in actions]
    lines = history(node, "db-0", expected[-1])
    assert [each for each in lines if each[0] != CONTROLLER] == expected
    assert (CONTROLLER, 201, "eviction call") in lines
    # The API server repeats the review of a patch that has a conflict.
    assert list(dict.fromkeys(logged(webhook, node))) == [
        (f"request {action}", user, requester, "db-0") for user, _, action in actions
    ]


def test_deleted_collection_names_each_pod(bed, history):
    node = Node(bed[0])
    for name in ("a", "b"):
        node.request(node.run_pod(name, FIRST), name)
    node.call("DELETE", node.path("evictionrequests"))
    for name in ("a", "b"):
        deleted = (DRAINER, 200, f"request deleted as {name}.acme.io/drain")
        assert history(node, name, deleted)[1:] == [deleted]


def test_deletion_while_the_webhook_is_down_works_and_is_not_shown(bed, history):
    cluster, webhook = bed
    node = Node(cluster)
    pod = node.run_pod("db-0", FIRST)
    node.request(pod, "first")
    with webhook.away():
        node.delete("evictionrequests", "first")
    node.request(pod, "second")
    created = [(DRAINER, 201, f"request created as {n}.acme.io/drain") for n in ("first", "second")]
    assert history(node, "db-0", created[-1]) == created
