"""Retry delays with exponential backoff and jitter."""

from collections.abc import Iterator
from random import uniform  # noqa: TID251 - no verdict depends on it
from typing import Final

from cluster.failures import ClusterFailure, ServerFailure, TooManyRequests, Unreachable

JITTER: Final = 0.2
"""The largest fraction added to a delay to spread out retries. client-go uses 0.1 to 1.2."""

TRANSIENT: Final = (TooManyRequests, ServerFailure, Unreachable)
"""Errors worth retrying. A restarting API server resets its connections, and a busy one answers 429
under API Priority and Fairness.
"""
_INITIAL_DELAY_SECONDS: Final = 0.1
"""The first retry delay. A Priority and Fairness seat usually frees up within this time."""
_MAX_DELAY_SECONDS: Final = 2.0
"""The longest retry delay, not counting Retry-After."""


def jittered(seconds: float) -> float:
    """Return ``seconds`` plus up to 20% at random."""
    return seconds * uniform(1.0, 1.0 + JITTER)  # noqa: S311 - not used for security


def backoff_delays() -> Iterator[float]:
    """Yield retry delays in seconds forever, doubling up to a limit."""
    seconds = _INITIAL_DELAY_SECONDS
    while True:
        yield seconds
        seconds = min(seconds * 2, _MAX_DELAY_SECONDS)


def retry_delay(failure: ClusterFailure, wait: float) -> float:
    """Return the seconds until a retry: Retry-After plus a random 50% to 100% of ``wait``."""
    return retry_after(failure) + uniform(wait / 2, wait)  # noqa: S311 - not used for security


def retry_after(failure: ClusterFailure) -> float:
    """Return the failure's Retry-After in seconds, or 0 if it has none."""
    return (failure.retry_after or 0) if isinstance(failure, TooManyRequests | ServerFailure) else 0
