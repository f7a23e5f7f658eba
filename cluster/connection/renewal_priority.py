"""Puts the renewal of a Lease ahead of a process's other requests and work."""

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from math import inf
from time import monotonic
from typing import Final

USES_RESERVED_CONNECTION: Final = ContextVar("uses_reserved_connection", default=False)
"""Whether the current task's requests bypass the shared pool, whose connections may all be busy."""
_LATE_SECONDS: Final = 0.5
_SPACING_SECONDS: Final = 0.05
"""The time that a late renewal has to itself before the next worker starts an item."""


@contextmanager
def reserved_connection() -> Iterator[None]:
    token = USES_RESERVED_CONNECTION.set(True)
    try:
        yield
    finally:
        USES_RESERVED_CONNECTION.reset(token)


class RenewalPriority:
    """Makes workers start their items one at a time while a renewal is late.

    A request takes several iterations of the event loop. In each of them, every worker could
    otherwise spend CPU time on another item. They do not stop altogether, because the renewal may
    only be waiting for a slow API server.
    """

    def __init__(self) -> None:
        self._due = inf
        self._line = asyncio.Lock()

    @contextmanager
    def attempt(self, delay: float) -> Iterator[None]:
        """Enclose a wait of ``delay`` seconds and the renewal that follows it."""
        self._due = monotonic() + delay
        try:
            yield
        finally:
            self._due = inf

    async def give_way(self) -> None:
        """Wait in line while an attempt is late."""
        if self._is_late():
            async with self._line:
                if self._is_late():
                    await asyncio.sleep(_SPACING_SECONDS)

    def _is_late(self) -> bool:
        return monotonic() > self._due + _LATE_SECONDS
