"""Who gets, is offered and loses a slot."""

from datetime import timedelta
from unittest.mock import AsyncMock, Mock

import pytest

from controller.add_ons.gate_requests.planning import IDLE_TIMEOUT
from controller.add_ons.gate_requests.queue_planning import (
    GatedPod,
    QueueSnapshot,
    plan_queue_updates,
)
from controller.add_ons.gate_requests.surge_limiter import SurgeLimiter
from controller.add_ons.gate_requests.surge_line import MAX_OFFERS, NO_LINE, SurgeLine
from drain.hold.limits import WaitDecision
from drain.objects.node import NodeDrainState
from rules.model.api import EvictionRequest, EvictionRequestSpec, ObjectMeta
from rules.model.lifecycle.request_metadata import GATE_REQUESTER
from rules.model.policies import SURGE_RESPONDER
from rules.text.times import format_time
from tests.builders.slot_candidates import DB, budget, pod
from tests.fakes.api_store import START

BEHIND_A = "pod a of StatefulSet/db is being evicted first"


def ago(seconds):
    return format_time(START - timedelta(seconds=seconds))


def held(name, called=0, queued=None, **marks):
    """An active request, or one that was queued ``queued`` seconds ago."""
    if called is not None:
        marks["last_call_time"] = ago(called)
    if queued is not None:
        marks["queued_time"] = ago(queued)
    annotations = {f"usher.dev/{key.replace('_', '-')}": value for key, value in marks.items()}
    spec = EvictionRequestSpec(
        requester=GATE_REQUESTER, intent="Eviction" if queued is None else "Withdrawn"
    )
    request = EvictionRequest(metadata=ObjectMeta(name=name, annotations=annotations), spec=spec)
    return GatedPod(request, pod(name), "node-1", NodeDrainState.NONE)


def plan(*pods, requested="", budgets=(), line=NO_LINE):
    state = QueueSnapshot(pods, {name: pod(name) for name in requested}, budgets)
    return {
        u.request.metadata.name: u.action.name
        for u in plan_queue_updates(state, START, IDLE_TIMEOUT, line=line, surge_obstacles={})
    }


def test_pod_that_has_been_queued_longest_gets_the_slot():
    assert plan(held("a", queued=1), held("b", queued=2)) == {"a": "BLOCK", "b": "GRANT"}


@pytest.mark.parametrize(
    ("waiting", "node_with_line", "action"),
    [
        (held("a", queued=0), "node-2", "GRANT"),
        (held("a", queued=0), "node-1", "BLOCK"),
        (held("a", queued=0, blocked_by="the line"), "node-1", "OFFER"),
        (held("a", queued=30), "node-1", "GRANT"),
    ],
)
def test_only_a_retry_starts_a_surge_where_others_have_had_to_wait(waiting, node_with_line, action):
    line = SurgeLine(frozenset("a"), running={}, queued_nodes=frozenset([node_with_line]))
    assert plan(waiting, line=line) == {"a": action}


def test_next_surge_is_offered_to_several_pods_and_granted_to_one():
    names = [f"single{number}" for number in range(MAX_OFFERS + 2)]
    line = SurgeLine(frozenset(names), running={}, queued_nodes=frozenset(["node-1"]))

    def actions(**marks):
        singles = (pod(name)._replace(workload=f"Deployment/{name}") for name in names)
        waiting = (held(each.name, queued=30, **marks)._replace(pod=each) for each in singles)
        return list(plan(*waiting, line=line).values())

    assert actions(blocked_by="the line") == ["OFFER"] * MAX_OFFERS
    assert actions() == ["GRANT", *["BLOCK"] * (MAX_OFFERS + 1)]


def test_primary_waits_while_its_standby_has_a_slot():
    primary = held("a", queued=2)._replace(pod=pod("a", is_primary=True))
    standby = held("b", queued=1)._replace(pod=pod("b", labels={}, draining=True))
    pdbs = [budget(1, 1, expectedPods=1)]
    assert plan(primary, budgets=pdbs) == {"a": "GRANT"}
    assert plan(primary, standby, budgets=pdbs) == {"a": "BLOCK", "b": "GRANT"}


def test_pod_with_an_explicit_request_shares_its_slot_with_the_gates_request():
    pods = held("a", queued=1), held("b", queued=2)
    assert plan(*pods, requested="a") == {"a": "GRANT", "b": "BLOCK"}


def test_no_slot_is_granted_while_pdbs_are_unknown():
    assert plan(held("a", queued=0), budgets=None) == {"a": "BLOCK"}


def test_free_slot_is_offered_to_one_blocked_pod_after_another():
    last = held("c", queued=20, blocked_by=BEHIND_A)
    assert plan(held("b", queued=30, blocked_by=BEHIND_A), last) == {"b": "OFFER"}
    assert plan(held("b", queued=30, blocked_by="x", slot_offer_time=ago(9)), last) == {}
    assert plan(held("b", queued=30, blocked_by="x", slot_offer_time=ago(10)), last) == {
        "c": "OFFER"
    }


@pytest.mark.parametrize(
    ("pdb", "finished", "changes", "expected"),
    [
        (budget(3, 4), 60, {}, {"a": "REQUEUE"}),
        (budget(3, 4), 59, {}, {}),
        (budget(3, 4), 60, {"is_ready": True}, {}),
        (budget(3, 4), 60, {"is_deleted": True}, {}),
        (budget(3, 4), 60, {"responders": ()}, {}),
        (budget(4, 4), 60, {}, {}),
        (budget(0, 0, expectedPods=1), 10, {}, {"a": "REQUEUE"}),
        (budget(0, 0, expectedPods=2), 10, {}, {}),
    ],
)
def test_unready_pod_is_requeued_if_its_pdb_keeps_refusing(pdb, finished, changes, expected):
    refused = held("a")._replace(
        pod=pod("a", **{"is_ready": False} | changes),
        finished_time=START - timedelta(seconds=finished),
    )
    assert plan(refused, budgets=[pdb]) == expected
    assert plan(refused, budgets=[pdb], requested="a") == {}


@pytest.mark.parametrize(
    ("refusals", "seconds", "action"),
    [("1", 29, "BLOCK"), ("1", 30, "GRANT"), ("2", 59, "BLOCK"), ("99", 480, "GRANT")],
)
def test_refused_pod_is_retried_with_backoff(refusals, seconds, action):
    assert plan(held("a", queued=0, refusals=refusals, refusal_time=ago(seconds))) == {"a": action}


def test_pod_held_by_a_policy_gives_its_slot_to_a_queued_pod():
    pods = held("a")._replace(waiting_since=START), held("b", queued=0)
    assert plan(*pods) == {"b": "GRANT"}
    assert plan(*pods, budgets=[budget(5, 4)]) == {"a": "YIELD", "b": "BLOCK"}


@pytest.mark.parametrize(("until", "action"), [(None, "BLOCK"), (START, "GRANT")])
def test_surging_pod_gives_up_its_slot_while_a_policy_holds_it(until, action):
    surging = pod("a", responders=(SURGE_RESPONDER,))
    pods = held("a")._replace(pod=surging, wait=WaitDecision("", until)), held("b", queued=0)
    assert plan(*pods, budgets=[budget(5, 4)]) == {"b": action}


def test_long_running_request_that_is_queued_again_is_offered_a_slot_and_not_dropped():
    assert plan(held("a", called=3600, queued=1)) == {"a": "OFFER"}


def test_request_without_a_call_time_counts_as_one_whose_caller_has_stopped():
    assert plan(held("a", called=None, queued=1)) == {"a": "OFFER"}
    retrying = held("b", called=20, queued=25, blocked_by=BEHIND_A)
    assert plan(held("a", called=None), retrying) == {"a": "PREEMPT"}


def test_queued_pod_is_granted_no_slot_if_its_eviction_call_is_old_or_its_node_uncordoned():
    assert plan(held("a", 100, 100)) == {"a": "OFFER"}
    assert plan(held("a", 1200, 1200)) == {"a": "DEQUEUE"}
    assert plan(held("a", 1, 1, cordoned_node="node-1")) == {"a": "DEQUEUE"}


@pytest.mark.parametrize(
    ("holder", "waiter", "expected"),
    [
        ({"called": 300}, {"called": 20, "queued": 25}, {"a": "PREEMPT"}),
        ({"called": 60}, {"called": 20, "queued": 25}, {}),
        ({"called": 300}, {"called": 20, "queued": 20}, {}),
        ({"called": 300}, {"called": 1, "queued": 300}, {}),
        ({"called": 300}, {"called": 100, "queued": 200}, {}),
        ({"called": 300, "background": "true"}, {"called": 20, "queued": 25}, {}),
        (
            {"called": 300, "cluster_autoscaler": "true"},
            {"called": 20, "queued": 25, "cluster_autoscaler": "true"},
            {},
        ),
    ],
    ids=["idle", "retrying", "one call", "mid-cycle", "both idle", "background", "autoscaler"],
)
def test_unused_slot_is_reassigned_only_to_a_pod_whose_caller_is_still_retrying(
    holder, waiter, expected
):
    assert plan(held("a", **holder), held("b", blocked_by=BEHIND_A, **waiter)) == expected


def annotation_changes(*pods, patience=IDLE_TIMEOUT):
    updates = plan_queue_updates(
        QueueSnapshot(pods, {}, ()), START, patience, line=NO_LINE, surge_obstacles={}
    )
    return [each.annotations for each in updates]


def test_pod_whose_caller_retried_after_losing_a_slot_does_not_lose_it_again():
    waiter = held("b", called=20, queued=25, blocked_by=BEHIND_A)
    (changes,) = annotation_changes(held("a", called=300), waiter)
    assert changes["usher.dev/preemption-time"] == ago(0)
    assert plan(held("a", called=1100, preemption_time=ago(1500)), waiter) == {}
    silent = held("a", called=7200, preemption_time=ago(7500))
    assert annotation_changes(silent, waiter, patience=timedelta()) == [changes]


@pytest.mark.parametrize(("seconds", "is_removed"), [(1199, False), (1200, True)])
def test_record_of_a_lost_slot_is_cleared_when_a_later_drain_queues_the_pod(seconds, is_removed):
    (changes,) = annotation_changes(held("a", queued=0, preemption_time=ago(seconds)))
    assert ("usher.dev/preemption-time" in changes) is is_removed


@pytest.mark.parametrize(("obstacle", "resets"), [("", 1), ("it is paused", 0)])
async def test_clock_keeps_running_in_the_line_if_surge_cannot_get_past_the_pdb(obstacle, resets):
    candidate = pod("a", responders=(DB, SURGE_RESPONDER), has_all_replicas=True)
    state = QueueSnapshot([held("a", queued=5)._replace(pod=candidate)], {}, [budget(5, 5)])
    line = NO_LINE._replace(waiting={"a"})
    core = Mock()
    core.wait_checker.holds.update = AsyncMock()
    await SurgeLimiter(core).reset_clocks(state, line, [], {candidate.workload: obstacle})
    assert core.wait_checker.holds.update.await_count == resets
