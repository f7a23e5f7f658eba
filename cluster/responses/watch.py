"""Read the event stream of a watch, and detect when it has stalled.

Silence proves nothing: a quiet resource may send no event, and bookmarks are optional. But the API
server always ends a watch at its timeout. If that end does not arrive, events would not either.
"""

import asyncio
from collections.abc import AsyncGenerator
from typing import Final, NamedTuple

import aiohttp
from aiohttp.http_exceptions import LineTooLong
from msgspec import Raw

from cluster.backoff import JITTER
from cluster.failures import ServerFailure, WatchStalled
from cluster.responses.decoding import RequestAttributes, decode, failure_from_status
from rules.model.api import ApiType
from rules.model.decode import Encoded

WATCH_SECONDS: Final = 100
"""The server-side timeout of a watch. Up to 20% jitter keeps watches from ending together."""
_WATCH_TIMEOUT_SECONDS: Final = WATCH_SECONDS * (1 + JITTER) + 30.0
"""A watch that is still open after this time has stalled, or lags by at least 30 seconds."""
_MAX_EVENT_BYTES: Final = 32 * 2**20
"""An API server accepts objects of up to 3 MiB, and JSON has six bytes for a character like ``<``.
A longer event ends the watch, and the list that follows reads its object."""


class WatchEvent(NamedTuple):
    """A watch event: ``ADDED``, ``MODIFIED``, ``DELETED`` or ``BOOKMARK``, with its object."""

    type: str
    object: Encoded


class _RawWatchEvent(ApiType):
    """The wire format of a watch event, ``metav1.WatchEvent``."""

    type: str
    object: Raw


async def read_events(
    content: aiohttp.StreamReader, call: RequestAttributes, overdue_seconds: float | None = None
) -> AsyncGenerator[WatchEvent]:
    """Yield the events of a watch until it ends or stalls.

    An ERROR event is raised as a ClusterFailure. Raises WatchStalled if the end is overdue.
    A watch with another timeout than :data:`WATCH_SECONDS` passes ``overdue_seconds``.
    """
    seconds = overdue_seconds or _WATCH_TIMEOUT_SECONDS
    deadline = asyncio.get_running_loop().time() + seconds
    while True:
        try:
            async with asyncio.timeout_at(deadline) as limit:
                line = await content.readline(max_line_length=_MAX_EVENT_BYTES)
        except LineTooLong:
            raise ServerFailure(f"{call}: an event exceeds {_MAX_EVENT_BYTES} bytes") from None
        except TimeoutError:
            if not limit.expired():
                raise  # ETIMEDOUT: the kernel found the connection dead.
            message = f"{call}: still open after {seconds:.0f} s, past its timeout"
            raise WatchStalled(message) from None
        if not line:
            return
        event = decode(_RawWatchEvent, line)
        if event.type == "ERROR":
            status = decode(dict, event.object)
            raise failure_from_status(status.get("code", 0), status, None, call)
        yield WatchEvent(event.type, event.object)
