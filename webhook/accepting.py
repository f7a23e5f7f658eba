"""Accept TCP connections, at a limited rate while many open ones are idle.

An API server opens a connection whenever none of its own is free. When short of CPU it reads
responses late, finds none free and opens hundreds per second. Each TLS handshake costs both sides
more than a review, which adds to the delay. Throttling breaks that loop without delaying reviews:
Go's ``http.Transport`` sends a waiting request over the first connection that becomes free.
"""

import asyncio
import socket
import ssl
from collections.abc import Callable
from math import inf
from time import monotonic
from typing import Final

import structlog

from webhook.limits import ConnectionLimiter
from webhook.settings import HEADER_SECONDS, SHUTDOWN_SECONDS

_log = structlog.get_logger()

_MAX_IDLE_CONNECTIONS: Final = 25
"""The most that an API server keeps (``idleConnsPerHost`` in client-go's transport/cache.go). Also
the number of concurrent handshakes before throttling starts."""
_THROTTLE_SECONDS: Final = 0.01
"""Interval between throttled connections. 100 handshakes per second cost the webhook 5% of a core
and the API server 10%."""
_BACKLOG: Final = 128
"""The last connection in the backlog waits just over a second, which is within every timeout.
Beyond the backlog, TCP retransmission makes the client retry."""
_RETRY_SECONDS: Final = 1.0
"""Delay after accept() fails, for example with no file descriptors left. asyncio uses the same."""
_LOG_SECONDS: Final = 60.0
"""The least time between two lines about rejected certificates. Any client can cause them."""
_REJECTIONS: Final = ("CERTIFICATE", "UNKNOWN_CA", "DECRYPT_ERROR")
"""Parts of the names of the TLS alerts with which a client rejects a certificate."""


class ConnectionAcceptor:
    """Accepts connections and registers them with the connection limiter."""

    def __init__(
        self,
        bounds: ConnectionLimiter,
        protocol: Callable[[], asyncio.Protocol],
        context: ssl.SSLContext | None,
    ) -> None:
        """Handle each connection with a new ``protocol()``, over TLS if there is a ``context``."""
        self._limiter = bounds
        self._protocol = protocol
        self._context = context
        self._handshakes: set[asyncio.Task[None]] = set()
        self._rejections = 0
        """Clients that have rejected the certificate since the last log line."""
        self._last_logged = -inf

    async def accept(self, listener: socket.socket) -> None:
        """Accept connections until cancelled, then close ``listener``."""
        loop = asyncio.get_running_loop()
        with listener:
            listener.settimeout(0)
            listener.listen(_BACKLOG)
            while True:
                try:
                    client, address = await loop.sock_accept(listener)
                except OSError as error:
                    _log.error("cannot accept a connection", error=str(error))
                    await asyncio.sleep(_RETRY_SECONDS)
                    continue
                try:
                    await self._throttle()
                except asyncio.CancelledError:
                    client.close()
                    raise
                handshake = asyncio.create_task(self._set_up_connection(client, address))
                self._handshakes.add(handshake)
                handshake.add_done_callback(self._handshakes.discard)

    async def _throttle(self) -> None:
        """Throttle new connections. A stalled TLS handshake never blocks the queue."""
        if len(self._handshakes) >= _MAX_IDLE_CONNECTIONS:
            await asyncio.wait(
                self._handshakes, timeout=_THROTTLE_SECONDS, return_when=asyncio.FIRST_COMPLETED
            )
        idle = len(self._limiter.open) - self._limiter.waiting_requests
        if idle >= _MAX_IDLE_CONNECTIONS:
            await asyncio.sleep(_THROTTLE_SECONDS)

    async def _set_up_connection(self, client: socket.socket, address: tuple[str, ...]) -> None:
        try:
            await asyncio.get_running_loop().connect_accepted_socket(
                self._protocol,
                client,
                ssl=self._context,
                ssl_handshake_timeout=HEADER_SECONDS if self._context else None,
                ssl_shutdown_timeout=SHUTDOWN_SECONDS if self._context else None,
            )
        except OSError as error:
            _log.debug("connection failed", error=repr(error))
            if _is_rejection(error):
                self._log_rejection(error, address[0])

    def _log_rejection(self, error: OSError, address: str) -> None:
        self._rejections += 1
        if monotonic() - self._last_logged >= _LOG_SECONDS:
            _log.warning(
                "a client rejected the webhook's certificate",
                client=address,
                error=str(error),
                count=self._rejections,
                hint="check the caBundles, and the certificate's names and expiry",
            )
            self._rejections, self._last_logged = 0, monotonic()


def _is_rejection(error: OSError) -> bool:
    reason = getattr(error, "reason", None) or ""
    return "_ALERT_" in reason and any(each in reason for each in _REJECTIONS)
