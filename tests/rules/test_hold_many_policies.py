"""Hundreds of policies for one pod cost linear time, and all of them apply."""

from datetime import timedelta

import pytest

from rules._drain.hold.autoscaler import end_pause
from rules._drain.hold.limits import WaitDecision, longest_wait
from rules._drain.hold.phases import decide_hold
from tests.builders.holds import NEW, at, call, inputs, policy, retry, review, staggered_policies
from tests.counted_calls import count_calls

DAY = 24 * 60
NO_LIMIT = "too many policies and windows to compute its limit (controller.waitLimit caps it at 1d)"


@pytest.mark.slow
def test_ten_times_the_policies_cost_at_most_twelve_times_the_calls():
    def work(seen):
        call(call(NEW, seen), seen, 10)
        longest_wait(seen.pod.policies, timedelta(days=9))

    few, many = (inputs(*staggered_policies(count)) for count in (50, 500))
    assert count_calls(work, many) <= 12 * count_calls(work, few)


def test_no_limit_is_shown_if_the_search_for_it_is_cut_short():
    seen = inputs(*staggered_policies(100))
    hold = call(NEW, seen)
    assert hold.is_waiting
    assert hold.status.reason.endswith(NO_LIMIT)
    assert hold.status.limit_time is None
    assert len(hold.status.clocks.policies) == 100
    assert review(hold, 1, seen).status.limit_time is None
    assert end_pause(hold.with_status(deferred=True), seen, at(1)).status.limit_time is None


def test_surge_shows_no_limit_if_the_search_for_it_is_cut_short():
    decision = WaitDecision("", surge_until=at(5))
    assert decision.surge_limit_text == "; waiting until 2026-07-01T12:05:00Z at most"
    decision = decision._replace(is_end_unknown=True)
    assert (decision.surge_limit_text, decision.recorded_limit) == ("", None)


@pytest.mark.slow
def test_cap_ends_a_hold_that_shows_no_limit():
    seen = inputs(*staggered_policies(100))
    hold = retry(NEW, seen, 0, DAY - 1)
    assert decide_hold(hold, seen, at(DAY - 1)).until == at(DAY)
    assert decide_hold(hold, seen, at(DAY)).is_expired


def test_limit_is_exact_for_many_policies_with_the_same_window():
    seen = inputs(*[policy("window")] * 700, "job")
    assert decide_hold(NEW, seen, at(0)).recorded_limit == at(7 * 60)
