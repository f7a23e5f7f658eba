"""A pod that must go down goes last on its node."""

import pytest

from drain.hold.autoscaler import PodOnNode, is_node_paused, scale_down_remedy
from drain.hold.node import DELETED_NODE, NodeState, node_state
from drain.hold.order import has_pod_to_await, held_neighbor, plan_last_place
from drain.hold.phases import Step, decide_hold
from drain.hold.responders import has_surge_ended
from drain.hold.workload_answer import WorkloadAnswer, record_answer, wants_turn
from drain.objects.node import Node, NodeDrainState
from drain.objects.tolerations import Toleration
from rules.model.api import Eviction, EvictionRequest, PodReference
from rules.model.decode import decode_model
from rules.model.hold_record import LastPlace, Protection, new_hold
from rules.model.lifecycle.request_metadata import GATE_REQUESTER
from rules.model.policies import SURGE_RESPONDER
from tests.builders.availability_holds import NO_ROOM, SURGED, TURN, answered, called, serving
from tests.builders.holds import OPEN, SECOND, at, call, inputs
from tests.builders.wait_policies import MINUTE

ALONE = WorkloadAnswer("StatefulSet/db", Protection.NONE)
OTHER = new_hold("shop", PodReference(name="other", uid="other"), "node-1")
AFTER_JOB = LastPlace("shop/other", at(60))
SCALED_DOWN = NodeState(NodeDrainState.AUTOSCALER)


def job():
    return held_neighbor(called(inputs("job"), OTHER), inputs("job"), at(0) + SECOND)


def neighbor(answer, seen=None, minutes=0):
    seen = seen or serving()
    hold = record_answer(called(serving(), OTHER), answer, serving(), at(0))
    return held_neighbor(hold, seen, at(minutes))


def plan(answer, *neighbors, hold=None, seen=None, now=None, arriving=False):
    seen = seen or serving()
    return plan_last_place(
        hold or called(seen), answer, seen, neighbors, now or at(0), are_calls_arriving=arriving
    )


def last(answer, seen=None, place=AFTER_JOB):
    hold = answered(answer._replace(last=place), seen)
    return call(hold, serving(), step=Step.AWAIT) if answer is SURGED else hold  # start the surge


@pytest.mark.parametrize("answer", [ALONE, SURGED, NO_ROOM])
def test_pod_evicted_last_waits_for_the_held_pod_on_its_node_with_the_latest_time_limit(answer):
    earlier = job()._replace(pod="shop/zebra", limit=at(30))
    assert plan(answer, earlier, job()) == AFTER_JOB
    assert last(answer).status.limit_time == at(60)


def test_pod_that_was_admitted_and_has_lost_its_turn_is_awaited_only_after_another_call():
    with_turn = record_answer(called(serving(), OTHER), TURN, serving(), at(0))
    admitted = called(serving(), with_turn)
    refused_elsewhere = record_answer(admitted, NO_ROOM, serving(), at(2))
    assert held_neighbor(refused_elsewhere, serving(), at(2)) is None
    assert held_neighbor(called(serving(), refused_elsewhere, 2), serving(), at(2)) is not None


def test_neighbor_in_another_namespace_is_stored_and_shown_only_by_its_uid():
    secret = new_hold("bank", PodReference(name="takeover", uid="1234"), "node-1")
    foreign = held_neighbor(called(inputs("job"), secret), inputs("job"), at(0) + SECOND)
    place = plan(ALONE, foreign)
    assert place == LastPlace("1234", at(60))
    reason = last(ALONE, place=place).status.reason
    assert "after the pod with the UID 1234 in another namespace" in reason

    stored_by_0_15 = last(ALONE, place=LastPlace("bank/takeover", at(60)))
    assert plan(ALONE, foreign, hold=stored_by_0_15, arriving=True) == place


def test_single_replica_is_held_past_its_own_time_limit_and_names_the_pod_it_waits_for():
    hold = last(ALONE)
    assert hold.status.reason == (
        "ResponderPolicy keep holds the pod because StatefulSet/db goes down without it (it is "
        "evicted last on its node, after pod shop/other); "
        "waiting until 2026-07-01T13:00:00Z at most"
    )
    assert decide_hold(hold, serving(), at(60) - SECOND).holds
    decision = decide_hold(hold, serving(), at(60))
    assert (decision.holds, decision.is_expired) == (False, False)


def test_pod_evicted_last_is_released_with_the_pod_it_waits_for_even_before_its_own_limit():
    assert last(ALONE, place=LastPlace("shop/other", at(2))).status.limit_time == at(2)
    released = record_answer(last(ALONE), ALONE, serving(), at(1))
    assert not decide_hold(released, serving(), at(1)).holds


def test_pod_evicted_last_is_released_by_the_global_limit_a_lost_node_or_a_started_responder():
    capped = serving(cap=30 * MINUTE)
    assert last(ALONE, capped).status.limit_time == at(30)
    assert decide_hold(last(ALONE, capped), capped, at(30)).is_expired
    assert not decide_hold(last(ALONE), serving(node=DELETED_NODE), at(1)).holds
    assert not decide_hold(last(ALONE), serving(is_disrupted=True), at(1)).holds


def test_pod_evicted_last_keeps_trying_surge_and_stays_held_if_surge_gives_up():
    trying = decide_hold(last(SURGED), serving(), at(20))
    assert (trying.holds, trying.surge_until, trying.goes_last) == (False, at(60), True)
    assert decide_hold(last(SURGED), serving(has_surge_ended=True), at(1)).until == at(60)
    assert not decide_hold(answered(SURGED), serving(has_surge_ended=True), at(1)).holds


@pytest.mark.parametrize(
    ("state", "wanted"), [("Inactive", False), ("Active", False), ("Completed", True)]
)
def test_surge_counts_as_ended_only_once_its_responder_has_completed(state, wanted):
    status = {"targetResponders": [{"name": SURGE_RESPONDER, "state": state}]}
    assert has_surge_ended(decode_model(Eviction, {"status": status})) is wanted
    assert not has_surge_ended(None)


def test_last_ready_replica_waits_for_another_held_pod_only_if_that_pods_limit_is_later():
    decision = decide_hold(last(NO_ROOM), serving(), at(20))
    assert "(pod web-1 is unavailable; otherwise it is evicted last on its node" in decision.reason
    assert (decision.until, decision.goes_last) == (at(60), True)
    assert plan(NO_ROOM, job()._replace(limit=at(5))) is None


def test_pod_evicted_last_still_asks_for_a_turn_after_its_own_time_limit():
    assert wants_turn(last(NO_ROOM), serving(), at(20))
    assert not wants_turn(answered(NO_ROOM), serving(), at(20))


def test_single_replica_evicted_last_gets_a_full_time_limit_when_a_second_replica_appears():
    hold = record_answer(last(ALONE), NO_ROOM, serving(), at(30))
    assert called(serving(), hold, 30).status.limit_time == at(40)


@pytest.mark.parametrize(
    ("answer", "seen", "minutes", "is_awaited"),
    [
        pytest.param(NO_ROOM, serving(), 0, True, id="waits for room"),
        pytest.param(SURGED, serving(), 0, True, id="waits for surge"),
        pytest.param(ALONE, serving("job"), 0, True, id="has another policy"),
        pytest.param(TURN, serving(), 0, False, id="has a turn"),
        pytest.param(ALONE._replace(last=AFTER_JOB), serving(), 0, False, id="goes last"),
        pytest.param(NO_ROOM._replace(last=AFTER_JOB), serving(), 10, False, id="past its limit"),
        pytest.param(SURGED, serving(has_surge_ended=True), 0, False, id="surge gave up"),
        pytest.param(SURGED, serving(is_disrupted=True), 0, False, id="a user's responder"),
        pytest.param(TURN._replace(protection=Protection.PDB), serving(), 0, False, id="a PDB"),
    ],
)
def test_pod_evicted_last_waits_only_for_pods_that_a_policy_still_holds(
    answer, seen, minutes, is_awaited
):
    assert (neighbor(answer, seen, minutes) is not None) is is_awaited


def test_pod_evicted_last_waits_neither_for_itself_nor_for_replicas_of_its_own_workload():
    assert plan(ALONE, job()._replace(pod="shop/runner")) is None
    assert plan(NO_ROOM, neighbor(NO_ROOM)._replace(limit=at(60))) is None


def test_pod_stops_waiting_for_another_held_pod_once_the_drain_stops_retrying_that_pod():
    assert plan(ALONE, job(), hold=last(ALONE), now=at(15)) == AFTER_JOB
    assert plan(ALONE, job(), hold=called(serving(), last(ALONE), 15), now=at(15)) is None


def test_pod_is_not_held_to_be_evicted_last_if_its_node_is_not_being_drained():
    assert plan(ALONE, job(), seen=serving(node=OPEN), arriving=True) is None


def test_single_replica_is_held_briefly_until_the_drains_other_eviction_calls_arrive():
    place = plan(ALONE, arriving=True)
    hold = last(ALONE, place=place)
    assert "after any pod that a policy holds" in hold.status.reason
    assert plan(ALONE, hold=hold, now=at(0) + 2 * SECOND, arriving=True) == place
    assert plan(ALONE, hold=hold, now=at(0) + 40 * SECOND, arriving=True) != place
    assert plan(ALONE, hold=hold) is None
    assert plan(NO_ROOM, arriving=True) is None


@pytest.mark.parametrize(
    ("answer", "arriving", "minutes", "is_kept"),
    [
        (SURGED, False, 61, True),
        (SURGED, False, 59, True),
        (SURGED, False, 62, False),
        (NO_ROOM, False, 61, True),
        (ALONE, True, 61, True),
        (ALONE, False, 61, False),
    ],
)
def test_pod_evicted_last_does_not_switch_to_waiting_for_a_pod_with_a_similar_time_limit(
    answer, arriving, minutes, is_kept
):
    other = job()._replace(pod="shop/zebra", limit=at(minutes))
    place = plan(answer, other, hold=last(answer), arriving=arriving)
    assert place == (AFTER_JOB if is_kept else LastPlace("shop/zebra", at(minutes)))


def test_pod_evicted_last_ignores_a_provisional_time_limit_of_the_pod_it_waits_for():
    other = job()._replace(limit=at(65), is_provisional=True)
    assert plan(ALONE, other, hold=last(ALONE)) == AFTER_JOB
    assert plan(ALONE, other._replace(is_provisional=False), hold=last(ALONE)).limit_time == at(65)


def test_pod_evicted_last_extends_its_expiring_hold_if_the_pod_it_waits_for_is_held_longer():
    place = LastPlace("shop/other", at(0) + 20 * SECOND)
    other = job()._replace(limit=at(1))
    assert plan(SURGED, other, hold=last(SURGED, place=place)).limit_time == at(1)


def test_pod_evicted_last_neither_prevents_nor_prolongs_an_autoscaler_scale_down_pause():
    held = inputs("job", node=SCALED_DOWN)
    seen = serving(node=SCALED_DOWN, has_surge_ended=True)
    spec = {"requester": GATE_REQUESTER, "intent": "Eviction"}
    request = decode_model(EvictionRequest, {"spec": spec})
    pods = [PodOnNode(last(ALONE, seen), seen), PodOnNode(last(SURGED, seen), seen, [request])]
    assert is_node_paused([PodOnNode(called(held, OTHER), held), *pods], at(1))
    assert not is_node_paused(pods, at(1))


def test_max_drain_parallelism_is_advised_only_for_a_pod_that_was_refused_a_turn():
    seen = serving(node=SCALED_DOWN)

    def remedy(hold):
        return scale_down_remedy(hold, decide_hold(hold, seen, at(0)), can_pause=True)

    assert remedy(called(seen)) == remedy(last(ALONE, seen)) == ""
    assert "--max-drain-parallelism" in remedy(answered(NO_ROOM, seen))


TIED = WorkloadAnswer(NO_ROOM.workload, Protection.LAST, is_tied=True)


def test_tied_pod_waits_for_a_neighbor_whose_limit_is_earlier_than_its_own():
    soon = job()._replace(limit=at(2))
    assert (TIED.may_go_last, NO_ROOM.may_go_last) == (True, False)
    assert plan(TIED, soon) == LastPlace("shop/other", at(2))
    assert plan(TIED, arriving=True) == LastPlace("", at(1))
    decision = decide_hold(last(TIED, place=plan(TIED, soon)), serving(), at(1))
    assert (
        "because it can return only to this node (it is evicted last on its node" in decision.reason
    )
    assert (decision.until, decision.goes_last, decision.awaits_workload) == (at(10), True, False)


def test_unready_pod_is_held_only_while_it_is_tied_and_has_a_last_place():
    unready = serving()._replace(pod=serving().pod._replace(workload=""))
    assert decide_hold(last(TIED), unready, at(59)).until == AFTER_JOB.limit_time
    assert not decide_hold(last(TIED), unready, at(60)).holds
    assert not decide_hold(last(TIED, place=None), unready, at(1)).holds
    assert not decide_hold(last(ALONE), unready, at(1)).holds


def test_tied_pod_still_asks_for_a_turn_and_no_pod_waits_for_it():
    assert wants_turn(last(TIED), serving(), at(20))
    assert neighbor(TIED._replace(last=AFTER_JOB)) is None


@pytest.mark.parametrize("is_tied", [False, True])
def test_tied_pod_waits_for_a_replica_only_if_that_one_can_move(is_tied):
    replica = neighbor(NO_ROOM)._replace(is_tied=is_tied)
    assert has_pod_to_await(called(serving()), TIED.workload, [replica], at(0)) is not is_tied


def test_pod_goes_last_if_its_node_cannot_be_read():
    assert plan(ALONE, job(), seen=serving(node=NodeState())) == AFTER_JOB


@pytest.mark.parametrize(
    ("taint", "toleration", "is_repelled"),
    [
        ({}, Toleration("other", "Exists"), True),
        ({}, Toleration("pool", value="new"), True),
        ({}, Toleration("pool", "Exists", effect="NoExecute"), True),
        ({}, Toleration("pool", value="old", effect="NoSchedule"), False),
        ({}, Toleration(operator="Exists"), False),
        ({"effect": "PreferNoSchedule"}, Toleration("other"), False),
        ({"key": "node.kubernetes.io/unschedulable"}, Toleration("other"), False),
        ({"key": "node.kubernetes.io/disk-pressure"}, Toleration("other"), False),
    ],
)
def test_pod_goes_last_under_a_taint_that_it_does_not_tolerate(taint, toleration, is_repelled):
    taint = {"key": "pool", "value": "old", "effect": "NoSchedule"} | taint
    node = node_state(decode_model(Node, {"spec": {"taints": [taint]}}), ())
    seen = serving(node=node, tolerations=(toleration,))
    assert plan(ALONE, job(), seen=seen) == (AFTER_JOB if is_repelled else None)
    assert not called(seen).status.cordoned
