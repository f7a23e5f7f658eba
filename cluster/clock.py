"""The local wall clock. Rules and planners take the time as an argument instead."""

from datetime import UTC, datetime


def now() -> datetime:
    """Return the local clock's time in UTC. Use ``time.monotonic`` to measure durations."""
    return datetime.now(UTC)  # noqa: TID251 - the only place that reads the wall clock
