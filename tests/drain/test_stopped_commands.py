"""A stopped ``usher drain`` keeps its clocks as long as a ``kubectl drain`` that has stopped."""

import pytest

from drain.hold.phases import Step, take_step
from drain.hold.review import Observation, StoppedCommand, review_hold
from rules.model.hold_record import Phase
from rules.model.lifecycle.request_metadata import drain_request_name, evict_request_name
from tests.builders.availability_holds import serving
from tests.builders.holds import NEW, OPEN, PATIENCE, at, call, inputs, request

DRAIN, EVICT = StoppedCommand(has_cordoned=True), StoppedCommand(has_cordoned=False)
REQUESTED = request(NEW, serving())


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
