"""``usher drain`` and ``usher evict`` on real API servers in both modes, with the controller."""

import json
import subprocess
from concurrent.futures import ThreadPoolExecutor
from typing import Final

import pytest

from rules.model.api import RESPONDERS_ANNOTATION
from tests.cli.drain.bed import FAILOVER, PROXY, Bed
from tests.cli.drain.terminal import Terminal
from tests.controller.program import Program, cluster, controller, now_timestamp
from tests.e2e.cluster import Cluster
from tests.e2e.waiting import eventually
from tests.patience import PATIENCE
from tests.skips import native_only

__all__ = ["cluster", "controller"]
pytestmark = pytest.mark.e2e

PLAIN: Final = 6
CLIENT: Final = "--dry-run=client"


@pytest.fixture
def bed(cluster: Cluster, controller: Program) -> Bed:
    return Bed(cluster)


def test_a_drain_waits_for_the_responders(bed: Bed) -> None:
    for number in range(PLAIN):
        bed.create_pod(f"web-{number}")
    for name in ("db-0", "db-1"):
        bed.create_pod(name, FAILOVER, PROXY)
    turn = f"/db-0 on {bed.node}: waiting for {FAILOVER} (1 of 2)"
    command = bed.command("drain", bed.node, "--force", "--timeout", f"{PATIENCE}s")
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as drain:
        assert drain.stdout is not None
        assert any(turn in line for line in drain.stdout)
        for name in ("db-0", "db-1"):
            for responder in (FAILOVER, PROXY):
                bed.complete(name, responder)
        lines = drain.stdout.read().splitlines()
    assert drain.returncode == 0
    assert bed.is_cordoned
    assert bed.users.list("pods") == []
    assert lines[-1] == f"{PLAIN + 2} of {PLAIN + 2} pods are gone"
    assert [line for line in lines if "/db-0" in line][-1].endswith("/db-0: gone")


def test_interrupted_drain_that_keeps_its_requests_resumes_without_new_ones(bed: Bed) -> None:
    bed.create_pod("db-0", FAILOVER)
    bed.create_pod("web-0")
    with Terminal(bed.command("drain", bed.node, "--force", "--keep-requests")) as terminal:
        terminal.wait_for(f"waiting for {FAILOVER} (1 of 1)")
        terminal.wait_for("1 of 2 pods are gone; responders time out in 19m")
        terminal.interrupt()
        assert terminal.end() == 130
        *_, on, back = terminal.text.strip().splitlines()
    assert "run the same command" in on
    assert back.endswith(f"--withdraw --kubeconfig {bed.cluster.plane.kubeconfig()} {bed.node}")
    assert bed.intents()["db-0"] == "Eviction"
    with Terminal(bed.command("drain", bed.node, "--force"), columns=140) as terminal:
        terminal.wait_for(f"waiting for {FAILOVER} (1 of 1)")
        bed.complete("db-0", FAILOVER)
        assert terminal.end() == 0
        assert terminal.text.strip().endswith("1 of 1 pods are gone")
    requests = bed.users.list("evictionrequests")
    assert len(requests) == 2, "nobody is asked twice"


def test_drain_can_be_withdrawn_and_started_again(bed: Bed) -> None:
    bed.create_pod("db-0", FAILOVER)
    assert bed.drain("--timeout", "1s", "--keep-requests").returncode == 1
    bed.users.wait_for(
        "evictions", "pod-1-db-0", lambda e: "targetResponders" in e.get("status", {})
    )
    run = bed.run("drain", "--withdraw", bed.node)
    assert (run.returncode, run.stdout) == (
        0,
        f"node/{bed.node} uncordoned\n1 request withdrawn\n",
    )
    assert not bed.is_cordoned
    bed.users.wait_for_reason("evictions", "pod-1-db-0", "CanceledDueToNoRequesters")
    assert bed.users.get("pods", "db-0") is not None
    with ThreadPoolExecutor(1) as pool:
        drain = pool.submit(bed.drain)
        bed.users.wait_for(
            "evictions", "pod-2-db-0", lambda e: "targetResponders" in e.get("status", {})
        )
        bed.users.report("pod-2-db-0", FAILOVER, completionTime=now_timestamp())
        assert drain.result().returncode == 0


def test_drain_shows_a_blocking_pdb_and_finishes_once_it_is_deleted(bed: Bed) -> None:
    labels = {"app": "db"}
    bed.create_pod("db-0", labels=labels)
    spec = {"minAvailable": 1, "selector": {"matchLabels": labels}}
    path = bed.users.path("poddisruptionbudgets")
    bed.users.call("POST", path, {"metadata": {"name": "db"}, "spec": spec})
    bed.users.wait_for("poddisruptionbudgets", "db", lambda b: b["status"].get("expectedPods") == 1)
    preflight = bed.drain(CLIENT)
    assert preflight.returncode == 1
    assert "is held by the PodDisruptionBudget db" in preflight.stdout
    with Terminal(bed.command("drain", bed.node, "--force"), columns=140) as terminal:
        terminal.wait_for("blocked by PDB db")
        bed.users.delete("poddisruptionbudgets", "db")
        assert terminal.end() == 0


def test_then_evict_evicts_the_pod_after_the_deadline(bed: Bed) -> None:
    bed.create_pod("db-0", FAILOVER)
    run = bed.drain("--deadline", "3s", "--then-evict")
    assert run.returncode == 0, run.stdout
    assert bed.users.get("pods", "db-0") is None
    (request,) = bed.users.list("evictionrequests")
    assert "usher.dev/deadline" in request["metadata"]["annotations"]


def test_evict_removes_only_the_named_pod_and_does_not_cordon(bed: Bed) -> None:
    bed.create_pod("web-0")
    bed.create_pod("web-1")
    run = bed.run("evict", "web-0", "-n", bed.users.namespace, "--force", "-o", "json")
    assert run.returncode == 0, run.stderr
    *changes, last = map(json.loads, run.stdout.splitlines())
    assert last == {"left": [], "notPrepared": []}
    assert changes[-1]["pod"]["state"] == "gone"
    assert [pod["metadata"]["name"] for pod in bed.users.list("pods")] == ["web-1"]
    assert not bed.is_cordoned


def test_bare_pod_without_force_stops_the_drain_before_any_write(bed: Bed) -> None:
    bed.create_pod("bare")
    run = bed.run("drain", bed.node)
    assert run.returncode == 1
    heading, cause, *rest = run.stdout.splitlines()
    assert (heading, rest) == ("Cannot drain:", ["", "Nothing was changed."])
    assert "bare has no controller and would not be recreated; use --force" in cause
    assert not bed.is_cordoned
    assert bed.intents() == {}


def test_stopped_pod_with_a_finalizer_keeps_its_node_undrained(bed):
    users, finalizers = bed.users, ["acme.io/backup"]
    for name in ("queue-0", "finished"):
        bed.create_pod(name, finalizers=finalizers)
    users.patch(users.path("pods", "finished", "status"), {"status": {"phase": "Failed"}})
    users.patch(f"/api/v1/nodes/{bed.node}", {"spec": {"unschedulable": True}})
    users.delete("pods", "queue-0")
    users.wait_for("pods", "queue-0", lambda pod: pod["status"]["phase"] == "Failed")

    status = bed.run("status", bed.node).stdout
    assert f'queue-0 on {bed.node}: terminating: "The pod has the finalizers acme.io/' in status
    assert "finished" not in status
    run = bed.drain("--timeout=1s")
    assert (run.returncode, "queue-0 is still" in run.stdout) == (1, True), run.stdout
    assert f"node/{bed.node} drained" not in run.stdout

    users.patch(users.path("pods", "queue-0"), {"metadata": {"finalizers": None}})
    assert bed.drain().returncode == 0
    assert [pod["metadata"]["name"] for pod in users.list("pods")] == ["finished"]


def test_preflight_reports_a_bare_pod_and_overlapping_pdbs(bed: Bed) -> None:
    """The pod has no controller, and two PDBs select it."""
    bed.create_pod("db-0", labels={"app": "db"})
    path = bed.users.path("poddisruptionbudgets")
    for name in ("one", "two"):
        spec = {"maxUnavailable": 1, "selector": {"matchLabels": {"app": "db"}}}
        bed.users.call("POST", path, {"metadata": {"name": name}, "spec": spec})
    run = bed.drain(CLIENT, "-o", "json")
    assert run.returncode == 1
    (pod,) = json.loads(run.stdout)["pods"]
    assert [remark["reason"] for remark in pod["remarks"]] == ["bare-pod", "several-budgets"]
    assert bed.intents() == {}


@native_only  # other API servers have no field for responders
def test_preflight_only_warns_of_misplaced_responders_that_run(bed: Bed) -> None:
    declared = json.dumps([{"name": FAILOVER, "priority": 9000}])
    bed.create_pod("db-0", annotations={RESPONDERS_ANNOTATION: declared})
    run = bed.drain(CLIENT)
    assert run.returncode == 0, run.stdout
    assert "misplaced-responders" in run.stdout
    assert "Blocked" not in run.stdout


def test_a_dry_run_on_the_server_writes_nothing(bed: Bed) -> None:
    bed.create_pod("web-0")
    run = bed.drain("--dry-run=server")
    assert run.returncode == 0, run.stderr
    assert not bed.is_cordoned
    assert bed.intents() == {}
    assert _written(bed) == {"nodes", "evictionrequests"}


def _written(bed: Bed) -> set[str]:
    """Return the resources of the dry-run writes in the audit log."""
    return {
        event["objectRef"]["resource"]
        for event in bed.cluster.plane.audit_events()
        if "dryRun=All" in event["requestURI"] and event["verb"] == "patch"
    }


def test_evict_leaves_a_recreated_pod_with_the_same_name_alone(bed: Bed) -> None:
    """The request is for the old pod's UID, so it does not cover the new pod."""
    bed.create_pod("db-0", FAILOVER)
    with ThreadPoolExecutor(1) as pool:
        eviction = pool.submit(bed.run, "evict", "db-0", "-n", bed.users.namespace, "--force")
        eventually(lambda: bed.intents() == {"db-0": "Eviction"}, "it is asked")
        bed.users.delete("pods", "db-0")
        bed.users.wait_until_gone("pods", "db-0")
        successor = bed.create_pod("db-0")
        assert eviction.result().returncode == 0
    (request,) = bed.users.list("evictionrequests")
    assert request["spec"]["target"]["pod"]["uid"] != successor["metadata"]["uid"]
    assert bed.users.get("pods", "db-0") is not None


def test_missing_node_or_pod_exits_2(bed: Bed) -> None:
    run = bed.run("drain", "no-such-node")
    assert (run.returncode, run.stderr) == (2, "Error: there is no node 'no-such-node'\n")
    assert bed.run("drain", "-l", "pool=none").returncode == 2
    run = bed.run("evict", "no-such-pod", "-n", bed.users.namespace)
    assert run.returncode == 2
    assert "there is no pod 'no-such-pod' in namespace" in run.stderr
