"""The slot table, row by row, and what the gate stores on its requests."""

import pytest

from rules.api import EvictionRequest, EvictionRequestSpec, ObjectMeta, OwnerReference
from rules.decode import decode_model
from rules.delete_options import DeleteOptions, encode_options, requested_options
from rules.disruption_slots import EvictionCandidate, find_blocker, workload_of
from rules.node_drain import NodeDrainState, node_drain_state
from rules.pdbs import DisruptionBudget, PodForPdbCheck
from rules.policies import SURGE_RESPONDER, WAIT_RESPONDER
from rules.request_metadata import (
    GATE_REQUESTER,
    allows_default_evictor,
    is_queued,
    queued_reason,
    withdrawal_patch,
)

DB = "db.acme.io/failover"


def pod(name="db-0", responders=(DB,), workload="StatefulSet/db", *, draining=False, **changes):
    guarded = PodForPdbCheck("shop", {"app": "db"}, "Running", is_ready=True)._replace(**changes)
    return EvictionCandidate(name, guarded, responders, workload, draining)


def budget(healthy, desired, name="db", policy="", **status):
    counts = {"currentHealthy": healthy, "desiredHealthy": desired, "expectedPods": 5}
    counts |= {"disruptionsAllowed": max(healthy - desired, 0), "observedGeneration": 1}
    spec = {"selector": {"matchLabels": {"app": "db"}}, "unhealthyPodEvictionPolicy": policy}
    metadata = {"name": name, "namespace": "shop", "generation": 1}
    return decode_model(
        DisruptionBudget, {"metadata": metadata, "spec": spec, "status": counts | status}
    )


@pytest.mark.parametrize(
    ("budgets", "changes", "slots"),
    [
        ([budget(5, 3)], {"draining": True}, 2),
        ([budget(5, 3, observedGeneration=0)], {}, 0),
        ([budget(4, 4)], {}, 0),
        ([budget(4, 4)], {"is_ready": False}, 5),
        ([budget(3, 4)], {"is_ready": False}, 0),
        ([budget(3, 4, policy="AlwaysAllow")], {"is_ready": False}, 5),
        ([budget(5, 5)], {}, 1),
        ([budget(5, 4, disruptionsAllowed=0, disruptedPods={"db-9": ""})], {}, 0),
        ([budget(5, 3), budget(5, 3, "other")], {}, 0),
        ([], {"draining": True}, 5),
        ([], {}, 1),
        ([], {"workload": ""}, 5),
        ([budget(4, 4)], {"responders": (SURGE_RESPONDER, WAIT_RESPONDER)}, 5),
        ([budget(5, 4)], {"responders": (SURGE_RESPONDER, DB)}, 1),
        ([budget(3, 4)], {"phase": "Pending"}, 5),
    ],
)
def test_how_many_of_five_pods_start(budgets, changes, slots):
    started = []
    for number in range(5):
        candidate = pod(f"db-{number}", **changes)
        if find_blocker(candidate, started, budgets) is None:
            started.append(candidate)
    assert len(started) == slots


@pytest.mark.parametrize(("budgets", "cause"), [([], "pod db-1 "), ([budget(5, 4)], "Budget db ")])
def test_only_related_pods_compete_and_the_cause_is_named(budgets, cause):
    others = [pod(namespace="other"), pod("web", workload="Job/web", labels={}), pod("plain", ())]
    assert find_blocker(pod(), others, budgets) is None
    blocker = find_blocker(pod(), [*others, pod("db-1", is_deleted=True)], budgets)
    assert cause in blocker.message
    assert blocker.holders == ("db-1",)


def test_replica_sets_of_one_deployment_are_one_workload():
    owner = OwnerReference(kind="ReplicaSet", name="web-5d4", controller=True)
    assert workload_of([owner], {"pod-template-hash": "5d4"}) == "Deployment/web"
    assert workload_of([owner], {}) == "ReplicaSet/web-5d4"
    assert workload_of([OwnerReference(kind="ConfigMap", name="x")], {}) == ""


@pytest.mark.parametrize(
    ("cordoned", "taint", "drain"),
    [
        (False, "gpu", NodeDrainState.NONE),
        (True, "gpu", NodeDrainState.CORDONED),
        (False, "karpenter.sh/disrupted", NodeDrainState.CORDONED),
        (True, "ToBeDeletedByClusterAutoscaler", NodeDrainState.AUTOSCALER),
        (False, "DeletionCandidateOfClusterAutoscaler", NodeDrainState.NONE),
    ],
)
def test_who_drains_a_node(cordoned, taint, drain):
    assert (
        node_drain_state({"spec": {"unschedulable": cordoned, "taints": [{"key": taint}]}}) is drain
    )


def request(annotations, requester=GATE_REQUESTER, intent="Eviction"):
    metadata = ObjectMeta(annotations={f"usher.dev/{k}": v for k, v in annotations.items()})
    return EvictionRequest(
        metadata=metadata, spec=EvictionRequestSpec(requester=requester, intent=intent)
    )


def test_queued_request_and_its_withdrawal():
    marks = {"queued-time": "2026-07-01T12:00:00Z", "blocked-by": "a PDB"}
    queued = request(marks, intent="Withdrawn")
    assert (is_queued(queued), queued_reason(queued), allows_default_evictor(queued)) == (
        True,
        "a PDB",
        False,
    )
    assert not is_queued(request(marks))
    assert not is_queued(request(marks, "acme.io/drain", "Withdrawn"))
    removed = withdrawal_patch()["metadata"]["annotations"]
    assert [removed[name] for name in queued.metadata.annotations] == [None, None]


def test_evictor_takes_valid_options_only_from_requests_that_it_acts_for():
    stored = {"delete-options": encode_options(DeleteOptions(("All",), grace_period_seconds=0))}
    ignored = [request(stored), request({}, "a.io/b"), request({"delete-options": "["}, "a.io/b")]
    assert requested_options(ignored) == DeleteOptions()
    background = request(stored | {"background": "true"})
    assert requested_options([*ignored, background]) == DeleteOptions(grace_period_seconds=0)
