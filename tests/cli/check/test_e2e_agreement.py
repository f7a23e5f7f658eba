"""``usher check``, the preflight and ``usher status`` predict what a real cluster does."""

import json
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta
from typing import NamedTuple

import pytest
import yaml

from cli.forecast.reading import drain as drain_reading
from cluster.client import Cluster
from cluster.failures import Gone
from rules.model.policies import SURGE_RESPONDER
from tests.cli.check.bed import installed, without_usher
from tests.cli.check.pools import Pool
from tests.cli.check.users import account, chart_role, kubeconfig_of
from tests.controller.rights import STRANGER
from tests.e2e import rbac
from tests.e2e.waiting import eventually
from tests.examples.shell import role_example
from tests.gate.scene import FIRST
from tests.gate.tools import UsherDrain

pytestmark = pytest.mark.e2e

HOUR = {"atMost": "1h"}
BUSY = {"matchLabels": {"busy": "true"}}
RECLAIMED = {"key": "node.kubernetes.io/out-of-service", "effect": "NoSchedule"}
INITIALIZING = {
    "phase": "Pending",
    "initContainerStatuses": [{"name": "i", "state": {"running": {}}}],
}


class Row(NamedTuple):
    outcome: str
    paused: str
    wait: dict | None = None
    responder: str = ""
    pdb: dict | None = None
    max_replicas: int = 0


TABLE = {
    "plain": Row("evicted", "evicted"),
    "open-pdb": Row("evicted", "evicted", pdb={"maxUnavailable": 1}),
    "closed-pdb": Row("blocked", "blocked", pdb={"minAvailable": 1}),
    "until-it-ends": Row("held", "blocked", HOUR),
    "busy": Row("held", "blocked", HOUR | {"while": BUSY}),
    "idle": Row("evicted", "blocked", HOUR | {"while": BUSY}),
    "old-enough": Row("evicted", "blocked", HOUR | {"minAge": "1s"}),
    "not-annotated": Row("evicted", "blocked", HOUR | {"whileAnnotated": True}),
    "initializing": Row("held", "blocked", HOUR),
    "reclaimed": Row("evicted", "blocked", HOUR),
    "responder": Row("held", "blocked", responder=FIRST),
    "responder-closed-pdb": Row("blocked", "blocked", responder=FIRST, pdb={"minAvailable": 1}),
    "surge": Row("held", "blocked", responder=SURGE_RESPONDER, pdb={"minAvailable": 1}),
    "surge-at-maximum": Row(
        "blocked", "blocked", responder=SURGE_RESPONDER, pdb={"minAvailable": 1}, max_replicas=1
    ),
    "shares-pdb": Row("evicted", "blocked"),
}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with without_usher() as cluster, installed(cluster, tmp_path_factory.mktemp("agreement")):
        yield cluster


def build(cluster):
    """Put the table's pods on two cordoned nodes. Return the pool, and each pod's name."""
    pool = Pool(cluster)
    node, doomed, spare = (pool.add_node() for _ in range(3))

    def add(app):
        row = TABLE[app]
        spec = {"nodeName": doomed if app == "reclaimed" else node}
        pool.deploy(app, 1, spec, responder=row.responder)
        if row.wait:
            pool.policy(app, wait=row.wait)
        if row.pdb:
            pool.budget(app, **row.pdb)
        if row.max_replicas:
            pool.autoscale(app, 1, row.max_replicas)

    with ThreadPoolExecutor(4) as threads:
        list(threads.map(add, TABLE))
    pool.deploy("database", 2, {"nodeName": spare}, responder=FIRST)
    pool.budget("shared", "database", "shares-pdb", minAvailable=1)
    pool.patch_pods("busy", {"labels": BUSY["matchLabels"]})
    names = {app: pool.pods(app)[0]["metadata"]["name"] for app in TABLE}
    pool.call(
        "PATCH", pool.path("pods", names["initializing"]) + "/status", {"status": INITIALIZING}
    )
    pool.change_node(node, unschedulable=True)
    pool.change_node(doomed, unschedulable=True, taints=[pool.taint, RECLAIMED])
    return pool, names


@pytest.mark.parametrize("is_paused", [False, True], ids=["running", "paused"])
def test_check_preflight_and_status_predict_what_the_gate_does_with_each_pod(
    usher, cluster, is_paused
):
    def command(*arguments, identity="admin"):
        return usher(*arguments, "--kubeconfig", cluster.plane.kubeconfig(identity))

    def output(*arguments, **who):
        return json.loads(command(*arguments, *pool.nodes[:2], "-o", "json", **who).stdout)

    def evict(app):
        body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": names[app]}}
        return cluster.api("POST", f"{pool.path('pods', names[app])}/eviction", body)

    eventually(lambda: command("check", "-n", "default").exit_code == 0, "the gate is in effect")
    pool, names = build(cluster)
    command("pause" if is_paused else "resume")
    expected = {app: row.paused if is_paused else row.outcome for app, row in TABLE.items()}

    checked = {each["name"].partition("/")[2]: each for each in output("check")["workloads"]}
    assert {app: each["outcome"] for app, each in checked.items()} == expected
    preflight = {each["name"]: each for each in output("drain", "--dry-run=client")["pods"]}
    # The example role must be enough for status to agree.
    rbac.grant_everywhere(cluster, STRANGER, *yaml.safe_load(role_example("status"))["rules"])
    remaining = {each["name"]: each for each in output("status", identity=STRANGER)["remaining"]}
    for app, outcome in expected.items():
        previewed, left = preflight[names[app]], remaining[names[app]]
        effects = {each["effect"] for each in previewed["remarks"]}
        assert ("block" in effects, left["state"] == "blocked") == (outcome == "blocked",) * 2, app
        assert checked[app]["longestSeconds"] in (None, previewed["longestSeconds"]), app
        is_waiting = outcome == "held" and bool(TABLE[app].wait)
        assert ("A policy will hold it" in left["message"]) == is_waiting, app

    for app in (app for app in TABLE if expected[app] == "evicted"):
        eventually(lambda app=app: evict(app).ok, f"{app} is evicted")
    for app in (app for app in TABLE if expected[app] != "evicted"):
        answer = evict(app)
        assert (answer.code, "usher.dev" in answer.message) == (429, app != "closed-pdb"), app
    held = {each["name"]: each for each in output("status")["pods"]}
    for app in (app for app in TABLE if expected[app] == "held" and TABLE[app].wait):
        times = (held[names[app]]["wait"]["limit"], held[names[app]]["since"])
        limit, since = map(datetime.fromisoformat, times)
        assert limit - since == timedelta(seconds=checked[app]["longestSeconds"]), app


@pytest.fixture
def stranded(usher, cluster):
    """A PDB waits for two pods that fit only their node."""
    usher("resume", "--kubeconfig", cluster.plane.kubeconfig())
    pool = Pool(cluster)
    pool.add_node(disk="ssd")
    pool.add_node()
    pool.deploy("web", 2, {"nodeSelector": {"disk": "ssd"}})
    pool.budget("web", minAvailable=1)
    return pool


def test_drain_that_waits_for_a_node_is_predicted_and_still_starts(usher, stranded, tmp_path):
    def dry_run(user, rules):
        rbac.grant_everywhere(cluster, account(user), *rules)
        flags = ("--dry-run=client", "-o", "json", "--kubeconfig", kubeconfig_of(cluster, user))
        run = usher("drain", stranded.nodes[0], *flags)
        remarks = (each for pod in json.loads(run.stdout)["pods"] for each in pod["remarks"])
        return run.exit_code, {(each["reason"], each["effect"]) for each in remarks}, run.stderr

    cluster, rules = stranded.cluster, chart_role("usher-drainer")
    assert dry_run("drainer", rules) == (1, {("unschedulable-replacement", "block")}, "")
    # An older role does not show whether cluster-autoscaler would add a node.
    older = [each for each in rules if "configmaps" not in each["resources"]]
    exit_code, remarks, errors = dry_run("older-drainer", older)
    assert (exit_code, remarks) == (0, {("unschedulable-replacement", "warn")})
    assert "Unknown: whether the drain will finish" in errors
    assert "permission to list configmaps" in errors

    stranded.cordon(stranded.nodes[0])
    stranded.wait_for_scheduler()
    drain = UsherDrain(stranded.node(0), tmp_path)
    eventually(lambda: "Unschedulable" in str(stranded.pods()), "a replacement is Pending")
    assert "would hang the drain" in drain.text
    assert not drain.has_ended()
    stranded.add_node(disk="ssd")
    drain.wait()


def test_real_drain_in_a_large_cluster_says_what_only_the_dry_run_judges(
    usher, stranded, monkeypatch
):
    monkeypatch.setattr(drain_reading, "_SMALL_CLUSTER", 1)
    monkeypatch.setattr(drain_reading, "_PODS_PER_DRAINED_POD", 0)
    drain = ("drain", stranded.nodes[0], "--kubeconfig", stranded.cluster.plane.kubeconfig())
    assert "[unschedulable-replacement]" in usher(*drain, "--dry-run=client").stdout
    run = usher(*drain, "--timeout=1s")
    assert "[unschedulable-replacement]" not in run.stdout
    assert "only --dry-run=client judges" in run.stderr


def test_failed_read_of_the_forecast_stops_no_drain(usher, stranded, monkeypatch):
    async def count(*_):
        raise Gone("the list has expired")

    monkeypatch.setattr(Cluster, "count", count)
    stranded.add_node(disk="ssd")
    stranded.cordon(stranded.nodes[0])
    stranded.wait_for_scheduler()
    run = usher("drain", stranded.nodes[0], "--kubeconfig", stranded.cluster.plane.kubeconfig())
    assert run.exit_code == 0
    assert "Unknown: whether the drain will finish: the list has expired" in run.stderr
