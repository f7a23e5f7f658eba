"""Tracks the API server's time independently of the local wall clock.

Each response's ``Date`` header gives the time, to a second, at some point during the request. The
monotonic clock advances that estimate, so a wrong or adjusted local clock cannot interrupt a
responder early.

Kubernetes validates an Eviction's timestamps by the API server's clock, right or wrong, so they use
:meth:`ServerTime.reported_now`. Usher's own waits use :meth:`ServerTime.now`, which ignores a jump.
"""

from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from email.utils import parsedate_to_datetime
from time import monotonic
from typing import Final, NamedTuple

import structlog

from cluster import clock
from rules._lifecycle.states import CLOCK_SKEW, HEARTBEAT_DEADLINE

SETTLING: Final = HEARTBEAT_DEADLINE
"""How long timeouts are suspended after the API server's clock jumps. Heartbeats from before the
jump cannot be compared with it, and a live responder sends another within this time.
"""
_RESOLUTION: Final = 1.0
"""The resolution of ``Date`` in seconds. Fractions are truncated (RFC 9110, 5.6.7)."""

_log = structlog.get_logger()


class _ClockOffset(NamedTuple):
    """Lower and upper bounds on the API server's Unix time minus the monotonic clock (seconds)."""

    least: float
    most: float

    def distance_to(self, other: "_ClockOffset") -> timedelta:
        """Return how far ``other`` is at least ahead, or negative if it is behind."""
        ahead, behind = other.least - self.most, self.least - other.most
        return timedelta(seconds=max(ahead, 0) - max(behind, 0))

    def agrees_with(self, other: "_ClockOffset") -> bool:
        """Tolerate clock drift and small differences between a cluster's API servers."""
        return abs(self.distance_to(other)) < CLOCK_SKEW

    def updated(self, observed: "_ClockOffset") -> "_ClockOffset":
        overlap = _ClockOffset(max(self.least, observed.least), min(self.most, observed.most))
        return overlap if overlap.least <= overlap.most else observed


class ServerTime:
    """Estimates the API server's time from Date headers and detects clock jumps."""

    def __init__(self, steady: Callable[[], float] = monotonic) -> None:
        """Track the API server's time with ``steady``, a monotonic clock in seconds."""
        self._monotonic = steady
        self._offset: _ClockOffset | None = None
        self._steady_offset: _ClockOffset | None = None
        self.last_correction: datetime | None = None
        """When :meth:`now` last jumped, or may have, in whole seconds of its new time."""
        self._last_header: str | None = None
        self._last_date = 0.0
        self.jumps = 0
        """The number of clock jumps observed."""
        self._first_response = 0.0
        """The monotonic time of the first response."""
        self._steady_since = float("-inf")
        """The monotonic time of the last known jump."""

    def record_date_header(self, date: str, asked: float, answered: float) -> timedelta:
        """Record a ``Date`` header, with the monotonic times of its request and response.

        Returns the size of the clock jump that it reveals. Returns zero if there is none or if
        ``date`` is invalid, since a proxy may strip the header.
        """
        if date != self._last_header:
            try:
                self._last_date = parsedate_to_datetime(date).timestamp()
            except ValueError:
                return timedelta()
            self._last_header = date
        observed = _ClockOffset(self._last_date - answered, self._last_date + _RESOLUTION - asked)
        if self._offset is None:
            self._first_response = answered
        known = self._offset or observed
        self._offset = known.updated(observed)
        self._update_steady_offset(observed)
        if known.agrees_with(observed):
            return timedelta()
        self._steady_since = answered
        self.jumps += 1
        return known.distance_to(observed)

    def _update_steady_offset(self, observed: _ClockOffset) -> None:
        """Follow a jump only to the local clock's time: the earlier responses were wrong then.

        A first response that is ahead of the local clock may follow a jump, which would end holds.
        """
        steady = self._steady_offset
        if steady is None:
            self._steady_offset = observed
            if self._local_offset().distance_to(observed) >= CLOCK_SKEW:
                self.last_correction = self.now().replace(microsecond=0)
        elif steady.agrees_with(observed):
            self._steady_offset = steady.updated(observed)
        elif self._local_offset().agrees_with(observed):
            self._steady_offset = observed
            self.last_correction = self.now().replace(microsecond=0)

    def restore_error(self, error: timedelta) -> None:
        """Use the local clock if it confirms the :attr:`error` that the leader has recorded.

        A new process has seen no jump, but must count waits in the same time as the others.
        """
        local = self._local_offset()
        ahead = local.distance_to(self._steady_offset or local)
        if abs(ahead) >= CLOCK_SKEW and ahead - CLOCK_SKEW < error < ahead + CLOCK_SKEW:
            self._steady_offset, self.last_correction = local, None

    def _local_offset(self) -> _ClockOffset:
        seconds = clock.now().timestamp() - self._monotonic()
        return _ClockOffset(seconds, seconds)

    def now(self) -> datetime:
        """Return the API server's time without its jumps: never ahead, and under 2 seconds behind.

        Falls back to the local clock until the first response.
        """
        return self._time_at(self._steady_offset)

    def reported_now(self) -> datetime:
        """Return the time of the API server that answered last, even if its clock has jumped."""
        return self._time_at(self._offset)

    def _time_at(self, offset: _ClockOffset | None) -> datetime:
        if offset is None:
            return clock.now()
        return datetime.fromtimestamp(offset.least + self._monotonic(), UTC)

    @property
    def error(self) -> timedelta:
        """How far :meth:`reported_now` is ahead of :meth:`now`. Zero unless a jump is ignored."""
        if self._steady_offset is None or self._offset is None:
            return timedelta()
        return self._steady_offset.distance_to(self._offset)

    @property
    def is_known(self) -> bool:
        """Whether a Date header has been received."""
        return self._offset is not None

    @property
    def is_settled(self) -> bool:
        """Whether the API server's time is known, with no recent jump, so timeouts may fire."""
        return self.is_known and self._has_no_jump_since(self._steady_since)

    @property
    def last_clock_jump(self) -> datetime | None:
        """When the API server's clock last jumped, by that clock, or None if no jump is known."""
        if self._steady_since == float("-inf"):
            return None
        return self.reported_now() - timedelta(seconds=self._monotonic() - self._steady_since)

    def restore_last_clock_jump(self, told: datetime, steady_since: datetime | None) -> None:
        """Infer the last clock jump from the previous leader's Lease, last renewed at ``told``.

        A new process has seen no jumps. A large gap since ``told`` counts as one, although the
        previous leader may simply have stopped long ago.
        """
        now = self.reported_now()
        if self.is_known and self._has_no_jump_since(max(self._first_response, self._steady_since)):
            return  # our own history is long enough
        before = self._steady_since
        if abs(now - told) >= CLOCK_SKEW:
            self._steady_since = self._monotonic()
            cause = "a gap in the Lease's renewals could hide a jump of the API server's clock"
        elif steady_since is not None:
            since = self._monotonic() - (now - steady_since).total_seconds()
            self._steady_since = max(self._steady_since, since)
            cause = "the previous leader could not rule out a jump of the API server's clock"
        else:
            return
        if self._steady_since > before and not self.is_settled:
            left = SETTLING.total_seconds() - (self._monotonic() - self._steady_since)
            _log.warning(
                f"{cause}; suspending timeouts, deadlines and cleanup", settling_seconds=round(left)
            )

    def _has_no_jump_since(self, since: float) -> bool:
        return self._monotonic() - since >= SETTLING.total_seconds()
