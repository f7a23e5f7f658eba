"""Read the event stream of a watch, and detect when it has stalled."""

import asyncio
from collections.abc import AsyncGenerator
from typing import Final, NamedTuple

import aiohttp
from msgspec import Raw

from cluster.backoff import JITTER
from cluster.failures import WatchStalled
from cluster.responses import RequestAttributes, decode, failure_from_status
from rules.api import ApiType
from rules.decode import Encoded

WATCH_SECONDS: Final = 300
"""The server-side timeout of a watch. Up to 20% jitter keeps watches from ending together."""
_WATCH_SILENCE_SECONDS: Final = 150.0
"""API servers usually send a bookmark every minute. A watch that goes silent for this long may have
lost its server behind a proxy that keeps the connection open."""
_WATCH_TIMEOUT_SECONDS: Final = WATCH_SECONDS * (1 + JITTER) + 60.0
"""The client-side timeout. It is longer, so that the server normally ends the watch."""


class WatchEvent(NamedTuple):
    """A watch event: ``ADDED``, ``MODIFIED``, ``DELETED`` or ``BOOKMARK``, with its object."""

    type: str
    object: Encoded


class _RawWatchEvent(ApiType):
    """The wire format of a watch event, ``metav1.WatchEvent``."""

    type: str
    object: Raw


async def read_events(
    content: aiohttp.StreamReader, call: RequestAttributes
) -> AsyncGenerator[WatchEvent, None]:
    """Yield the events of a watch until it ends or stalls.

    An ERROR event is raised as a ClusterFailure. Raises WatchStalled if no event ever arrives.
    """
    loop = asyncio.get_running_loop()
    deadline = loop.time() + _WATCH_TIMEOUT_SECONDS
    has_received = False
    while True:
        silence = loop.time() + _WATCH_SILENCE_SECONDS if has_received else deadline
        try:
            async with asyncio.timeout_at(min(silence, deadline)) as limit:
                line = await content.readline()
        except TimeoutError:
            if not limit.expired():
                raise  # ETIMEDOUT: the kernel found the connection dead.
            if has_received:
                return
            message = f"{call}: silent for {_WATCH_TIMEOUT_SECONDS:.0f} s"
            raise WatchStalled(message) from None
        if not line:
            return
        has_received = True
        event = decode(_RawWatchEvent, line)
        if event.type == "ERROR":
            status = decode(dict, event.object)
            raise failure_from_status(status.get("code", 0), status, None, call)
        yield WatchEvent(event.type, event.object)
