"""Format times relative to now."""

from datetime import datetime

from rules.text.times import format_duration


def format_ago(instant: datetime, now: datetime) -> str:
    """Format a past time, as in "5m ago"."""
    return f"{format_duration(now - instant)} ago"


def format_due_time(instant: datetime, now: datetime) -> str:
    """Format a due time, as in "in 5m", or "5m ago" once it has passed."""
    return f"in {format_duration(instant - now)}" if instant > now else format_ago(instant, now)
