"""Tracks the API server's time independently of the local wall clock.

Each response's ``Date`` header gives the time, to a second, at some point during the request. The
monotonic clock advances that estimate, so a wrong or adjusted local clock cannot interrupt a
responder early.
"""

from datetime import UTC, datetime, timedelta
from email.utils import parsedate_to_datetime
from time import monotonic
from typing import Final, NamedTuple

import structlog

from cluster import clock
from rules.model.lifecycle.states import CLOCK_SKEW, HEARTBEAT_DEADLINE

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


class ServerTime:
    """Estimates the API server's time from Date headers and detects clock jumps."""

    def __init__(self) -> None:
        self._offset: _ClockOffset | None = None
        self._last_header: str | None = None
        self._last_date = 0.0
        self.last_correction: datetime | None = None
        """When this process last saw a jump, by the new time. The clocks of holds start again."""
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
        overlap = _ClockOffset(max(known.least, observed.least), min(known.most, observed.most))
        if overlap.least <= overlap.most:
            self._offset = overlap
            return timedelta()
        # Tolerate clock drift and small differences between a cluster's API servers.
        self._offset = observed
        ahead = observed.least - known.most
        jump = timedelta(seconds=ahead if ahead > 0 else observed.most - known.least)
        if abs(jump) < CLOCK_SKEW:
            return timedelta()
        self._steady_since = answered
        self.jumps += 1
        self.last_correction = self.now().replace(microsecond=0)
        return jump

    def now(self) -> datetime:
        """Return the API server's time, never ahead of it and less than two seconds behind.

        Falls back to the local clock until the first response.
        """
        if self._offset is None:
            return clock.now()
        return datetime.fromtimestamp(self._offset.least + monotonic(), UTC)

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
        return self.now() - timedelta(seconds=monotonic() - self._steady_since)

    def restore_last_clock_jump(self, told: datetime, steady_since: datetime | None) -> None:
        """Infer the last clock jump from the previous leader's Lease, last renewed at ``told``.

        A new process has seen no jumps. A large gap between ``told`` and its first response counts
        as one, although the previous leader may simply have stopped long ago. A later gap hides
        nothing, because this process has followed the clock itself.
        """
        now = self.now()
        if self.is_known and self._has_no_jump_since(max(self._first_response, self._steady_since)):
            return  # our own history is long enough
        was_suspended = not self._has_no_jump_since(self._steady_since)
        start = self._first_response if self.is_known else monotonic()
        followed = timedelta(seconds=monotonic() - start)
        if not -CLOCK_SKEW < now - told < followed + CLOCK_SKEW:
            since = start
            cause = "a gap in the Lease's renewals could hide a jump of the API server's clock"
        elif steady_since is not None:
            since = monotonic() - (now - steady_since).total_seconds()
            cause = "the previous leader could not rule out a jump of the API server's clock"
        else:
            return
        self._steady_since = max(self._steady_since, since)
        if not was_suspended and not self.is_settled:
            left = SETTLING.total_seconds() - (monotonic() - self._steady_since)
            _log.warning(
                f"{cause}; suspending timeouts, deadlines and cleanup", settling_seconds=round(left)
            )

    def _has_no_jump_since(self, since: float) -> bool:
        return monotonic() - since >= SETTLING.total_seconds()
