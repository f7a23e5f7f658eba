"""Calendar arithmetic for maintenance windows."""

from collections.abc import Iterable
from datetime import UTC, datetime, time, timedelta
from zoneinfo import ZoneInfo

from rules._durations import policy_duration
from rules.policies import WEEKDAYS, MaintenanceWindow
from rules.times import add_duration


def next_open_time(windows: Iterable[MaintenanceWindow], now: datetime) -> datetime:
    """Return when a maintenance window next opens, or ``now`` if one is open or there are none."""
    return max(now, min((_opening_time(window, now) for window in windows), default=now))


def next_close_time(window: MaintenanceWindow, now: datetime) -> datetime:
    return add_duration(_opening_time(window, now), policy_duration(window.duration))


def _opening_time(window: MaintenanceWindow, now: datetime) -> datetime:
    """Return when the current or next occurrence of a recurring window opens.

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
                return opening
        day += timedelta(days=1)
