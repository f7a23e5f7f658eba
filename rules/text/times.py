"""Parse and format timestamps and durations as Go does (RFC 3339, whole seconds, UTC).

Source: probes of Go 1.26's ``time.Parse(time.RFC3339, …)``, through which ``metav1.Time`` reads.
Not ``datetime.fromisoformat``: ``T`` and ``Z`` are upper case, a zone is required, 24:00 and leap
seconds do not exist; a single-digit hour and a zone offset up to 24:60 do. Fractions are cut.
"""

import re
from datetime import UTC, datetime, timedelta
from typing import Final

from rules.text.memoize import memoized

_match_timestamp = re.compile(
    r"(\d{4})-(\d\d)-(\d\d)T(\d\d?):(\d\d):(\d\d)(?:[.,]\d+)?(?:Z|([+-])(\d\d):(\d\d))", re.ASCII
).fullmatch
TIME_HELP: Final = "must be an RFC 3339 time such as '2026-07-01T12:00:00Z'"
_MAX_ZONE_HOURS: Final = 24
_MAX_ZONE_MINUTES: Final = 60

ZERO: Final = datetime.min.replace(tzinfo=UTC)
"""Go's zero time, which ``metav1.Time`` treats as unset."""
# Go's years run from 0 to 9999 and may leave that range when converted to UTC; Python's start at 1.
# Clamping keeps the order of instants, which is all that the rules need. The lower clamp stays
# above Go's zero time, because only that one means "unset".
_EARLIEST: Final = ZERO + timedelta(seconds=1)
_LATEST: Final = datetime.max.replace(tzinfo=UTC, microsecond=0)
# Replaces year 0 while the rest of a date is validated. Both are leap years.
_LEAP_YEAR: Final = 2000


def parse_time(text: str) -> datetime:
    """Parse an RFC 3339 timestamp with a time zone into UTC. Raises ValueError."""
    return cached_time(text)


def parse_served_time(text: str) -> datetime:
    """Also accept the two years that Go writes after a conversion to UTC, but cannot parse."""
    if text.startswith("10000-"):
        return _LATEST
    return _EARLIEST if text.startswith("-0001-") else cached_time(text)


@memoized
def cached_time(text: str) -> datetime:
    """:func:`parse_time` for the decoder, which saves a call for each timestamp."""
    found = _match_timestamp(text)
    if found is None:
        raise ValueError(TIME_HELP)
    year, month, day, hour, minute, second = map(int, found.group(1, 2, 3, 4, 5, 6))
    instant = datetime(year or _LEAP_YEAR, month, day, hour, minute, second, tzinfo=UTC)
    offset = _zone_offset(*found.group(7, 8, 9)) if found.group(7) else None
    if year == 0:
        return _EARLIEST
    try:
        return instant - offset if offset else instant
    except OverflowError:
        return _EARLIEST if year == 1 else _LATEST


def _zone_offset(sign: str, hours: str, minutes: str) -> timedelta:
    if int(hours) > _MAX_ZONE_HOURS or int(minutes) > _MAX_ZONE_MINUTES:
        raise ValueError(f"must have a zone offset of at most {_MAX_ZONE_HOURS} hours")
    offset = timedelta(hours=int(hours), minutes=int(minutes))
    return -offset if sign == "-" else offset


def add_duration(instant: datetime, duration: timedelta) -> datetime:
    """Add ``duration`` to a client's timestamp without overflowing past the year 9999."""
    return instant + min(duration, _LATEST - instant)


def format_time(instant: datetime) -> str:
    """Format a timestamp as the API does: UTC, whole seconds."""
    # Not strftime, which writes early years with fewer than four digits.
    return f"{instant.astimezone(UTC).isoformat('T', 'seconds').removesuffix('+00:00')}Z"


_MAX_DURATION_LENGTH: Final = 64
"""The longest duration string, in characters."""
_UNITS: Final = {
    "ns": 1e-9,
    "us": 1e-6,
    "\N{MICRO SIGN}s": 1e-6,
    "\N{GREEK SMALL LETTER MU}s": 1e-6,
    "ms": 1e-3,
    "s": 1,
    "m": 60,
    "h": 3600,
    "d": 86400,
}
_DURATION_PART: Final = rf"(\d+(?:\.\d*)?|\.\d+)({'|'.join(_UNITS)})"
_is_duration = re.compile(rf"\+?(?:{_DURATION_PART})+", re.ASCII).fullmatch
_duration_parts = re.compile(_DURATION_PART, re.ASCII).findall


def duration_seconds(text: str, *, days: bool = False) -> float | None:
    """Parse like Go's ``time.ParseDuration``. Return None if ``text`` is invalid or negative.

    ``days`` also allows the unit ``d``, which Go lacks.
    """
    if len(text) > _MAX_DURATION_LENGTH or not _is_duration(text) or ("d" in text and not days):
        return None
    return sum(float(number) * _UNITS[unit] for number, unit in _duration_parts(text))


_SPANS: Final = (
    ("d", timedelta(days=1)),
    ("h", timedelta(hours=1)),
    ("m", timedelta(minutes=1)),
    ("s", timedelta(seconds=1)),
)


def format_duration(span: timedelta) -> str:
    """Format a duration in its two largest units, such as ``3m20s``. Negative counts as zero."""
    left = max(span, timedelta())
    parts: list[str] = []
    for unit, size in _SPANS:
        count, left = divmod(left, size)
        if count or parts:
            parts.append(f"{count}{unit}" if count else "")
    return "".join(parts[:2]) or "0s"
