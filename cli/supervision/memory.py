"""Decide when a supervised process has too much memory, and when to look again. No I/O."""

from typing import Final

_THRESHOLD: Final = 0.9
"""Fraction of the memory limit at which to kill. The rest covers kernel memory and growth between
two checks."""
_FASTEST_GROWTH: Final = 160 * 1024**2
"""Bytes per second. Memory that grows faster may reach the limit between two checks."""
_MIN_CHECK_SECONDS: Final = 0.1
_MAX_CHECK_SECONDS: Final = 2.0


def is_out_of_memory(used: int, limit: float) -> bool:
    return used > limit * _THRESHOLD


def seconds_to_next_check(used: int, limit: float) -> float:
    """Return how long memory can go unchecked: the less room is left, the shorter."""
    seconds = (limit * _THRESHOLD - used) / _FASTEST_GROWTH
    return min(max(seconds, _MIN_CHECK_SECONDS), _MAX_CHECK_SECONDS)
