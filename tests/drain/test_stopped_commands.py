"""A stopped ``usher drain`` keeps its hold as long as a ``kubectl drain`` that has stopped."""

from datetime import timedelta

import pytest

from drain.hold.order import held_neighbor
from drain.hold.phases import Step, take_step
from drain.hold.review import Observation, StoppedCommand, review_hold
from drain.hold.workload_answer import record_answer, wants_turn
from rules.model.hold_record import Phase
from rules.model.lifecycle.request_metadata import drain_request_name, evict_request_name
from tests.builders.availability_holds import NO_ROOM, SURGED, TURN, serving
from tests.builders.holds import NEW, OPEN, PATIENCE, at, call, inputs, policy, request

DRAIN, EVICT = StoppedCommand(has_cordoned=True), StoppedCommand(has_cordoned=False)
STARTING = DRAIN._replace(is_replacement_starting=True)
REQUESTED = request(NEW, serving())


def with_answer(answer, hold=REQUESTED, minutes=0):
    return record_answer(hold, answer, serving(), at(minutes))


def reviewed(hold, command, seen, *minutes, **more):
    for each in minutes:
        observation = Observation(seen, stopped_command=command, **more)
        hold, given_up = review_hold(hold, observation, PATIENCE, at(each))
        assert given_up is None or hold.status.callers
    return hold


def test_request_names_are_stable():
    assert (drain_request_name("a", "u"), evict_request_name("u")) == ("drain-a-u", "evict-u")


@pytest.mark.parametrize("command", [DRAIN, EVICT])
def test_clock_of_keep_available_runs_on_until_the_drain_is_given_up(command):
    hold = reviewed(REQUESTED, command, serving(), 1, 2, 20)
    assert hold.status.clocks == REQUESTED.status.clocks
    assert reviewed(hold, command, serving(), 26) is None


def test_another_requesters_withdrawal_gives_the_drain_up_at_once():
    assert reviewed(REQUESTED, None, serving(), 1) is None


@pytest.mark.parametrize(("command", "is_given_up"), [(DRAIN, True), (EVICT, False)])
def test_uncordon_gives_up_only_a_drain_and_only_at_the_second_read(command, is_given_up):
    """The first state of the node may be a cached one from before the cordon."""
    hold = reviewed(REQUESTED, command, serving(node=OPEN), 1)
    assert hold.status.clocks == REQUESTED.status.clocks
    assert (reviewed(hold, command, serving(node=OPEN), 1) is None) is is_given_up


def test_earlier_drain_of_another_tool_does_not_end_the_clock():
    hold = take_step(request(call(NEW, serving()), serving(), 30), Step.AWAIT)
    after = reviewed(hold, DRAIN, serving(), 31, 32, is_withdrawn=True)
    assert after.status.clocks == hold.status.clocks


def test_hold_with_only_lasting_clocks_is_abandoned_at_once_and_keeps_them():
    hold = request(NEW, inputs("job"))
    after = reviewed(hold, DRAIN, inputs("job"), 1)
    assert (after.status.phase, after.status.clocks) == (Phase.ABANDONED, hold.status.clocks)


def test_clock_runs_on_while_a_replacement_is_starting():
    hold = reviewed(with_answer(SURGED), STARTING, serving(), 1, 2, 20)
    assert hold.status.clocks == REQUESTED.status.clocks


def test_clock_is_reset_if_no_replacement_is_starting_but_the_drain_is_not_given_up():
    hold = reviewed(with_answer(SURGED), DRAIN, serving(), 1, 2, 20)
    assert hold.is_kept_available
    assert not hold.has_availability_clock
    assert reviewed(hold, DRAIN, serving(), 26) is None


def test_other_policies_keep_their_clocks():
    seen = serving("job")
    before = record_answer(request(NEW, seen), SURGED, seen, at(0))
    (job,) = (each for each in before.status.clocks.policies if not each.is_availability)
    assert reviewed(before, DRAIN, seen, 1).status.clocks.policies == (job,)


def test_limit_that_a_run_has_reached_stays_reached():
    hold = request(with_answer(SURGED), serving(), 11)
    assert reviewed(hold, DRAIN, serving(), 11, 12).status.expired


def test_another_policys_limit_does_not_keep_the_clock():
    seen = serving(policy("job", atMost="1m"))
    hold = request(record_answer(request(NEW, seen), SURGED, seen, at(0)), seen, 2)
    assert hold.status.expired
    assert not reviewed(hold, DRAIN, seen, 2).has_availability_clock


def test_clock_that_another_tool_has_started_since_is_kept():
    hold = reviewed(with_answer(SURGED), DRAIN, serving(), 1)
    hold = call(hold, serving(), 2, Step.AWAIT)
    assert reviewed(hold, DRAIN, serving(), 2.1).has_availability_clock


@pytest.mark.parametrize(
    ("answer", "is_reset"),
    [(NO_ROOM, False), (NO_ROOM._replace(room_since=at(1)), True), (TURN, True)],
    ids=["no room", "room for another pod", "its turn"],
)
def test_clock_of_a_replica_is_reset_as_soon_as_its_workload_has_room(answer, is_reset):
    hold = with_answer(answer, reviewed(with_answer(NO_ROOM), DRAIN, serving(), 1), 1)
    hold = reviewed(hold, DRAIN, serving(), 1)
    assert hold.is_open
    assert hold.has_availability_clock is not is_reset
    assert wants_turn(hold, serving(), at(1)) is not is_reset


def test_no_pod_waits_for_one_that_only_awaits_the_next_run():
    surged = with_answer(SURGED)
    assert held_neighbor(reviewed(surged, STARTING, serving(), 1), serving(), at(1))
    assert held_neighbor(reviewed(surged, DRAIN, serving(), 1), serving(), at(1)) is None


def test_uncordon_gives_up_a_stopped_drain_even_without_patience():
    hold = reviewed(with_answer(SURGED), STARTING, serving(), 1)
    seen = Observation(serving(node=OPEN), stopped_command=STARTING)
    assert review_hold(hold, seen, timedelta(), at(2)).hold is None


def test_wait_for_a_turn_does_not_count_against_a_requested_pods_surge():
    """The replacement of a stopped drain becomes the only pod when that drain goes on."""
    assert with_answer(NO_ROOM).has_availability_clock
    assert not with_answer(SURGED, with_answer(NO_ROOM), 1).has_availability_clock
    assert with_answer(SURGED).has_availability_clock
