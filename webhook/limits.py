"""Limit the time and memory that incomplete requests can consume.

aiohttp limits the size of a header field and a connection's idle time. It limits neither the time
to send the headers nor the total buffered across clients. So :class:`Connection` counts all
received bytes, a middleware marks the end of the headers, and a response hook marks the end of the
request.

When a limit is reached, the oldest incomplete request is dropped. Slow clients therefore cannot
lock out a client that sends its request promptly.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from math import inf
from time import monotonic
from typing import Final, cast

import structlog
from aiohttp import HttpVersion10, HttpVersion11, hdrs, web

from webhook.settings import (
    HEADER_SECONDS,
    IDLE_SECONDS,
    MAX_AHEAD,
    MAX_BUFFERED,
    MAX_HEADERS,
    MAX_PARSED,
    WebhookSettings,
)

_log = structlog.get_logger()

UID: Final = web.RequestKey("UID", str)
"""Request key of the review's uid, for logging."""

type Handler = Callable[[web.Request], Awaitable[web.StreamResponse]]


SUBJECT: Final = web.RequestKey("SUBJECT", dict[str, str])
"""The log fields that name the object. A request has them once its review is decoded."""


class OverloadedError(web.HTTPInternalServerError):
    """The request was shed because too many are waiting."""


class ConnectionBuffers(dict["Connection", tuple[float, int]]):
    """Maps connections with a partly transferred HTTP message to (start time, bytes buffered)."""

    def __init__(self, most: float = inf, most_bytes: float = inf) -> None:
        super().__init__()
        self._max_connections = most
        self._max_bytes = most_bytes
        self._bytes = 0

    def add(self, connection: Connection, size: int = 0) -> None:
        """Count ``size`` more buffered bytes for ``connection``; the first call starts a timer."""
        since, buffered = self.get(connection) or (monotonic(), 0)
        self[connection] = since, buffered + size
        self._bytes += size

    def remove(self, connection: Connection) -> int:
        """Stop tracking ``connection`` and return its byte count."""
        _, buffered = self.pop(connection, (0, 0))
        self._bytes -= buffered
        return buffered

    def timed_out_connections(self, seconds: float) -> list[Connection]:
        """Return the connections whose transfer started more than ``seconds`` ago."""
        cutoff = monotonic() - seconds
        return [each for each, (since, _) in self.items() if since < cutoff]

    @property
    def exceeds_limits(self) -> bool:
        return len(self) > self._max_connections or self._bytes > self._max_bytes

    def shed_oldest(self) -> None:
        """Drop the oldest incomplete requests until the rest fit the count and byte limits."""
        while self.exceeds_limits:
            oldest = next(iter(self))  # insertion order
            self.remove(oldest)
            oldest.drop_request()


class ConnectionLimiter:
    """Limits the buffered bytes and waiting requests across all of a server's connections."""

    def __init__(
        self, settings: WebhookSettings, refused: Callable[..., None] = lambda _: None
    ) -> None:
        self._settings = settings
        self._on_error = refused  # counts the HTTP error that it is given
        self.paths: list[str] = []
        """The served paths. Requests must match one without percent-decoding."""
        self.open: dict[web.RequestHandler, Connection] = {}
        """Open connections, by their aiohttp protocol."""
        self.heads = ConnectionBuffers(most_bytes=MAX_HEADERS)
        """Connections with incomplete request headers."""
        self.bodies = ConnectionBuffers(settings.concurrency, MAX_BUFFERED)
        """Connections with an incomplete body, or that pipeline data before the response."""
        self.gate_bodies = ConnectionBuffers(most_bytes=MAX_PARSED)
        """Incomplete gate bodies, limited only by size: a 429 needs the review's uid, so dropping
        an unread body would fail open."""
        self.unread = ConnectionBuffers()
        """Connections whose client is not reading its responses."""
        self.awaiting_api = 0
        """Number of requests waiting for the API server."""
        self._waiting_bytes = 0
        """Total body size of the requests waiting for the API server."""
        self.shed_count = 0
        """Requests shed since the last overload log line."""
        self.draining = False
        """Whether every response closes its connection."""
        self._connection_closed = asyncio.Event()

    def shed_request(self) -> OverloadedError:
        """Count a request that is dropped under overload, and return the HTTP error to raise."""
        self.shed_count += 1
        return OverloadedError(text="too many requests are waiting\n")

    @property
    def waiting_requests(self) -> int:
        """Number of requests waiting for their body or for the API server."""
        return len(self.bodies) + len(self.gate_bodies) + self.awaiting_api

    @contextmanager
    def limit_concurrency(self, size: int) -> Iterator[None]:
        """Count a request of ``size`` bytes against the limits while it awaits the API server.

        Raises OverloadedError if a limit is reached.
        """
        if self.awaiting_api >= self._settings.concurrency or self._waiting_bytes > MAX_PARSED:
            raise self.shed_request()
        self.awaiting_api += 1
        self._waiting_bytes += size
        try:
            yield
        finally:
            self.awaiting_api -= 1
            self._waiting_bytes -= size

    async def read_head(self, request: web.Request, seconds: float, size: int) -> bytes:
        """Read about ``size`` bytes of a body that is too large. Empty if they do not arrive."""
        if request.content.is_eof():
            return request.content.read_nowait()
        try:
            return await self._read_stream(request, seconds, size)
        except web.HTTPRequestTimeout:
            return b""

    async def read_body(self, request: web.Request, seconds: float) -> bytes:
        """Read the request body within ``seconds``. Raises HTTP 413 or 408 on failure."""
        limit, content = self._settings.max_body, request.content
        if (request.content_length or 0) <= limit:
            body = (
                content.read_nowait()
                if content.is_eof()
                else await self._read_stream(request, seconds, limit)
            )
            if len(body) <= limit:
                return body
        text = f"the body may have at most {limit} bytes\n"
        raise web.HTTPRequestEntityTooLarge(limit, text=text)

    async def _read_stream(self, request: web.Request, seconds: float, limit: int) -> bytes:
        connection, body = self.open[request.protocol], bytearray()
        try:
            async with asyncio.timeout(seconds) as connection.read_timeout:
                connection.bodies.shed_oldest()
                # Empty aiohttp's buffer promptly: it has an overhead for every chunk.
                while part := await request.content.readany():
                    body += part
                    if len(body) > limit:
                        break
        except TimeoutError:
            if connection.was_shed:
                raise self.shed_request() from None
            raise web.HTTPRequestTimeout(text="the body must arrive in time\n") from None
        except web.RequestPayloadError:
            raise web.HTTPBadRequest(text="must be HTTP/1.1\n") from None
        finally:
            connection.read_timeout = None
            connection.on_body_received()
        return bytes(body)

    @web.middleware
    async def middleware(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """Stop the request's header timeout, run ``handler``, and turn errors into responses."""
        connection = self.open.get(request.protocol)
        if connection is None:
            raise ConnectionResetError  # already disconnected; aiohttp drops the request
        connection.on_headers_received(request)
        try:
            self._check_request_line(request)
            return await handler(request)
        except web.HTTPException as error:
            return self._error_response(error)
        except Exception:  # noqa: BLE001 - it ends one connection, not the server
            _log.exception("failed", uid=request.get(UID, ""), **request.get(SUBJECT, {}))
            failure = web.HTTPInternalServerError(text="internal error; see the log\n")
            failure.headers[hdrs.CONNECTION] = "close"
            return self._error_response(failure)

    def _check_request_line(self, request: web.Request) -> None:
        if request.version not in (HttpVersion11, HttpVersion10):
            raise web.HTTPBadRequest(text="must be HTTP/1.1\n")
        # Compare fixed paths before aiohttp decodes them. Only /gate/{secret} has a match_info.
        if request.raw_path.partition("?")[0] not in self.paths and not request.match_info:
            raise web.HTTPNotFound(text=f"only {', '.join(self.paths)} are served\n")

    def _error_response(self, error: web.HTTPException) -> web.Response:
        self._on_error(error)
        # Not the exception itself: aiohttp would keep it, and with its traceback the body.
        return web.Response(status=error.status, body=error.body, headers=error.headers)

    async def on_response_prepare(self, request: web.Request, response: web.StreamResponse) -> None:
        """Decide whether to keep the connection alive, and set the response headers to match."""
        headers = response.headers
        del headers[hdrs.SERVER]
        connection = self.open.get(request.protocol)
        if connection is None:
            return
        pipelined = connection.finish_request(request)
        if (
            self.draining
            or hdrs.CONNECTION in headers
            or request.version != HttpVersion11
            or not request.content.is_eof()
            or hdrs.UPGRADE in request.headers
            or request.method == hdrs.METH_CONNECT
            # Chunk framing cannot be told apart from pipelined data.
            or (pipelined and hdrs.TRANSFER_ENCODING in request.headers)
        ):
            response.force_close()
            headers[hdrs.CONNECTION] = "close"
        connection.closing = not response.keep_alive
        if pipelined and not connection.closing:
            self.heads.add(connection, pipelined)

    def close_timed_out(self) -> None:
        """Close timed-out connections. Called every ``SWEEP_SECONDS``."""
        for connection in self.heads.timed_out_connections(HEADER_SECONDS):
            connection.close()
        for connection in self.unread.timed_out_connections(IDLE_SECONDS):
            connection.drop_request()

    def remove_connection(self, connection: Connection, protocol: web.RequestHandler) -> None:
        """Stop tracking a closed connection."""
        del self.open[protocol]
        for each in (self.heads, self.bodies, self.gate_bodies, self.unread):
            each.remove(connection)
        self._connection_closed.set()

    async def wait_all_closed(self) -> None:
        while self.open:
            self._connection_closed.clear()
            await self._connection_closed.wait()

    def close_idle(self) -> None:
        """Close the connections on which no request has begun."""
        for connection in list(self.open.values()):
            if connection.is_idle:
                connection.close()

    def abort(self) -> None:
        """Abort all connections, including those with a request in flight."""
        for connection in list(self.open.values()):
            connection.abort()


class Connection(asyncio.Protocol):
    """Wraps aiohttp's protocol to count a connection's buffered bytes."""

    def __init__(self, bounds: ConnectionLimiter, protocol: web.RequestHandler) -> None:
        self._limiter = bounds
        self._protocol = protocol
        self.bodies = bounds.bodies
        """Where the current request's unfinished body is counted."""
        self._transport: asyncio.Transport
        self._is_answering = False
        """True from the end of the request headers until the response headers."""
        self._received = 0
        """Bytes received with the current request, including pipelined data."""
        self.closing = False
        """Whether the connection closes once its write buffer is flushed."""
        self.read_timeout: asyncio.Timeout | None = None
        """The timeout of the body read in progress."""
        self.was_shed = False
        """Whether the body read was cut short to shed load."""

    @property
    def is_idle(self) -> bool:
        """Whether the connection is open with no HTTP request in progress."""
        return not (self._is_answering or self.closing or self in self._limiter.heads)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast("asyncio.Transport", transport)
        self._limiter.open[self._protocol] = self
        self._protocol.connection_made(transport)

    def connection_lost(self, exc: Exception | None) -> None:
        self.closing = True
        self._limiter.remove_connection(self, self._protocol)
        self._protocol.connection_lost(exc)

    def data_received(self, data: bytes) -> None:
        """Count ``data`` as buffered header or body bytes, and pass it on to aiohttp."""
        limiter = self._limiter
        if not self.closing:  # otherwise aiohttp drops it
            transfers = self.bodies if self._is_answering else limiter.heads
            transfers.add(self, len(data))
        self._protocol.data_received(data)
        self.bodies.shed_oldest()
        if limiter.heads.exceeds_limits:
            # aiohttp needs two more loop iterations to report headers that are already complete.
            call_soon = asyncio.get_running_loop().call_soon
            call_soon(call_soon, call_soon, limiter.heads.shed_oldest)

    def pause_writing(self) -> None:
        self._limiter.unread.add(self)
        self._protocol.pause_writing()

    def resume_writing(self) -> None:
        self._limiter.unread.remove(self)
        self._protocol.resume_writing()

    def on_headers_received(self, request: web.Request) -> None:
        buffered = self._limiter.heads.remove(self)
        self._is_answering = True
        is_gate = request.raw_path.startswith("/gate")
        self.bodies = self._limiter.gate_bodies if is_gate else self._limiter.bodies
        if request.content.is_eof():
            self._received = buffered
        else:
            self.bodies.add(self, buffered)

    def on_body_received(self) -> None:
        self._received = self.bodies.remove(self)

    def finish_request(self, request: web.Request) -> int:
        """End ``request``; return how many bytes are pipelined behind it, or 0 if only a few."""
        pipelined = self._received + self.bodies.remove(self)
        self._received, self._is_answering = 0, False
        if pipelined > MAX_AHEAD:  # rare, so an exact count is affordable
            pipelined -= len(request.raw_path) + request.content.total_bytes
            pipelined -= sum(len(name) + len(value) + 4 for name, value in request.raw_headers)
        return pipelined if pipelined > MAX_AHEAD else 0

    def drop_request(self) -> None:
        """Drop the incomplete request to shed load."""
        if self.read_timeout is None:
            self.abort()
        elif not self.read_timeout.expired():
            self.was_shed = True
            self.read_timeout.reschedule(0)

    def close(self) -> None:
        """Close after flushing the write buffer."""
        self.closing = True
        self._transport.close()

    def abort(self) -> None:
        """Close at once, discarding the write buffer."""
        self.closing = True
        self._transport.abort()
