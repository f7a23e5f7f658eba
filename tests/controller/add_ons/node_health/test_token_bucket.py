"""Token buckets and node queues never exceed the rate under any leader, and starve no node."""

from dataclasses import replace
from datetime import timedelta
from itertools import pairwise

import pytest
from hypothesis import given
from hypothesis import strategies as st

from controller.add_ons.node_health.planning.token_bucket import (
    CAPACITY,
    CLOCK_ERROR,
    StoredBuckets,
    WaitingNode,
    ZoneBucket,
    from_lease_state,
    lease_state_json,
    to_lease_state,
)
from controller.add_ons.node_health.planning.zones import EVICTION_RATE
from rules.model.decode import DecodeError, decode_model
from tests.builders.node_health import SECOND, START, A, B

RATES = st.sampled_from([0.0, 0.01, 0.1, 0.1, 3.0])
SPANS = st.floats(0, 500).map(lambda seconds: timedelta(seconds=seconds))
STEPS = st.lists(st.tuples(SPANS, RATES, st.booleans()), max_size=60)


def test_bucket_allows_one_node_every_10_seconds() -> None:
    budget, turns = ZoneBucket(START), []
    for tenth in range(1000):
        now = START + SECOND * tenth / 10
        budget = budget.refill(EVICTION_RATE, now)
        if budget.has_token:
            budget = budget.spend_token("node")
            turns.append(now)
    assert turns == [START + 10 * SECOND * n for n in range(1, 10)]


def test_bucket_holds_only_one_token_after_a_long_idle_time() -> None:
    budget = ZoneBucket(START, CAPACITY, EVICTION_RATE).refill(EVICTION_RATE, START + 9999 * SECOND)
    assert budget.has_token
    budget = budget.spend_token("a")
    assert not budget.has_token
    assert budget.time_until_token == 10 * SECOND


@given(STEPS)
def test_bucket_never_exceeds_the_rate_in_any_window(
    steps: list[tuple[timedelta, float, bool]],
) -> None:
    """A window has one node plus the tokens that the rates earn, even if leaders change."""
    budget, now = ZoneBucket(START), START
    earned, turns = 0.0, []
    rate_before = 0.0
    for span, rate, is_leader_new in steps:
        now, earned = now + span, earned + rate_before * span.total_seconds()
        if is_leader_new:
            budget = from_lease_state(
                decode_model(
                    StoredBuckets, lease_state_json(to_lease_state({A: budget}, outage=None))
                )
            )[A]
        budget, rate_before = budget.refill(rate, now), rate
        if budget.has_token:
            budget = budget.spend_token("node")
            turns.append(earned)
    for first in range(len(turns)):
        for last in range(first, len(turns)):
            assert last - first + 1 <= CAPACITY + turns[last] - turns[first] + 1e-6


@given(STEPS, st.integers(0, 60))
def test_new_leader_without_stored_state_keeps_the_rate_limit(
    steps: list[tuple[timedelta, float, bool]], change: int
) -> None:
    budget, now, turns = ZoneBucket(START, CAPACITY, EVICTION_RATE), START, []
    for number, (span, _, _) in enumerate(steps):
        now += span
        if number == change:
            budget = ZoneBucket(now)
        budget = budget.refill(EVICTION_RATE, now)
        if budget.has_token:
            budget = budget.spend_token("node")
            turns.append(now)
    assert all(later - earlier >= 9.999 * SECOND for earlier, later in pairwise(turns))


@given(st.floats(0, CAPACITY), st.sampled_from([0.001, 0.01, 0.1, 0.3, 7.0, 1000.0]))
def test_token_is_available_after_the_reported_wait(tokens: float, rate: float) -> None:
    budget = ZoneBucket(START, tokens, rate)
    assert budget.time_until_token is not None
    assert budget.refill(rate, START + budget.time_until_token).has_token


def test_refill_uses_the_lower_of_old_and_new_rate() -> None:
    slow = ZoneBucket(START, 0, 0.01)
    assert slow.refill(0.1, START + 50 * SECOND).tokens == pytest.approx(0.5)
    assert ZoneBucket(START, 0, 0.1).refill(0.01, START + 50 * SECOND).tokens == pytest.approx(0.5)


def test_bucket_earns_no_tokens_while_the_rate_is_zero() -> None:
    stopped = ZoneBucket(START, CAPACITY, 0.1).refill(0, START + SECOND)
    assert (stopped.has_token, stopped.time_until_token) == (False, None)
    again = stopped.refill(0.1, START + 900 * SECOND)
    assert (again.has_token, again.time_until_token) == (False, 10 * SECOND)


def test_clock_set_back_earns_no_tokens() -> None:
    assert ZoneBucket(START, 0.25, 0.1).refill(0.1, START - 60 * SECOND).tokens == 0.25


def test_clock_set_forward_earns_tokens_only_for_elapsed_time() -> None:
    set_forward = START + 3600 * SECOND
    assert ZoneBucket(START, 0.25, 0.1).refill(0.1, set_forward, 5 * SECOND).tokens == 0.75
    assert ZoneBucket(START, 0.25, 0.1).refill(0.1, set_forward).tokens == CAPACITY


def test_wait_for_a_token_is_capped_at_a_year() -> None:
    wait = ZoneBucket(START, 0, 1e-12).time_until_token
    assert wait is not None
    assert wait.days == 365


def test_stored_tokens_are_rounded_down() -> None:
    token_buckets = {
        B: ZoneBucket(START + 0.3 * SECOND, 0.1234567, 0.1),
        A: ZoneBucket(START, CAPACITY, 0.01),
    }
    document = lease_state_json(to_lease_state(token_buckets, outage=None))
    assert document == {
        "zones": [
            {
                "region": "eu-1",
                "zone": "a",
                "time": "2026-07-01T12:00:00Z",
                "tokens": 1,
                "rate": 0.01,
            },
            {
                "region": "eu-1",
                "zone": "b",
                "time": "2026-07-01T12:00:01Z",
                "tokens": 0.123456,
                "rate": 0.1,
            },
        ]
    }
    later = CLOCK_ERROR
    assert from_lease_state(decode_model(StoredBuckets, document)) == {
        A: ZoneBucket(START + later, CAPACITY, 0.01),
        B: ZoneBucket(START + SECOND + later, 0.123456, 0.1),
    }


@pytest.mark.parametrize("tokens", [-1, 1.5, "1"])
def test_invalid_stored_token_count_fails_to_decode(tokens: object) -> None:
    zone = {"region": "", "zone": "", "time": "2026-07-01T12:00:00Z", "tokens": tokens}
    with pytest.raises(DecodeError):
        decode_model(StoredBuckets, {"zones": [zone]})


def test_node_that_has_waited_longest_comes_first() -> None:
    waiting = [WaitingNode(START + SECOND, "a"), WaitingNode(START, "c"), WaitingNode(START, "b")]
    assert [item.node for item in ZoneBucket(START).sort_nodes_by_wait(waiting)] == ["b", "c", "a"]


def test_node_that_got_a_token_moves_to_the_end_of_the_queue() -> None:
    waiting = [
        WaitingNode(START, "a"),
        WaitingNode(START + SECOND, "b"),
        WaitingNode(START + 9 * SECOND, "c"),
    ]
    budget = ZoneBucket(START + 5 * SECOND, CAPACITY, 0.1).spend_token("a")
    assert [item.node for item in budget.sort_nodes_by_wait(waiting)] == ["b", "a", "c"]
    assert budget.prune_history(waiting[1:]).turns == {}
    assert budget.prune_history(waiting).turns == {"a": START + 5 * SECOND}


def test_node_that_fails_again_is_queued_by_its_new_failure_time() -> None:
    waiting = [WaitingNode(START + 9 * SECOND, "a"), WaitingNode(START + 7 * SECOND, "b")]
    budget = ZoneBucket(START + 5 * SECOND, CAPACITY, 0.1).spend_token("a")
    assert [item.node for item in budget.sort_nodes_by_wait(waiting)] == ["b", "a"]


def test_tie_between_nodes_goes_to_the_one_served_least_recently() -> None:
    waiting = [WaitingNode(START + 9 * SECOND, "a"), WaitingNode(START + 9 * SECOND, "b")]
    budget = ZoneBucket(START + 1 * SECOND, CAPACITY, 0.1).spend_token("b")
    budget = replace(budget, time=START + 9 * SECOND).spend_token("a")
    assert [item.node for item in budget.sort_nodes_by_wait(waiting)] == ["b", "a"]
