"""Calendar arithmetic for maintenance windows."""

from collections.abc import Iterable, Iterator
from datetime import UTC, datetime, time, timedelta
from zoneinfo import ZoneInfo

from rules._durations import policy_duration
from rules.policies import WEEKDAYS, MaintenanceWindow
from rules.times import add_duration


def next_open_time(windows: Iterable[MaintenanceWindow], now: datetime) -> datetime:
    """Return when a maintenance window next opens, or ``now`` if one is open or there are none."""
    return max(now, min((next(_opening_times(window, now)) for window in windows), default=now))


def next_close_time(window: MaintenanceWindow, now: datetime) -> datetime:
    return add_duration(next(_opening_times(window, now)), policy_duration(window.duration))


def _opening_times(window: MaintenanceWindow, now: datetime) -> Iterator[datetime]:
    """Yield a recurring window's opening times in order, from the current or next occurrence.

    A local time that daylight saving skips moves forward by the length of the gap. One that
    occurs twice means its first occurrence. The duration is elapsed time.
    """
    zone = ZoneInfo(window.time_zone or "UTC")
    start = time.fromisoformat(window.start)
    cutoff = now - policy_duration(window.duration)
    day = cutoff.astimezone(zone).date() - timedelta(days=1)
    while True:
        if not window.days or WEEKDAYS[day.weekday()] in window.days:
            opening = datetime.combine(day, start, zone).astimezone(UTC)
            if opening > cutoff:
                yield opening
        day += timedelta(days=1)
