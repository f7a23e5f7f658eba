"""The longest time for which all of a policy's maintenance windows are closed."""

from collections.abc import Iterator, Sequence
from datetime import UTC, date, datetime, time, timedelta
from typing import Final
from zoneinfo import ZoneInfo

from rules._durations import policy_duration
from rules.policies import WEEKDAYS, MaintenanceWindow

_WEEK: Final = timedelta(weeks=1)
_MONDAY: Final = date(2026, 1, 5)
"""Windows repeat weekly, so any week without a change of daylight saving time will do."""


def longest_gap(windows: Sequence[MaintenanceWindow]) -> timedelta:
    """Return the longest gap between valid ``windows``, or zero if there are none."""
    periods = sorted(period for window in windows for period in _open_periods(window))
    # Start with whatever is still open from the previous week.
    open_until = max((end for _, end in periods), default=_WEEK) - _WEEK
    gap = timedelta()
    for start, end in periods:
        gap = max(gap, start - open_until)
        open_until = max(open_until, end)
    return gap


def _open_periods(window: MaintenanceWindow) -> Iterator[tuple[timedelta, timedelta]]:
    """Yield the start and end of each occurrence, counted from Monday 00:00 UTC."""
    zone = ZoneInfo(window.time_zone or "UTC")
    for name in window.days or WEEKDAYS:
        day = _MONDAY + timedelta(days=WEEKDAYS.index(name))
        opening = datetime.combine(day, time.fromisoformat(window.start), zone)
        start = (opening - datetime.combine(_MONDAY, time(), UTC)) % _WEEK
        yield start, start + policy_duration(window.duration)
