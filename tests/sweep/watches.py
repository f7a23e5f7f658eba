"""The body of a watch's response."""

import asyncio
from collections import deque

import aiohttp
import msgspec

from tests.sweep.selection import selects

_DELAY_SECONDS = 0.004
"""An event arrives after the response to its write."""


class Watch:
    """Has the used part of ``aiohttp.StreamReader``."""

    def __init__(self, storage, request, seconds):
        self.request, self._storage = request, storage
        self._start = int(request.query.get("resourceVersion") or 0)
        self._version, self._selected, self._lines = 0, set(), deque()
        self._is_over = self._is_broken = False
        self._news = asyncio.Event()
        self._loop = asyncio.get_running_loop()
        self._timer = self._loop.call_later(seconds, self._end)
        storage.watches.append(self)

    async def readline(self, **_):
        while not self._is_broken:
            if not self._is_over:
                self._collect()
            if self._lines:
                return self._lines.popleft()
            if self._is_over:
                return b""
            self._news.clear()
            await self._news.wait()
        raise aiohttp.ClientPayloadError("Response payload is not completed")

    def wake(self):
        self._loop.call_later(_DELAY_SECONDS, self._news.set)

    def disconnect(self):
        if not self._is_broken:
            self._is_broken = True
            self._storage.watches.remove(self)
            self._timer.cancel()
            self._news.set()

    def _end(self):
        self._collect()
        if "allowWatchBookmarks" in self.request.query:
            self._send("BOOKMARK", {"metadata": {"resourceVersion": str(self._storage.version)}})
        self._is_over = True
        self._news.set()

    def _collect(self):
        """An object that enters or leaves the selection is added or deleted."""
        for event in self._storage.events_after(self.request.resource, self._version):
            self._version = event.version
            document = msgspec.json.decode(event.object)
            uid = document["metadata"]["uid"]
            if event.type != "DELETED" and selects(self.request, document):
                change = "MODIFIED" if uid in self._selected else "ADDED"
                self._selected.add(uid)
            elif uid in self._selected:
                change = "DELETED"
                self._selected.remove(uid)
            else:
                continue
            if event.version > self._start:
                self._send(change, event.object)

    def _send(self, change, document):
        self._lines.append(msgspec.json.encode({"type": change, "object": document}) + b"\n")
