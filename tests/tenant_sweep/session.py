"""Stands in for aiohttp's session. A body is a real stream, which limits the length of a line."""

import asyncio
from email.utils import format_datetime
from http import HTTPStatus

import aiohttp
import msgspec
from multidict import CIMultiDict

from tests.fakes.hold_cluster import instant
from tests.sweep.faults import LATENCY_SECONDS
from tests.sweep.messages import parse_request
from tests.sweep.session import ADDRESS
from tests.tenant_sweep.server import Watch
from tests.tenant_sweep.storage import encode


class Session:
    """A request's User-Agent is also its user."""

    def __init__(self, server, connector=None, read_bufsize=2**16, **_):
        self._server, self.connector, self._buffer_bytes = server, connector, read_bufsize

    async def request(self, method, url, *, headers, params=None, data=None, **_):
        headers, body = dict(headers), msgspec.json.decode(data) if data else None
        user, target = headers["User-Agent"], url.removeprefix(ADDRESS)
        request = parse_request(user, method, target, body, query=params, headers=headers)
        await asyncio.sleep(LATENCY_SECONDS)
        response = _Response(await self._server.serve(request), self._buffer_bytes)
        if request.subresource == "eviction":
            response.headers.extend(("Warning", f'299 - "{e}"') for e in self._server.warnings)
        return response

    async def close(self):
        if self.connector:
            await self.connector.close()


class _Protocol:
    """A connection without flow control."""

    connected = True
    _reading_paused = False

    def pause_reading(self):
        pass

    def resume_reading(self, **_):
        pass


class _Response:
    content_type = "application/json"

    def __init__(self, reply, buffer_bytes):
        loop = asyncio.get_running_loop()
        self.status, self.ok = reply.code, reply.code < 400
        self.reason = HTTPStatus(reply.code).phrase
        date = format_datetime(instant(int(loop.time())), usegmt=True)
        self.headers = CIMultiDict({"Date": date, "Content-Type": self.content_type})
        self.content = aiohttp.StreamReader(_Protocol(), buffer_bytes, loop=loop)
        self._body = reply.body
        if isinstance(reply.body, Watch):
            reply.body.open(self.content)
        else:
            self.content.feed_data(encode(reply.body))
            self.content.feed_eof()

    async def read(self):
        return await self.content.read()

    def close(self):
        if isinstance(self._body, Watch):
            self._body.close()

    release = close

    async def __aenter__(self):
        return self

    async def __aexit__(self, *_):
        self.close()
