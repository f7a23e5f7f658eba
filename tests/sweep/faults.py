"""Makes requests fail on their way to the server, and records them all."""

import asyncio
from dataclasses import dataclass
from typing import NamedTuple

import aiohttp

from tests.fakes.hold_cluster import BEGIN
from tests.sweep.messages import Request, StatusError, forbidden
from tests.sweep.watches import Watch

TIMEOUT, LOST = "timeout", "lost"
ERRORS = ("401", "403", "429", "500", TIMEOUT, LOST)
ALL, NONE = "all", "none"
FAULT_SECONDS = 3
LATENCY_SECONDS = 0.01
_SERVER_TIMEOUT_SECONDS = 60
"""The default of the API server's ``--request-timeout``."""


class Fault(NamedTuple):
    user: str
    """The process whose requests fail, or ``ALL``."""
    kind: str
    """The kind of request that fails, ``ALL`` or ``NONE``."""
    error: str
    start: float
    """Seconds after the start of the scene."""
    breaks_watches: bool
    """Whether the process's watches are cut at the start, and new ones get the error too."""

    def covers(self, user, time):
        return self.user in (user, ALL) and self.start <= time < self.start + FAULT_SECONDS

    def hits(self, request, time):
        if not self.covers(request.user, time):
            return False
        return self.kind in (request.kind, ALL) or (self.breaks_watches and request.verb == "watch")


@dataclass(slots=True)
class Exchange:
    time: float
    request: Request
    result: str = "no response"
    has_arrived: bool = False
    """A scene can end while a request is on its way. No fault can hit that request."""
    is_failed: bool = False
    """Whether the fault's error has hit it."""


class Network:
    def __init__(self, server, fault):
        self.server, self.exchanges = server, []
        self.read_delay = 0
        """How many seconds each list and watch waits in the server's queue."""
        self._fault = fault
        self._loop = asyncio.get_running_loop()
        if fault and fault.breaks_watches:
            self._loop.call_at(BEGIN + fault.start, self._break_watches)

    @property
    def elapsed(self):
        return self._loop.time() - BEGIN

    async def send(self, request, *, can_fail=True):
        exchange, fault = Exchange(round(self.elapsed, 3), request), self._fault
        self.exchanges.append(exchange)
        delay = self.read_delay if request.verb in ("list", "watch") else 0
        await asyncio.sleep(LATENCY_SECONDS + delay)
        exchange.has_arrived = True
        if can_fail and fault and fault.hits(request, exchange.time):
            exchange.is_failed = True
            reply = await self._fail(request, fault.error)
        else:
            reply = await self.server.serve(request)
        exchange.result = f"{reply.code} {reply.body['message'] if reply.code >= 400 else ''}"
        return reply

    async def _fail(self, request, error):
        if error == TIMEOUT:
            await asyncio.sleep(_SERVER_TIMEOUT_SECONDS)
            return StatusError(504, "Timeout: request did not complete in time").reply
        if error == LOST:
            reply = await self.server.serve(request)
            if isinstance(reply.body, Watch):
                reply.body.disconnect()
            raise aiohttp.ServerDisconnectedError
        return _refusal(request, int(error)).reply

    def _break_watches(self):
        for watch in list(self.server.storage.watches):
            if self._fault.user in (watch.request.user, ALL):
                watch.disconnect()


def _refusal(request, code):
    if code == 401:
        return StatusError(code, "Unauthorized")
    if code == 403:
        return forbidden(request)
    if code == 429:
        return StatusError(code, "Too many requests, please try again later.", retryAfterSeconds=1)
    return StatusError(code, "etcdserver: leader changed")
