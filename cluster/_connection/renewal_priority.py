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


@contextmanager
def reserved_connection() -> Iterator[None]:
    token = USES_RESERVED_CONNECTION.set(True)
    try:
        yield
    finally:
        USES_RESERVED_CONNECTION.reset(token)


class RenewalPriority:
    """Stops workers from starting new items while a renewal is late.

    A request takes several iterations of the event loop. In each of them, every worker could
    otherwise spend CPU time on another item.
    """

    def __init__(self) -> None:
        self._due = inf
        self._attempt_ended = asyncio.Event()

    @contextmanager
    def attempt(self, delay: float) -> Iterator[None]:
        """Enclose a wait of ``delay`` seconds and the renewal that follows it."""
        self._due = monotonic() + delay
        self._attempt_ended.clear()
        try:
            yield
        finally:
            self._due = inf
            self._attempt_ended.set()

    async def give_way(self) -> None:
        """Wait until a late attempt has ended, with or without success."""
        if monotonic() > self._due + _LATE_SECONDS:
            await self._attempt_ended.wait()
