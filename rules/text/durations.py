"""The duration syntax of flags, policies and chart values: Go's, plus days and bare seconds."""

import re
from datetime import timedelta
from functools import lru_cache
from typing import Final

from rules.text.times import duration_seconds

DURATION_EXAMPLES: Final = "90 (seconds), 90s, 15m, 1h30m or 7d"

# Helm renders large numbers with an exponent, such as 2.592e+06.
_is_number = re.compile(r"(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?", re.ASCII).fullmatch


def to_timedelta(text: str) -> timedelta | None:
    """Parse a duration. Return None if it is invalid, negative or too large."""
    seconds = float(text) if _is_number(text) else duration_seconds(text, days=True)
    if seconds is None or seconds >= timedelta.max.total_seconds():
        return None
    return timedelta(seconds=seconds)


def has_no_unit(text: str) -> bool:
    """Whether ``text`` is a bare number, which counts seconds."""
    return _is_number(text) is not None


@lru_cache(maxsize=256)
def policy_duration(text: str) -> timedelta:
    """Parse a policy's duration to whole seconds. An unset or invalid one is zero."""
    span = to_timedelta(text)
    return timedelta(seconds=round(span.total_seconds()) if span else 0)
