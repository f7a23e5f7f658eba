"""Read the timestamps of a Lease."""

from datetime import UTC, datetime

from cluster.client import Document
from rules.text.times import ZERO


def parse_lease_time(text: str | None) -> datetime | None:
    """Parse a timestamp from the Lease, or return None if it is missing or invalid."""
    try:
        return datetime.fromisoformat(text or "").astimezone(UTC)
    except ValueError, OverflowError:
        return None


def renew_time(lease: Document) -> datetime:
    return parse_lease_time((lease.get("spec") or {}).get("renewTime")) or ZERO
