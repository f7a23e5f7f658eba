"""Responders that make their pods unready, under real PDBs and beside controls without responders.

The scenarios mostly wait, so they all run at once, each in its own namespaces.
"""

import json
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import pytest

from controller.add_ons.surge.registration import NAME as SURGE
from drain.disruption.pdb_outlook import UNBLOCK_ANNOTATION
from rules.model.lifecycle.progress import DEFERRED_MESSAGE
from tests.e2e.waiting import eventually
from tests.gate.scene import FIRST, controlled, gated
from tests.gate.tools import KubectlDrain, UsherDrain, usher
from tests.gate.workload import LABELS, compare
from tests.wait.scene import hold_start
from tools.controlplane import Mode

pytestmark = pytest.mark.e2e

VALUES = {"surge": {"enabled": True, "pods": ""}}
POD_NAME = "statefulset.kubernetes.io/pod-name"
USED_UP = "PodDisruptionBudget db allows no further disruption"
REFUSED = "violate the pod's disruption budget"
TOOLS = {"kubectl": KubectlDrain, "usher": UsherDrain}


def only(*pods):
    return f"--pod-selector={POD_NAME} in ({','.join(pods)})"


def change(db, resource, **spec):
    db.patch(db.path(resource, "db"), {"spec": spec})


def is_blocked(drain):
    return drain.count(REFUSED) or drain.count("blocked by PDB")


def single_replica_returns_to_service(tool, db, folder):
    db.deploy(maxUnavailable=1)
    drain = tool(db, folder)
    if db.has_responder:
        db.respond_until(lambda: drain.count("once it is unready; set unhealthyPodEvictionPolicy"))
        db.respond_until(lambda: db.ready() == 1)
        assert "AlwaysAllow" in usher(db, "status", "-n", db.namespace)
        eventually(
            lambda: any("refuses to evict" in each for each in db.events("EvictionWithdrawn")),
            "an Event names the PDB's refusal",
        )
        # The backoff has passed after eight retries, and still there is no second attempt.
        if tool is KubectlDrain:
            retries = drain.count("will retry")
            db.respond_until(lambda: drain.count("will retry") > retries + 8)
        assert (db.ready(), len(db.list("evictions"))) == (1, 1)
        change(db, "poddisruptionbudgets", unhealthyPodEvictionPolicy="AlwaysAllow")
    drain.wait_with(db.respond)


def drain_finishes_after_a_sibling_is_lost(how, db, folder):
    """``OrderedReady`` recreates db-2 only once db-0 is ready again."""
    db.deploy(3, stop="4", statefulset={"podManagementPolicy": "OrderedReady"}, maxUnavailable=1)
    drain = KubectlDrain(db, folder, only("db-0"))
    if db.has_responder:
        db.wait_for_turn("db-0")
    else:
        eventually(lambda: db.evictions_called(201), "db-0 is evicted")
    if how == "rollout":
        change(db, "statefulsets", template={"metadata": {"annotations": {"restart": "1"}}})
    else:
        db.delete("pods", "db-2")
    if db.has_responder:
        eventually(lambda: len(db.running()) < 3, "db-2 is terminating")
        db.respond_until(lambda: db.events("EvictionWithdrawn") or drain.has_ended())
    drain.wait_with(db.respond)


def drain_finishes_after_the_pdb_is_tightened(db, folder):
    db.deploy(3, maxUnavailable=2)
    drain = KubectlDrain(db, folder, only("db-0", "db-1"))
    if db.has_responder:
        db.wait_for_turn("db-0")
        db.wait_for_turn("db-1")
    change(db, "poddisruptionbudgets", maxUnavailable=1)
    if db.has_responder:
        db.wait_for("poddisruptionbudgets", "db", lambda b: b["status"]["desiredHealthy"] == 2)
        db.respond_until(lambda: db.events("EvictionWithdrawn"))
    drain.wait_with(db.respond)


def pod_without_responders_waits_for_a_started_pod(how, db, folder):
    db.run_pod("db-0", *[FIRST] * db.has_responder, labels=LABELS | {POD_NAME: "db-0"})
    db.run_pod("db-1", labels=LABELS)
    plain = db.run_pod("db-2", labels=LABELS | {POD_NAME: "db-2"})
    db.add_budget(3, minAvailable=2)
    first = KubectlDrain(db, folder, only("db-0"))
    if db.has_responder:
        db.wait_for_turn("db-0")
    else:
        first.wait()
    if how == "request":
        db.request(plain, "drain")
        deferred = DEFERRED_MESSAGE.partition("{")[0]
        db.wait_for_evictor("db-2", deferred if db.has_responder else REFUSED)
    else:
        second = TOOLS[how](db, folder, only("db-2"))
        eventually(lambda: second.count(USED_UP) or is_blocked(second), "db-2 is held")
    first.wait_with(db.respond)
    if how == "kubectl":  # with no started pod left, the API server decides
        eventually(lambda: is_blocked(second), "the PDB refuses db-2")
    assert db.ready() == 2
    db.delete("poddisruptionbudgets", "db")
    db.wait_until_gone("pods", "db-2")


def missing_replica_starts_no_responder(tool, db, folder):
    db.deploy(3, statefulset={"updateStrategy": {"type": "OnDelete"}}, minAvailable=2)
    change(db, "statefulsets", template={"spec": {"priorityClassName": db.namespace}})
    drain = tool(db, folder, only("db-0", "db-1"))
    db.respond_until(lambda: len(db.list("pods")) == 2)
    db.respond_until(lambda: drain.count(UNBLOCK_ANNOTATION) or not db.has_responder)
    assert db.ready() == 2
    priority = {"metadata": {"name": db.namespace}, "value": 0}
    db.call("POST", "/apis/scheduling.k8s.io/v1/priorityclasses", priority)
    db.patch(db.path("statefulsets", "db"), {"metadata": {"labels": {"retry": "now"}}})
    drain.wait_with(db.respond)
    assert db.fewest_ready == 2


def closed_pdb_starts_a_responder_only_if_it_opts_in(db, folder):
    db.deploy(2, minAvailable=2, unhealthyPodEvictionPolicy="AlwaysAllow")
    drain = KubectlDrain(db, folder, only("db-0"))
    db.respond_until(lambda: drain.count(UNBLOCK_ANNOTATION if db.has_responder else REFUSED) > 1)
    assert (db.ready(), db.list("evictions")) == (2, [])
    opt_in = {"metadata": {"annotations": {UNBLOCK_ANNOTATION: "true"}}}
    db.patch(db.path("poddisruptionbudgets", "db"), opt_in)
    if db.has_responder:
        db.wait_for_turn("db-0")


def two_usher_drains_share_one_slot(db, folder):
    db.deploy(4, maxUnavailable=1)
    drains = [UsherDrain(db, folder, only(*pods)) for pods in (("db-0", "db-1"), ("db-2", "db-3"))]
    for drain in drains:
        drain.wait_with(db.respond)
    assert db.most_started == 1 or not db.has_responder
    assert db.fewest_ready >= 3


def interrupted_usher_drain_starts_no_more_pods(db, folder):
    db.deploy(2, maxUnavailable=1)
    drain = UsherDrain(db, folder)
    if db.has_responder:
        eventually(lambda: drain.count(USED_UP), "the second pod is queued")
        drain.kill()
        db.respond_until(lambda: "slot-offer-time" in str(db.list("evictionrequests")))
        assert len(db.list("evictions")) == 1
        drain = UsherDrain(db, folder)
    drain.wait_with(db.respond)


def waiting_pod_of_usher_drain_holds_no_slot(pdb, db, folder):
    db.deploy(2, **pdb)
    busy = {"matchLabels": {"busy": "true"}}
    policy = {
        "apiVersion": "usher.dev/v1alpha1",
        "kind": "ResponderPolicy",
        "metadata": {"name": "busy"},
        "spec": {"podSelector": {}, "wait": {"atMost": "1h", "while": busy}},
    }
    db.call("POST", f"/apis/usher.dev/v1alpha1/namespaces/{db.namespace}/responderpolicies", policy)
    db.patch(db.path("pods", "db-0"), {"metadata": {"labels": {"busy": "true"}}})
    drain = UsherDrain(db, folder)
    db.respond_until(lambda: list(db.running().values()).count(db.spare) == 1)
    if not pdb:
        db.add_budget(2, maxUnavailable=1)
        eventually(lambda: "queued-time" in str(db.list("evictionrequests")), "db-0 is queued")
    assert db.get("pods", "db-0")["spec"]["nodeName"] == db.name
    assert drain.count("while its labels match busy=true")
    assert hold_start(db, db.get("pods", "db-0"))
    db.patch(db.path("pods", "db-0"), {"metadata": {"labels": {"busy": None}}})
    drain.wait_with(db.respond)


def finished_pod_does_not_block_surge(db, folder):
    """Here the control is the Deployment without a finished pod."""
    responders = [{"name": FIRST, "priority": 9000}, {"name": SURGE, "priority": 1000}]
    pool = {"pool": db.namespace}
    db.patch(f"/api/v1/nodes/{db.name}", {"metadata": {"labels": pool}})
    annotations = {"usher.dev/eviction-responders": json.dumps(responders)}
    template = {
        "metadata": {"labels": LABELS, "annotations": annotations},
        "spec": {"containers": [{"name": "c", "image": "c"}], "nodeSelector": pool},
    }
    spec = {"selector": {"matchLabels": LABELS}, "template": template}
    db.call("POST", db.path("deployments"), {"metadata": {"name": "db"}, "spec": spec})
    (first,) = eventually(lambda: db.ready() == 1 and db.list("pods"), "the pod runs")
    if db.has_responder:
        failed = {"phase": "Failed", "conditions": [{"type": "Ready", "status": "False"}]}
        db.patch(db.path("pods", first["metadata"]["name"], "status"), {"status": failed})
        eventually(lambda: db.ready() == 1, "the pod is replaced")
    db.cluster.plane.add_node(db.spare, labels=pool)
    db.add_budget(1, minAvailable=1)
    (name,) = (p["metadata"]["name"] for p in db.list("pods") if p["status"]["phase"] == "Running")
    db.patch(db.path("pods", name), {"metadata": {"labels": {POD_NAME: "db-0"}}})
    KubectlDrain(db, folder, only("db-0")).wait_with(db.respond)
    assert list(db.running().values()) == [db.spare]


def absent_responder_is_named(db, folder):
    db.deploy()
    drain = KubectlDrain(db, folder)
    if db.has_responder:
        db.wait_for_turn("db-0")
        absent = f"responder {FIRST} is not running"
        (message,) = eventually(lambda: db.events("ResponderNotRunning"), "a Warning Event")
        assert absent in message
        eventually(lambda: drain.count(absent), "the 429 says so")
        assert absent in usher(db, "status", "-n", db.namespace)
    drain.wait_with(db.respond)


def successor_on_the_same_node_is_left_alone(db, folder):
    pinned = {"template": {"spec": {"nodeName": db.name}}}
    db.deploy(start="0", stop="0")
    change(db, "statefulsets", updateStrategy={"type": "OnDelete", "rollingUpdate": None}, **pinned)
    KubectlDrain(db, folder).wait_with(db.respond_by_deleting)
    eventually(lambda: db.ready() == 1, "the successor runs")
    return db.pods_created()


def uncordon_does_not_end_the_drain_of_a_successor(db, folder):
    db.deploy()
    KubectlDrain(db, folder).wait_with(db.respond)
    eventually(lambda: db.ready() == 1, "the successor runs")
    db.cordon(unschedulable=False)
    db.name, db.spare = db.spare, db.name
    (successor,) = db.running()
    drain = KubectlDrain(db, folder)
    if db.has_responder:
        eventually(lambda: drain.count("will retry"), "the successor is held")
        db.cordon(unschedulable=False)
        eventually(lambda: drain.count("will retry") > 1 or drain.has_ended(), "kubectl retries")
        db.cordon()
    drain.wait_with(db.respond)
    assert successor not in db.running()


def _variants(scenario, **variants):
    return {f"{scenario.__name__}-{name}": partial(scenario, v) for name, v in variants.items()}


SCENARIOS = {
    **_variants(single_replica_returns_to_service, **TOOLS),
    **_variants(drain_finishes_after_a_sibling_is_lost, deletion="deletion", rollout="rollout"),
    **_variants(
        pod_without_responders_waits_for_a_started_pod,
        kubectl="kubectl",
        usher="usher",
        request="request",
    ),
    **_variants(missing_replica_starts_no_responder, **TOOLS),
    **_variants(waiting_pod_of_usher_drain_holds_no_slot, pdb={"maxUnavailable": 1}, late_pdb={}),
    **{
        each.__name__: each
        for each in (
            drain_finishes_after_the_pdb_is_tightened,
            closed_pdb_starts_a_responder_only_if_it_opts_in,
            two_usher_drains_share_one_slot,
            interrupted_usher_drain_starts_no_more_pods,
            finished_pod_does_not_block_surge,
            absent_responder_is_named,
            successor_on_the_same_node_is_left_alone,
            uncordon_does_not_end_the_drain_of_a_successor,
        )
    },
}


@pytest.fixture(scope="module")
def outcomes(request, tmp_path_factory):
    """Start the selected scenarios, and return a future for each."""
    items = (each for each in request.session.items if each.module is request.module)
    selected = [each.callspec.params["name"] for each in items]
    with gated(Mode.CRD_1_30, VALUES, workloads=True) as (cluster, _):
        cluster.plane.start_scheduler()
        with (
            controlled(cluster, tmp_path_factory.mktemp("controller"), "--surge", "--surge-pods="),
            ThreadPoolExecutor(8) as pool,
        ):
            yield {
                name: pool.submit(
                    compare,
                    cluster,
                    partial(SCENARIOS[name], folder=tmp_path_factory.mktemp("drain")),
                )
                for name in selected
            }


@pytest.mark.parametrize("name", SCENARIOS)
def test_pdb_scenario_ends_the_same_with_and_without_responders(outcomes, name):
    outcomes[name].result()
