"""The zones' token buckets, while time passes and requests are in flight."""

from datetime import datetime, timedelta
from typing import Final

import pytest

from controller.add_ons.node_health import rate_limiter
from controller.add_ons.node_health.planning.outage import Outage
from controller.add_ons.node_health.planning.token_bucket import CAPACITY, CLOCK_ERROR, ZoneBucket
from controller.add_ons.node_health.rate_limiter import ZoneRateLimiter
from tests.builders.node_health import SECOND, START, A, B

MARGIN: Final = 10 * SECOND
RATE: Final = 0.1


class Clocks:
    """The API server's time, and a monotonic clock."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.time = START
        self.steady = 100.0
        monkeypatch.setattr(rate_limiter, "monotonic", lambda: self.steady)

    def now(self) -> datetime:
        return self.time

    def pass_by(self, seconds: float) -> None:
        self.time += timedelta(seconds=seconds)
        self.steady += seconds


@pytest.fixture
def clocks(monkeypatch: pytest.MonkeyPatch) -> Clocks:
    return Clocks(monkeypatch)


@pytest.fixture
def token_buckets(clocks: Clocks) -> ZoneRateLimiter:
    made = ZoneRateLimiter(clocks.now, MARGIN)
    made.update({zone: ZoneBucket(START, 0, RATE) for zone in (A, B)}, None)
    return made


def inherited(token_buckets: ZoneRateLimiter, clocks: Clocks) -> ZoneRateLimiter:
    """Return the buckets that the next leader restores."""
    made = ZoneRateLimiter(clocks.now, MARGIN)
    made.restore(token_buckets.serialize())
    return made


def test_zone_earns_rate_limit_tokens_over_time(
    token_buckets: ZoneRateLimiter, clocks: Clocks
) -> None:
    clocks.pass_by(5)
    assert token_buckets.current_buckets()[A].tokens == pytest.approx(0.5)


def test_clock_jump_earns_tokens_only_for_elapsed_time(
    token_buckets: ZoneRateLimiter, clocks: Clocks
) -> None:
    clocks.pass_by(5)
    clocks.time += timedelta(hours=1)
    assert token_buckets.current_buckets()[A].tokens == pytest.approx(0.5)


def test_request_in_flight_stops_refill_of_its_zone_only(
    token_buckets: ZoneRateLimiter, clocks: Clocks
) -> None:
    token_buckets.begin_request(A)
    clocks.pass_by(5)
    assert token_buckets.buckets_before_refill(clocks.now())[A] == ZoneBucket(clocks.now(), 0, RATE)
    found = token_buckets.current_buckets()
    assert (found[A].tokens, found[B].tokens) == (0, pytest.approx(0.5))
    token_buckets.end_request(A, has_arrived=True)
    clocks.pass_by(2)
    found = token_buckets.current_buckets()
    assert (found[A].tokens, found[B].tokens) == (pytest.approx(0.2), pytest.approx(0.7))


def test_zone_keeps_earning_rate_limit_tokens_if_a_request_never_reached_the_api_server(
    token_buckets: ZoneRateLimiter, clocks: Clocks
) -> None:
    clocks.pass_by(5)
    token_buckets.begin_request(A)
    token_buckets.end_request(A, has_arrived=False)
    assert token_buckets.current_buckets()[A].tokens == pytest.approx(0.5)


def test_refunding_a_rate_limit_token_restores_it_and_the_nodes_queue_position(
    token_buckets: ZoneRateLimiter,
) -> None:
    token_buckets.update(
        {A: ZoneBucket(START, CAPACITY, RATE, {"n1": START}).spend_token("n2")}, None
    )
    token_buckets.refund_token(A, "n2")
    assert token_buckets.buckets_before_refill(START)[A] == ZoneBucket(
        START, CAPACITY, RATE, {"n1": START}
    )


def test_next_leader_inherits_the_tokens(token_buckets: ZoneRateLimiter, clocks: Clocks) -> None:
    clocks.pass_by(5)
    heir = inherited(token_buckets, clocks)
    found = heir.buckets_before_refill(clocks.now())[A]
    assert (found.tokens, found.time) == (pytest.approx(0.5), clocks.now() + CLOCK_ERROR)
    assert heir.time_since_update == timedelta.max
    assert heir.serialize() == token_buckets.serialize()  # until it has planned itself


def test_next_leader_waits_for_requests_that_may_be_in_flight(
    token_buckets: ZoneRateLimiter, clocks: Clocks
) -> None:
    token_buckets.begin_request(A)
    clocks.pass_by(5)
    found = inherited(token_buckets, clocks).buckets_before_refill(clocks.now())[A]
    assert (found.tokens, found.time) == (0, clocks.now() + MARGIN + CLOCK_ERROR)


@pytest.mark.parametrize("is_over", [False, True])
def test_next_leader_inherits_the_last_outage(
    token_buckets: ZoneRateLimiter, clocks: Clocks, *, is_over: bool
) -> None:
    """The time is rounded up to whole seconds, which is the safe direction."""
    seen = START + timedelta(milliseconds=1)
    token_buckets.update(token_buckets.current_buckets(), Outage(seen=seen, is_over=is_over))
    assert inherited(token_buckets, clocks).outage == Outage(seen=START + SECOND, is_over=is_over)


def test_next_leader_inherits_no_total_outage_if_none_was_stored(
    token_buckets: ZoneRateLimiter, clocks: Clocks
) -> None:
    assert "outage" not in token_buckets.serialize()
    assert inherited(token_buckets, clocks).outage is None


@pytest.mark.parametrize("inherited", ["{", "[]", '{"zones": [{"tokens": 2}]}'])
def test_unreadable_stored_state_restores_no_buckets(
    token_buckets: ZoneRateLimiter, inherited: str
) -> None:
    token_buckets.restore(inherited)
    assert token_buckets.buckets_before_refill(START) == {}
