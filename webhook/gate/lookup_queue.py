"""Limit how many gate calls query the API server at once, and how long the others wait.

A gate call that times out is admitted, and a first call has no EvictionHold that would stop it. A
denied call is retried. So under overload, the gate denies calls at once and without any lookup.
That also frees their connections for the calls that still wait inside the API server.
"""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import ExitStack, asynccontextmanager, suppress
from math import inf
from time import monotonic
from typing import Final

MAX_ACTIVE: Final = 16
"""Each needs a connection to the API server, and a TLS handshake costs more than a lookup."""
OVERLOAD_SECONDS: Final = 2.5
"""For this long after a call was shed, no call queues. kubectl retries after twice that time."""
_MIN_LOOKUP_SECONDS: Final = 2.5


def lookup_seconds(timeout: float) -> float:
    """Return the part of the caller's timeout that a gate call may spend on lookups.

    The rest covers what the gate cannot measure: the wait for a connection, the TLS handshake and
    the API server's delay in reading the answer. Each can take seconds on a busy node.
    """
    return max(timeout / 4, _MIN_LOOKUP_SECONDS)


class LookupQueue:
    """Calls queue for a place. Once one has queued in vain, the next ones need a free place."""

    def __init__(self, shed: Callable[[], Exception]) -> None:
        """``shed`` counts a call that gets no place, and returns the error to raise."""
        self._shed = shed
        self._places = asyncio.Semaphore(MAX_ACTIVE)
        self._last_shed = -inf

    @asynccontextmanager
    async def place(self, seconds: float) -> AsyncIterator[Callable[[], None]]:
        """Hold a place for a call that has ``seconds`` left. It may queue for half of them.

        Yields a function that frees the place early.
        """
        if not await self._acquire(seconds / 2):
            self._last_shed = monotonic()
            raise self._shed()
        with ExitStack() as held:
            held.callback(self._places.release)
            yield held.close

    async def _acquire(self, seconds: float) -> bool:
        if not self._places.locked():
            return await self._places.acquire()
        if monotonic() - self._last_shed < OVERLOAD_SECONDS:
            return False
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                return await self._places.acquire()
        return False
