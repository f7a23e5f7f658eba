"""Retries a call, with exponential backoff and jitter."""

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from inspect import isawaitable
from math import inf
from random import uniform  # noqa: TID251 - no verdict depends on it
from typing import Final

from cluster.failures import ServerFailure, TooManyRequests, Unreachable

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


def backoff_delays(
    first: float = _INITIAL_DELAY_SECONDS, longest: float = _MAX_DELAY_SECONDS
) -> Iterator[float]:
    """Yield retry delays in seconds forever, doubling from ``first`` up to ``longest``."""
    seconds = first
    while True:
        yield seconds
        seconds = min(seconds * 2, longest)


def retry_delay(failure: Exception, wait: float) -> float:
    """Return the seconds until a retry: Retry-After plus a random 50% to 100% of ``wait``."""
    return retry_after(failure) + uniform(wait / 2, wait)  # noqa: S311 - not used for security


def retry_after(failure: Exception) -> float:
    """Return the failure's Retry-After in seconds, or 0 if it has none."""
    return (failure.retry_after or 0) if isinstance(failure, TooManyRequests | ServerFailure) else 0


async def retry[T, E: Exception](
    call: Callable[[], Awaitable[T]],
    *,
    on: type[E] | tuple[type[E], ...],
    when: Callable[[E], bool] = lambda _: True,
    seconds_left: Callable[[], float] = lambda: inf,
    backoff: Iterator[float] | None = None,
    delay: Callable[[E, float], float] | None = None,
    report: Callable[[E], object] = lambda _: None,
) -> T:
    """Repeat ``call`` while it raises one of the types ``on``, and return its result.

    A failure is raised if ``when`` rejects it, or if its delay would use up ``seconds_left``.
    Otherwise ``report``, which may be async, gets it before the delay. ``delay`` computes that from
    the failure and the next value of ``backoff``. They default to :func:`retry_delay` and
    :func:`backoff_delays`.
    """
    backoff, delay = backoff or backoff_delays(), delay or retry_delay
    while True:
        try:
            return await call()
        except on as failure:
            seconds = delay(failure, next(backoff))
            if not when(failure) or seconds >= seconds_left():
                raise
            if isawaitable(reported := report(failure)):
                await reported
        await asyncio.sleep(seconds)
