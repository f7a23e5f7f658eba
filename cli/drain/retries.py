"""Decide when a drain stops repeating a failed API call.

A starting API server answers 401, 403 or 404 for a moment, and its admission plugins reject writes
until their caches are filled. So no single failure is final.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from math import inf
from typing import Final, NamedTuple

from cluster.backoff import TRANSIENT, retry
from cluster.failures import (
    ClusterFailure,
    CredentialsUnavailable,
    NotFound,
    Rejected,
    Unauthenticated,
)
from cluster.responses.denials import ADMISSION_NOT_READY
from cluster.responses.missing_permissions import is_refusal_final, is_refusal_new
from cluster.responses.verdict import is_denial

INVALID_CREDENTIALS: Final = (Unauthenticated, CredentialsUnavailable)
_RETRY_SECONDS: Final = 1.0
_MAX_RETRY_SECONDS: Final = 5.0
"""The retry interval of kubectl drain."""
_STARTUP_SECONDS: Final = 5.0
"""How long a rejection may come from an API server that is starting."""
_CREDENTIALS_SECONDS: Final = 30.0
_REFUSAL_SECONDS: Final = 60.0
"""How long a drain waits for a permission or a resource to come back."""


class _Streak(NamedTuple):
    """Consecutive failures of one kind."""

    failure: ClusterFailure
    first_time: float
    last_time: float

    @property
    def seconds(self) -> float:
        return self.last_time - self.first_time


class FailureTracker:
    """Remembers since when each of several calls has been failing."""

    def __init__(self) -> None:
        self._streaks: dict[str, _Streak] = {}

    def record(self, call: str, failure: ClusterFailure | None) -> None:
        """Record the result of a call. None is a success."""
        if failure is None:
            self._streaks.pop(call, None)
            return
        streak, now = self._streaks.get(call), _now()
        if streak is None or _patience(streak.failure) != _patience(failure):
            self._streaks[call] = _Streak(failure, now, now)
        elif failure is not streak.failure:  # an informer shows one failure until it tries again
            self._streaks[call] = _Streak(failure, streak.first_time, now)

    def is_final(self, call: str) -> bool:
        """Whether the call has failed for so long that the drain should give up on it."""
        if (streak := self._streaks.get(call)) is None:
            return False
        if is_refusal_final(streak.failure):
            return streak.seconds >= _STARTUP_SECONDS
        return streak.seconds >= _patience(streak.failure)

    def is_due(self, call: str) -> bool:
        """Whether to make the call now. The delay after a failure doubles, up to a limit."""
        if (streak := self._streaks.get(call)) is None:
            return True
        delay = min(max(streak.seconds, _RETRY_SECONDS), _MAX_RETRY_SECONDS)
        return _now() - streak.last_time >= delay

    def failures(self) -> dict[str, ClusterFailure]:
        return {call: streak.failure for call, streak in self._streaks.items()}


async def retry_during_startup[T](call: Callable[[], Awaitable[T]]) -> T:
    """Repeat a call for as long as a starting API server could explain its refusal."""
    start = _now()
    return await retry(
        call,
        on=ClusterFailure,
        when=lambda failure: _may_be_starting(failure, _now() - start),
        delay=lambda *_: _RETRY_SECONDS,
    )


def _may_be_starting(failure: ClusterFailure, seconds: float) -> bool:
    if isinstance(failure, NotFound) or ADMISSION_NOT_READY in failure.message:
        return seconds < _STARTUP_SECONDS
    # A refusal stays new if each attempt first succeeds for another object, such as another node.
    return is_refusal_new(failure) and seconds < _REFUSAL_SECONDS


@contextmanager
def ignoring_missing_object(name: str) -> Iterator[None]:
    """Ignore a 404 for the object ``name``, but not one for a resource that is not served yet."""
    try:
        yield
    except NotFound as failure:
        if f'"{name}" not found' not in failure.message:
            raise


def _patience(failure: ClusterFailure) -> float:
    """Return the seconds after which such failures are final. A drain outlasts any outage."""
    if isinstance(failure, INVALID_CREDENTIALS):
        return _CREDENTIALS_SECONDS
    if isinstance(failure, Rejected):
        return _STARTUP_SECONDS if is_denial(failure) else inf
    return inf if isinstance(failure, TRANSIENT) else _REFUSAL_SECONDS


def _now() -> float:
    return asyncio.get_running_loop().time()
