"""Read the timestamps of a Lease."""

from datetime import UTC, datetime, timedelta
from typing import Final

from cluster.client import Document
from rules._text.times import ZERO

CLOCK_ERROR_ANNOTATION: Final = "usher.dev/clock-error-seconds"
"""The size of the jump of the API server's clock that the leader ignores."""


def parse_lease_time(text: str | None) -> datetime | None:
    """Parse a timestamp from the Lease, or return None if it is missing or invalid."""
    try:
        return datetime.fromisoformat(text or "").astimezone(UTC)
    except (ValueError, OverflowError):
        return None


def renew_time(lease: Document) -> datetime:
    return parse_lease_time((lease.get("spec") or {}).get("renewTime")) or ZERO


def clock_error(lease: Document) -> timedelta:
    annotations = lease["metadata"].get("annotations") or {}
    try:
        return timedelta(seconds=int(annotations.get(CLOCK_ERROR_ANNOTATION, 0)))
    except (ValueError, OverflowError):
        return timedelta()
