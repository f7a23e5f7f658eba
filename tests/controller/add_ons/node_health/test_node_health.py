"""When node health requests the eviction of pods on failed nodes, and when it withdraws."""

from dataclasses import replace
from datetime import timedelta
from typing import Any, Final

import pytest

from controller.add_ons.node_health.planning.plan import (
    REQUESTER,
    TIMING,
    NodeHealthPlan,
    plan_node_health,
)
from controller.add_ons.node_health.planning.pods import NodeHealthRequest, NodePod
from controller.add_ons.node_health.planning.token_bucket import WaitingNode, ZoneBucket
from controller.add_ons.node_health.planning.zones import DEFAULTS, Health, Node
from controller.eviction.planning.admission import to_admission_request
from controller.eviction.planning.snapshot import Snapshot
from drain.objects.key import Key
from drain.objects.pod import Pod
from rules.evaluate import evaluate
from rules.model.api import EvictionRequest
from rules.model.decode import decode_model
from tests.builders import served_objects
from tests.builders.node_health import (
    AT_ONCE,
    SECOND,
    START,
    A,
    B,
    C,
    nodes,
    pod,
    request,
    snapshot,
    writes,
)

MINUTE: Final = timedelta(minutes=1)


def requested_pods(plan: NodeHealthPlan) -> list[str]:
    return [pod.key.name for turn in plan.turns for pod in turn.pods]


# --- the reference, as far as it is about pods --------------------------------------------------


def test_at_most_one_node_is_evicted_every_10_seconds() -> None:
    seen = snapshot(nodes(A, 20, 3))
    first = plan_node_health(seen, START, DEFAULTS, TIMING)
    assert requested_pods(first) == ["a-000-pod-0"]
    assert first.queues[A] == (WaitingNode(START, "a-001"), WaitingNode(START, "a-002"))
    assert first.requeue_after == 10 * SECOND
    seen = replace(
        seen,
        token_buckets=first.token_buckets,
        requests={"uid-of-a-000-pod-0": request(pod("a-000"))},
    )
    assert requested_pods(plan_node_health(seen, START + 9 * SECOND, DEFAULTS, TIMING)) == []
    assert requested_pods(plan_node_health(seen, START + 10 * SECOND, DEFAULTS, TIMING)) == [
        "a-001-pod-0"
    ]


def test_all_pods_of_a_node_are_requested_together() -> None:
    pods = [pod("a-000", number) for number in range(30)]
    assert (
        len(
            requested_pods(
                plan_node_health(snapshot(nodes(A, 9, 1), pods), START, DEFAULTS, TIMING)
            )
        )
        == 30
    )


def test_each_zone_evicts_one_node_at_a_time() -> None:
    seen = snapshot([*nodes(A, 20, 2), *nodes(B, 20, 2), *nodes(C, 20)])
    assert requested_pods(plan_node_health(seen, START, DEFAULTS, TIMING)) == [
        "a-000-pod-0",
        "b-000-pod-0",
    ]


def test_requests_are_withdrawn_while_all_zones_are_down() -> None:
    seen = snapshot([*nodes(A, 3, 3), *nodes(B, 3, 3)], requests=[request(pod("a-000"))])
    plan = plan_node_health(seen, START, DEFAULTS, TIMING)
    assert (requested_pods(plan), plan.requeue_after) == ([], None)
    assert plan.withdrawals == tuple(seen.requests.values())


def test_nodes_that_stay_down_are_evicted_10_seconds_after_a_total_outage_ends() -> None:
    down = snapshot([*nodes(A, 3, 3), *nodes(B, 3, 3)])
    plan = plan_node_health(down, START, DEFAULTS, TIMING)
    back = snapshot([*nodes(A, 3, 3), *nodes(B, 3, 2)], token_buckets=plan.token_buckets)
    plan = plan_node_health(back, START + MINUTE, DEFAULTS, TIMING)
    assert (requested_pods(plan), plan.requeue_after) == ([], 10 * SECOND)
    back = replace(back, token_buckets=plan.token_buckets)
    assert requested_pods(
        plan_node_health(back, START + MINUTE + 10 * SECOND, DEFAULTS, TIMING)
    ) == ["a-000-pod-0"]


def test_pods_are_evicted_unless_they_tolerate_the_taint() -> None:
    pods = [
        pod("a-000", 0, None),
        pod("a-000", 1, 5 * MINUTE),
        pod("a-000", 2, MINUTE),
        NodePod(Key("default", "p3"), "u3", "a-000", not_ready=AT_ONCE, unreachable=None),
    ]
    seen = snapshot(nodes(A, 9, 1), pods)
    plan = plan_node_health(seen, START, DEFAULTS, TIMING)
    assert (requested_pods(plan), plan.requeue_after) == ([], MINUTE)
    plan = plan_node_health(seen, START + MINUTE, DEFAULTS, TIMING)
    assert (requested_pods(plan), plan.requeue_after) == (["a-000-pod-2"], 4 * MINUTE)
    plan = plan_node_health(seen, START + 5 * MINUTE, DEFAULTS, TIMING)
    assert requested_pods(plan) == ["a-000-pod-1", "a-000-pod-2"]


def test_failed_node_is_queued_by_the_time_its_first_pod_is_due_for_eviction() -> None:
    pods = [
        pod("a-000", 0, 60 * SECOND),
        pod("a-000", 1, 20 * SECOND),
        pod("a-001", 0, 40 * SECOND),
    ]
    plan = plan_node_health(
        snapshot(nodes(A, 9, 2), pods, token_buckets={}), START + MINUTE, DEFAULTS, TIMING
    )
    assert plan.queues[A] == (
        WaitingNode(START + 20 * SECOND, "a-000"),
        WaitingNode(START + 40 * SECOND, "a-001"),
    )


def test_node_with_unknown_failure_time_is_not_evicted() -> None:
    seen = snapshot([Node("a", A, Health.UNREACHABLE), *nodes(A, 9)])
    assert requested_pods(plan_node_health(seen, START, DEFAULTS, TIMING)) == []


# --- tolerations and pods, as the API serves them -----------------------------------------------


def read(spec: Any = (), metadata: Any = (), phase: str = "Running") -> NodePod:
    document = {
        "metadata": {"name": "p", "namespace": "d", "uid": "u", **dict(metadata)},
        "spec": {"nodeName": "n", **dict(spec)},
        "status": {"phase": phase},
    }
    return NodePod.from_pod(decode_model(Pod, document))


def tolerating(*tolerations: dict[str, Any]) -> tuple[float | None, ...]:
    found = read({"tolerations": tolerations})
    spans = (found.not_ready, found.unreachable)
    return tuple(span.total_seconds() if span is not None else None for span in spans)


NOT_READY: Final = {"key": "node.kubernetes.io/not-ready", "operator": "Exists"}
SECONDS: Final = {"tolerationSeconds": 300}


@pytest.mark.parametrize(
    ("tolerations", "wanted"),
    [
        ([], (0, 0)),
        ([NOT_READY], (None, 0)),
        ([NOT_READY | SECONDS], (300, 0)),
        ([NOT_READY | {"effect": "NoExecute"} | SECONDS], (300, 0)),
        ([NOT_READY | {"effect": "NoSchedule"}], (0, 0)),
        ([NOT_READY | {"operator": "Equal"}], (None, 0)),
        ([NOT_READY | {"operator": ""}], (None, 0)),
        ([NOT_READY | {"operator": "Equal", "value": "x"}], (0, 0)),
        ([NOT_READY | {"operator": "Gt", "value": "1"}], (0, 0)),
        ([{"operator": "Exists"}], (None, None)),
        ([{"operator": "Exists"} | SECONDS, NOT_READY], (300, 300)),
        ([{}], (0, 0)),
        ([NOT_READY | {"tolerationSeconds": -1}], (0, 0)),
        ([NOT_READY | {"tolerationSeconds": 2**62}], (None, 0)),
    ],
)
def test_tolerations_set_the_delay_for_not_ready_and_unreachable(
    tolerations: list[dict[str, Any]], wanted: tuple[float | None, ...]
) -> None:
    assert tolerating(*tolerations) == wanted


DAEMON: Final = {"apiVersion": "apps/v1", "kind": "DaemonSet", "name": "d", "controller": True}


@pytest.mark.parametrize(
    "stays",
    [
        {"metadata": {"annotations": {"kubernetes.io/config.mirror": "x"}}},
        {"metadata": {"ownerReferences": [DAEMON]}},
        {"metadata": {"deletionTimestamp": "2026-07-01T12:00:00Z"}},
        {"spec": {"schedulingGroup": {"podGroupName": "g"}}},
        {"phase": "Succeeded"},
        {"phase": "Failed"},
    ],
    ids=str,
)
def test_exempt_pods_such_as_mirror_and_daemon_pods_are_never_due(stays: dict[str, Any]) -> None:
    found = read(**stays)
    assert (found.not_ready, found.unreachable) == (None, None)


def test_daemon_set_of_another_api_group_does_not_exempt_a_pod() -> None:
    owner = DAEMON | {"apiVersion": "apps.kruise.io/v1alpha1"}
    assert read(metadata={"ownerReferences": [owner]}).not_ready == AT_ONCE


def test_daemon_set_owner_that_is_not_the_controller_does_not_exempt_a_pod() -> None:
    assert read(metadata={"ownerReferences": [DAEMON | {"controller": False}]}).not_ready == AT_ONCE


# --- requests -----------------------------------------------------------------------------------

POD: Final = pod("a-000")


@pytest.mark.parametrize(
    ("state", "unhealthy", "wanted"),
    [
        ({}, 1, "keep"),
        ({}, 0, "withdraw"),
        ({"is_seen": True}, 0, "withdraw"),
        ({"wants_eviction": False}, 0, "keep"),
        ({"wants_eviction": False}, 1, "keep"),
        ({"wants_eviction": False, "is_seen": True}, 0, "delete"),
        ({"wants_eviction": False, "is_seen": True}, 1, "delete"),
        ({"is_evicted": True, "is_done": True}, 1, "delete"),
        ({"is_evicted": True, "is_done": True}, 0, "delete"),
        ({"is_done": True}, 1, "keep"),
        ({"is_done": True}, 0, "delete"),
        ({"is_deleted": True}, 0, "keep"),
        ({"is_deleted": True, "is_evicted": True, "is_done": True}, 1, "keep"),
    ],
)
def test_request_is_kept_withdrawn_or_deleted_by_its_state_and_node_health(
    state: dict[str, bool], unhealthy: int, wanted: str
) -> None:
    own = request(POD, **state)
    plan = plan_node_health(snapshot(nodes(A, 9, unhealthy), [POD], [own]), START, DEFAULTS, TIMING)
    assert requested_pods(plan) == []
    assert plan.withdrawals == ((own,) if wanted == "withdraw" else ())
    assert plan.deletions == ((own.key,) if wanted == "delete" else ())


def test_a_request_for_a_pod_that_is_gone_is_deleted() -> None:
    own = request(POD)
    assert plan_node_health(
        snapshot(nodes(A, 9, 1), [], [own]), START, DEFAULTS, TIMING
    ).deletions == (own.key,)


def test_request_is_kept_when_its_node_is_deleted() -> None:
    lost = pod("gone")
    plan = plan_node_health(snapshot(nodes(A, 9), [lost], [request(lost)]), START, DEFAULTS, TIMING)
    assert (plan.withdrawals, plan.deletions) == ((), ())


def test_request_is_kept_while_no_nodes_are_known() -> None:
    plan = plan_node_health(snapshot([], [POD], [request(POD)]), START, DEFAULTS, TIMING)
    assert (plan.withdrawals, plan.deletions, plan.requeue_after) == ((), (), None)


@pytest.mark.parametrize(
    ("conditions", "wanted"),
    [
        ([], {"is_seen": True}),
        (
            [{"type": "TargetEvicted", "status": "True"}],
            {"is_seen": True, "is_evicted": True, "is_done": True},
        ),
        (
            [{"type": "Failed", "status": "True", "reason": "EvictionInvalid"}],
            {"is_seen": True, "is_done": True},
        ),
    ],
)
def test_request_state_is_read_from_its_conditions(
    conditions: list[Any], wanted: dict[str, bool]
) -> None:
    target = {"pod": {"name": "p", "uid": served_objects.uid(1)}}
    document = served_objects.request("r", target, 2, "2026-07-01T12:00:00Z", REQUESTER, "Eviction")
    document["status"] = {"observedGeneration": 1, "conditions": conditions}
    found = NodeHealthRequest.from_request(decode_model(EvictionRequest, document))
    assert found == NodeHealthRequest(
        Key("default", "r"), served_objects.uid(1), "p", created=START, **wanted
    )


def test_every_write_is_admitted_by_our_own_rules() -> None:
    new = NodePod(Key("default", "web"), served_objects.uid(1), "a-000")
    old = NodePod(Key("default", "old"), served_objects.uid(2), "a-008")
    target = {"pod": {"name": "old", "uid": served_objects.uid(2)}}
    stored = served_objects.request(
        "node-health-" + served_objects.uid(2),
        target,
        3,
        "2026-07-01T12:00:00Z",
        "a.io/b",
        "Eviction",
    )
    known = decode_model(Snapshot, {"evictionRequests": [stored]})
    own = NodeHealthRequest.from_request(known.eviction_requests[0])
    plan = plan_node_health(snapshot(nodes(A, 9, 1), [new, old], [own]), START, DEFAULTS, TIMING)
    withdrawal, creation = writes(plan, "a.io/b")
    for write in (withdrawal, creation):
        assert not evaluate(to_admission_request(write, known, START)).denied
    assert withdrawal.apply["spec"] == {
        "target": target,
        "requester": "a.io/b",
        "intent": "Withdrawn",
    }
    assert creation.apply["spec"]["intent"] == "Eviction"
    assert creation.key == Key("default", f"node-health-{served_objects.uid(1)}")


def test_requester_defaults_to_the_node_health_controller() -> None:
    (write,) = writes(plan_node_health(snapshot(nodes(A, 9, 1)), START, DEFAULTS, TIMING))
    assert write.apply["spec"]["requester"] == "node-health.usher.dev/controller"


def test_node_with_refused_requests_does_not_block_other_nodes() -> None:
    """The first node's requests are never created. The second node still gets its turn."""
    seen, now, turns = snapshot(nodes(A, 9, 2)), START, []
    for _ in range(4):
        plan = plan_node_health(seen, now, DEFAULTS, TIMING)
        turns += [turn.node.name for turn in plan.turns]
        seen, now = replace(seen, token_buckets=plan.token_buckets), now + 10 * SECOND
    assert turns == ["a-000", "a-001", "a-000", "a-001"]


def test_node_keeps_its_queue_position_when_it_changes_zone() -> None:
    late = nodes(B, 9, 2, since=START + MINUTE)
    (early,) = nodes(A, 1, 1)
    moved = replace(early, zone=B)
    plan = plan_node_health(snapshot([moved, *late]), START + 2 * MINUTE, DEFAULTS, TIMING)
    assert requested_pods(plan) == ["a-000-pod-0"]
    assert [item.node for item in plan.queues[B]] == ["b-000", "b-001"]


def test_first_failed_node_of_a_new_zone_waits_for_the_rate_limit() -> None:
    plan = plan_node_health(
        snapshot([*nodes(A, 9), *nodes(B, 9, 1)], token_buckets={}), START, DEFAULTS, TIMING
    )
    assert (requested_pods(plan), plan.requeue_after) == ([], 10 * SECOND)


def test_rate_limit_state_of_a_zone_without_nodes_is_dropped() -> None:
    seen = snapshot(nodes(A, 9), token_buckets={B: ZoneBucket(START)})
    assert set(plan_node_health(seen, START, DEFAULTS, TIMING).token_buckets) == {A}
