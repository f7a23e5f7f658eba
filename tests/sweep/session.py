"""Stands in for aiohttp's session, below Usher's client and the SDK's. It opens no socket."""

import asyncio
from email.utils import format_datetime
from functools import cache
from http import HTTPStatus

import msgspec
from multidict import CIMultiDict

from cluster.connection.configuration import ConnectionSettings
from tests.fakes.hold_cluster import BEGIN, instant
from tests.sweep.messages import parse_request
from tests.sweep.watches import Watch

ADDRESS = "http://api.invalid"


class FixedConfiguration:
    """Stands in for the client's ``Configuration``, and reads no file."""

    proxy = None
    _SETTINGS = ConnectionSettings(ADDRESS, "", None, None, None)

    def __init__(self, _kubeconfig):
        pass

    async def load(self):
        return self._SETTINGS

    current_settings = load

    async def reload_credentials(self, _used):
        return False


class Session:
    """A request's User-Agent is also its user."""

    def __init__(self, network, connector=None, **_):
        self._network, self.connector = network, connector

    async def request(self, method, url, *, headers, params=None, data=None, **options):
        headers, body = dict(headers), msgspec.json.decode(data) if data else None
        user, target = headers["User-Agent"], url.removeprefix(ADDRESS)
        request = parse_request(user, method, target, body, query=params, headers=headers)
        async with asyncio.timeout(options["timeout"].total):
            reply = await self._network.send(request)
        return _Response(reply, _date_header(int(self._network.elapsed)))

    async def close(self):
        if self.connector:
            await self.connector.close()


@cache
def _date_header(elapsed):
    return format_datetime(instant(BEGIN + elapsed), usegmt=True)


class _Body:
    def __init__(self, document):
        self.text = msgspec.json.encode(document)
        self._lines = iter([self.text])

    async def readline(self, **_):
        return next(self._lines, b"")

    readany = readline


class _Response:
    content_type = "application/json"

    def __init__(self, reply, date):
        self.status, self.ok = reply.code, reply.code < 400
        self.headers = CIMultiDict({"Date": date, "Content-Type": self.content_type})
        if not self.ok and (seconds := reply.body["details"].get("retryAfterSeconds")):
            self.headers["Retry-After"] = str(seconds)
        self.content = reply.body if isinstance(reply.body, Watch) else _Body(reply.body)

    @property
    def reason(self):
        return HTTPStatus(self.status).phrase

    async def read(self):
        return self.content.text

    def close(self):
        if isinstance(self.content, Watch):
            self.content.disconnect()

    release = close

    async def __aenter__(self):
        return self

    async def __aexit__(self, *_):
        self.close()
