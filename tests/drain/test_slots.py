"""The slot table, row by row, and what the gate stores on its requests."""

import pytest
from msgspec.structs import replace

from drain.disruption.pdb_outlook import (
    UNBLOCK_ANNOTATION,
    is_primary,
    needs_always_allow,
    recount,
)
from drain.disruption.slots import find_blocker
from drain.objects.node import Node, NodeDrainState
from drain.objects.owners import workload_of
from rules.model.api import EvictionRequest, EvictionRequestSpec, ObjectMeta, OwnerReference
from rules.model.decode import decode_model
from rules.model.lifecycle.delete_options import DeleteOptions, encode_options, requested_options
from rules.model.lifecycle.request_metadata import (
    GATE_REQUESTER,
    allows_default_evictor,
    is_queued,
    queued_reason,
    withdrawal_patch,
)
from rules.model.lifecycle.slot_requests import is_backing_off, refusal_count
from rules.model.policies import SURGE_RESPONDER, WAIT_RESPONDER
from rules.text.times import ZERO
from tests.builders.slot_candidates import DB, budget, pod


@pytest.mark.parametrize(
    ("budgets", "changes", "slots"),
    [
        ([budget(5, 3)], {"draining": True}, 2),
        ([budget(5, 3, observedGeneration=0)], {}, 0),
        ([budget(4, 4)], {}, 0),
        ([budget(4, 4)], {"is_ready": False}, 5),
        ([budget(3, 4)], {"is_ready": False}, 0),
        ([budget(3, 4, policy="AlwaysAllow")], {"is_ready": False}, 5),
        ([budget(5, 5)], {}, 0),
        ([budget(2, 2, expectedPods=2)], {}, 0),
        ([budget(5, 5, policy="AlwaysAllow")], {}, 0),
        ([budget(5, 5, opt_in="true")], {}, 1),
        ([budget(5, 5, opt_in="false")], {}, 0),
        ([budget(4, 4, opt_in="true")], {}, 0),
        ([budget(1, 1, expectedPods=1)], {"is_primary": True}, 1),
        ([budget(1, 5)], {"is_primary": True}, 1),
        ([budget(5, 5)], {"responders": (DB, SURGE_RESPONDER), "has_all_replicas": True}, 1),
        ([budget(5, 6)], {"responders": (DB, SURGE_RESPONDER), "has_all_replicas": True}, 0),
        ([budget(5, 5)], {"responders": (DB, SURGE_RESPONDER)}, 0),
        ([budget(5, 5)], {"has_all_replicas": True}, 0),
        ([budget(5, 0)], {}, 4),
        ([budget(5, 0, policy="AlwaysAllow")], {}, 5),
        ([budget(1, 0, expectedPods=1)], {}, 1),
        ([budget(1, 0, expectedPods=1)], {"was_refused": True}, 0),
        ([budget(1, 0, expectedPods=1, policy="AlwaysAllow")], {"was_refused": True}, 1),
        ([budget(5, 4)], {"was_refused": True}, 1),
        ([budget(5, 5, opt_in="true")], {"was_refused": True}, 0),
        ([budget(5, 5), budget(5, 5, "other")], {"responders": ()}, 5),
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
def test_number_of_started_pods_is_limited_by_the_available_slots(budgets, changes, slots):
    started = []
    for number in range(5):
        candidate = pod(f"db-{number}", **changes)
        if find_blocker(candidate, started, budgets) is None:
            started.append(candidate)
    assert len(started) == slots


@pytest.mark.parametrize(("budgets", "cause"), [([], "pod db-1 "), ([budget(5, 4)], "Budget db ")])
def test_only_related_pods_compete_for_a_slot_and_the_pod_that_has_it_is_named(budgets, cause):
    others = [pod(namespace="other"), pod("web", workload="Job/web", labels={})]
    others.append(pod("plain", (), is_deleted=True))
    assert find_blocker(pod(), others, budgets) is None
    blocker = find_blocker(pod(), [*others, pod("db-1", is_deleted=True)], budgets)
    assert cause in blocker.message
    assert blocker.holders == ("db-1",)


@pytest.mark.parametrize(
    ("candidate", "started", "healthy", "is_blocked"),
    [
        (pod(responders=()), [pod("db-1")], 4, True),
        (pod(responders=()), [pod("db-1")], 5, False),
        (pod(responders=()), [pod("db-1"), pod("db-2", ())], 5, True),
        (pod(responders=()), [pod("db-1", is_ready=False)], 4, False),
        (pod(responders=()), [pod("db-1", ())], 3, False),
        (pod(responders=(SURGE_RESPONDER,)), [pod("db-1")], 4, True),
        (pod(), [pod("db-1", ())], 4, True),
        (pod(is_primary=True), [pod("db-1", ())], 3, False),
    ],
)
def test_pods_without_responders_compete_for_the_same_pdb_slots(
    candidate, started, healthy, is_blocked
):
    assert (find_blocker(candidate, started, [budget(healthy, 3)]) is not None) is is_blocked


@pytest.mark.parametrize(("workload", "is_blocked"), [("StatefulSet/db", True), ("Job/x", False)])
def test_primary_waits_while_another_pod_of_its_workload_has_a_slot(workload, is_blocked):
    standby = pod("db-1", workload=workload, labels={})
    blocker = find_blocker(pod(is_primary=True), iter([standby]), [budget(1, 1, expectedPods=1)])
    assert (blocker is not None) is is_blocked


def test_message_of_a_pod_blocked_by_its_pdb_names_the_setting_that_unblocks_it():
    assert f"{UNBLOCK_ANNOTATION}=true" in find_blocker(pod(), [], [budget(5, 5)]).message
    alone = budget(1, 0, expectedPods=1)
    assert "AlwaysAllow" in find_blocker(pod(was_refused=True), [], [alone]).message
    assert needs_always_allow(alone, pod().pod)
    assert not needs_always_allow(alone, pod(is_ready=False).pod)


@pytest.mark.parametrize(
    ("others", "expected"),
    [
        ([pod(labels={})], True),
        ([pod(labels={}), pod(phase="Failed", is_ready=False)], True),
        ([pod(labels={}), pod(phase="Pending", is_ready=False)], False),
        ([pod(labels={}, is_ready=False)], False),
        ([pod(labels={}, workload="StatefulSet/other")], False),
        ([], False),
    ],
)
def test_pod_counts_as_a_primary_if_it_is_alone_under_its_pdb_and_has_a_standby(others, expected):
    pods = [(each.workload, each.pod) for each in (pod(), *others)]
    assert is_primary(budget(1, 1), "StatefulSet/db", pods) is expected


@pytest.mark.parametrize(("min_available", "expected"), [(1, 2), ("20%", 5)])
def test_recomputed_pdb_status_does_not_count_deleted_or_failed_pods_as_healthy(
    min_available, expected
):
    stale = budget(2, 1)
    stale = replace(stale, spec=replace(stale.spec, min_available=min_available))
    pods = [pod(), pod(is_deleted=True), pod(phase="Failed", is_ready=False), pod(labels={})]
    status = recount(stale, [each.pod for each in pods]).status
    assert (status.current_healthy, status.disruptions_allowed) == (1, 0)
    assert status.expected_pods == expected


def test_replica_sets_of_one_deployment_are_one_workload():
    owner = OwnerReference(kind="ReplicaSet", name="web-5d4", controller=True)
    assert workload_of([owner], {"pod-template-hash": "5d4"}) == "Deployment/web"
    assert workload_of([owner], {"a": "5d4", "rollouts-pod-template-hash": "5d4"}) == "Rollout/web"
    assert workload_of([owner], {"acme.io/template-hash": "5d4"}) == "workload/web"
    replicated = replace(owner, kind="ReplicationController")
    assert workload_of([replicated], {"deploymentconfig": "web"}) == "DeploymentConfig/web"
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
def test_node_drain_state_follows_the_cordon_and_taints(cordoned, taint, drain):
    node = decode_model(Node, {"spec": {"unschedulable": cordoned, "taints": [{"key": taint}]}})
    assert node.drain_state is drain


def request(annotations, requester=GATE_REQUESTER, intent="Eviction"):
    metadata = ObjectMeta(annotations={f"usher.dev/{k}": v for k, v in annotations.items()})
    return EvictionRequest(
        metadata=metadata, spec=EvictionRequestSpec(requester=requester, intent=intent)
    )


def test_withdrawal_removes_the_queue_annotations_of_a_request():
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


def test_any_requester_can_queue_for_a_slot():
    marks = {"queued-time": "2026-07-01T12:00:00Z", "slots": "true"}
    assert is_queued(request(marks, "acme.io/drain", "Withdrawn"))


@pytest.mark.parametrize(
    ("text", "count"),
    [("2", 2), ("", 0), ("-1", 0), ("9" * 5000, 10**9 - 1)],
    ids=["number", "empty", "negative", "long"],
)
def test_refusal_count_annotation_is_parsed_without_an_error_whatever_its_text(text, count):
    assert refusal_count(request({"refusals": text})) == count
    assert not is_backing_off(count, None, ZERO)


def test_evictor_uses_only_valid_delete_options_of_requests_that_it_evicts_for():
    stored = {"delete-options": encode_options(DeleteOptions(("All",), grace_period_seconds=0))}
    ignored = [request(stored), request({}, "a.io/b"), request({"delete-options": "["}, "a.io/b")]
    assert requested_options(ignored) == DeleteOptions()
    background = request(stored | {"background": "true"})
    assert requested_options([*ignored, background]) == DeleteOptions(grace_period_seconds=0)


@pytest.mark.parametrize(("healthy", "is_blocked"), [(5, True), (6, False)])
def test_pod_without_responders_is_blocked_if_a_surging_pod_needs_the_pdbs_last_disruption(
    healthy, is_blocked
):
    plain, surging = pod("a", responders=()), pod("b", responders=(SURGE_RESPONDER,))
    pdbs = [budget(healthy, 4)]
    assert (find_blocker(plain, [surging], pdbs) is not None) is is_blocked
    assert find_blocker(surging, [plain], pdbs) is None


@pytest.mark.parametrize("disrupted", [{}, {"b": "2026-07-01T12:00:00Z"}])
def test_last_healthy_pod_is_blocked_while_its_pdb_lists_another_disrupted_pod(disrupted):
    blocker = find_blocker(pod("a"), [], [budget(1, 0, disruptedPods=disrupted)])
    assert (blocker is not None) is bool(disrupted)


def test_obstacle_to_surge_blocks_only_a_pod_that_needs_surge_to_get_past_its_pdb():
    candidate = pod("db-0", responders=(DB, SURGE_RESPONDER), has_all_replicas=True)
    blocker = find_blocker(candidate, (), [budget(5, 5)], surge_obstacle="it is paused")
    assert blocker.message.endswith("allows no disruption, and surge cannot help: it is paused")
    for passable in (budget(5, 4), budget(5, 5, opt_in="true")):
        assert find_blocker(candidate, (), [passable], surge_obstacle="it is paused") is None
