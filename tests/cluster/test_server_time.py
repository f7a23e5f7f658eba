"""The API server's time is estimated from its responses, whatever the local clock says."""

from datetime import UTC, datetime, timedelta
from email.utils import format_datetime

import pytest
from structlog.testing import capture_logs

from cluster import clock
from cluster.connection.server_time import SETTLING, ServerTime

START = datetime(2026, 7, 1, 12, tzinfo=UTC)
SECOND = timedelta(seconds=1)
LOCAL_ERROR = timedelta(hours=3)


class Clocks:
    """A monotonic clock, an API server's clock, and the estimate of it."""

    def __init__(self, monkeypatch) -> None:
        self.passed = 1000.0
        self.server = START
        monkeypatch.setattr("cluster.connection.server_time.monotonic", lambda: self.passed)
        self.time = ServerTime()

    def go_on(self, seconds: float) -> None:
        self.passed += seconds
        self.server += timedelta(seconds=seconds)

    def ask(self, there: float = 0.0, back: float = 0.0) -> timedelta:
        """Make a request with these latencies in seconds, ``there`` and ``back``."""
        asked = self.passed
        self.go_on(there)
        date = format_datetime(self.server, usegmt=True)
        self.go_on(back)
        return self.time.record_date_header(date, asked, self.passed)

    def error(self) -> float:
        return (self.time.now() - self.server).total_seconds()


@pytest.fixture
def clocks(monkeypatch: pytest.MonkeyPatch) -> Clocks:
    monkeypatch.setattr(clock, "now", lambda: START + LOCAL_ERROR)
    return Clocks(monkeypatch)


def test_local_clock_is_used_until_a_date_header_arrives(clocks: Clocks) -> None:
    assert not clocks.time.is_known
    assert not clocks.time.is_settled
    assert clocks.time.now() == START + LOCAL_ERROR
    assert (
        clocks.time.record_date_header("", 0, 0)
        == clocks.time.record_date_header("yesterday", 0, 0)
        == timedelta()
    )
    assert not clocks.time.is_known


@pytest.mark.parametrize(("there", "back"), [(0.0, 0.0), (0.7, 0.1), (0.1, 0.7), (3.0, 0.0)])
def test_estimate_is_never_ahead_and_only_slightly_behind(
    clocks: Clocks, there: float, back: float
) -> None:
    clocks.go_on(0.4)
    clocks.ask(there, back)
    assert clocks.time.is_settled
    assert -1.0 - back <= clocks.error() <= 0
    clocks.go_on(3600.0)
    assert -1.0 - back <= clocks.error() <= 0


def test_estimate_improves_with_each_response(clocks: Clocks) -> None:
    for _ in range(50):
        clocks.go_on(0.37)
        assert clocks.ask() == timedelta()
    assert clocks.error() == pytest.approx(0, abs=0.05)


def test_gradual_drift_is_followed_and_not_treated_as_a_jump(clocks: Clocks) -> None:
    for _ in range(1000):
        clocks.go_on(60)
        clocks.server += 0.03 * SECOND  # 500 ppm, the fastest that NTP slews
        assert clocks.ask() == timedelta()
        assert -1.1 <= clocks.error() <= 0
    assert clocks.time.is_settled


@pytest.mark.parametrize("minutes", [25, 5, -5, -25])
def test_clock_is_untrusted_for_a_while_after_a_jump(clocks: Clocks, minutes: int) -> None:
    clocks.ask()
    clocks.go_on(100)
    clocks.server += timedelta(minutes=minutes)
    assert abs(clocks.ask() - timedelta(minutes=minutes)) <= SECOND
    assert clocks.error() == pytest.approx(0, abs=1.0)
    assert clocks.time.is_known
    assert not clocks.time.is_settled
    clocks.go_on(SETTLING.total_seconds() - 1)
    assert clocks.ask() == timedelta()
    assert not clocks.time.is_settled
    clocks.go_on(1)
    assert clocks.time.is_settled


def test_few_seconds_of_skew_between_api_servers_are_not_a_jump(clocks: Clocks) -> None:
    for number in range(10):
        clocks.server += (5 if number % 2 else -5) * SECOND
        clocks.go_on(1)
        assert clocks.ask() == timedelta()
    assert clocks.time.is_settled


@pytest.mark.parametrize("seconds", [35, -35, 900, -900, 86_400])
def test_time_follows_a_jump_and_says_when_it_happened(clocks: Clocks, seconds: int) -> None:
    clocks.ask()
    clocks.server += seconds * SECOND
    clocks.ask()
    assert clocks.time.now() == clocks.time.last_correction == clocks.server


def test_process_that_was_paused_returns_to_the_time_of_the_others(clocks: Clocks) -> None:
    clocks.ask()
    clocks.server += 45 * SECOND  # its monotonic and its local clock have both stood still
    clocks.ask()
    clocks.go_on(3600)
    assert clocks.error() == 0


@pytest.mark.parametrize("ahead", [900, 35, -900])
def test_start_on_a_node_with_a_wrong_clock_is_no_jump(clocks: Clocks, ahead: int) -> None:
    clocks.server = START + LOCAL_ERROR + ahead * SECOND
    clocks.ask()
    clocks.go_on(3600)
    clocks.ask()
    assert clocks.time.last_correction is None


# --- state from earlier processes ---------------------------------------------------------------


def _now(clocks: Clocks) -> datetime:
    clocks.ask()
    return clocks.server


def test_new_process_distrusts_the_clock_after_a_recently_recorded_clock_jump(
    clocks: Clocks,
) -> None:
    now = _now(clocks)
    clocks.time.restore_last_clock_jump(now - 5 * SECOND, now - timedelta(minutes=15))
    assert not clocks.time.is_settled
    assert clocks.time.last_clock_jump is not None
    assert abs(clocks.time.last_clock_jump - (now - timedelta(minutes=15))) <= 2 * SECOND
    clocks.go_on(5 * 60 + 2)
    assert clocks.time.is_settled


def test_new_process_trusts_the_clock_if_no_jump_is_recorded(clocks: Clocks) -> None:
    clocks.time.restore_last_clock_jump(_now(clocks) - 20 * SECOND, None)
    assert clocks.time.is_settled
    assert clocks.time.last_clock_jump is None


@pytest.mark.parametrize("minutes", [-25, -5, 5, 25])
def test_new_process_detects_a_jump_from_the_recorded_time(clocks: Clocks, minutes: int) -> None:
    clocks.time.restore_last_clock_jump(_now(clocks) + timedelta(minutes=minutes), None)
    assert not clocks.time.is_settled
    clocks.go_on(SETTLING.total_seconds())
    assert clocks.time.is_settled


@pytest.mark.parametrize(
    ("gap", "jump_age", "expected"),
    [(35, None, [1200]), (5, 900, [300]), (5, 1500, []), (5, None, [])],
    ids=["gap", "recent jump", "old jump", "neither"],
)
def test_new_leader_logs_the_suspension_that_it_starts(
    clocks: Clocks, gap: int, jump_age: int | None, expected: list[int]
) -> None:
    now = _now(clocks)
    with capture_logs() as logs:
        jump = now - jump_age * SECOND if jump_age else None
        clocks.time.restore_last_clock_jump(now - gap * SECOND, jump)
    assert [each["settling_seconds"] for each in logs] == pytest.approx(expected, abs=2)


def test_gap_during_which_the_process_has_followed_the_clock_is_no_jump(clocks: Clocks) -> None:
    renewed = _now(clocks) - 20 * SECOND
    clocks.go_on(300)
    clocks.time.restore_last_clock_jump(renewed, None)
    assert clocks.time.is_settled


@pytest.mark.parametrize("gap", [35, -300])
def test_repeated_takeovers_neither_prolong_a_suspension_nor_log_it_again(
    clocks: Clocks, gap: int
) -> None:
    renewed = _now(clocks) - gap * SECOND
    with capture_logs() as logs:
        for _ in range(120):
            clocks.time.restore_last_clock_jump(renewed, None)
            assert not clocks.time.is_settled
            clocks.go_on(10)
    assert clocks.time.is_settled
    assert len(logs) == 1


def test_long_running_process_ignores_a_recorded_clock_jump(clocks: Clocks) -> None:
    clocks.ask()
    clocks.go_on(SETTLING.total_seconds())
    clocks.time.restore_last_clock_jump(clocks.server - timedelta(hours=1), clocks.server)
    assert clocks.time.is_settled


def test_observed_jump_is_not_replaced_by_an_older_recorded_one(clocks: Clocks) -> None:
    clocks.ask()
    clocks.server += timedelta(minutes=5)
    now = _now(clocks)
    clocks.time.restore_last_clock_jump(now, now - timedelta(hours=1))
    assert not clocks.time.is_settled
