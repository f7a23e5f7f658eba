"""A pool of connections to the API server, with TCP keepalive."""

import asyncio
import socket
from contextlib import suppress
from typing import Final
from weakref import WeakSet

import aiohttp
from aiohttp.client_proto import ResponseHandler

from cluster._connection.socks import SocksConnector

_MAX_CONNECTIONS: Final = 100
"""Enough for one connection per worker."""
_CLOSING_ITERATIONS: Final = 5
"""Of the event loop, in which it reads the end of a stream and closes its socket."""
_IDLE_SECONDS: Final = 20
_PROBE_SECONDS: Final = 10
_PROBES: Final = 2
_DEAD_SECONDS: Final = _IDLE_SECONDS + _PROBES * _PROBE_SECONDS
"""How soon a dead peer is detected. client-go takes 45 s, using HTTP/2 pings."""
_TCP_OPTIONS: Final = {
    "TCP_KEEPIDLE": _IDLE_SECONDS,
    "TCP_KEEPINTVL": _PROBE_SECONDS,
    "TCP_KEEPCNT": _PROBES,
    # The same timeout for unacknowledged data, in ms. Linux's default is about 15 minutes.
    "TCP_USER_TIMEOUT": _DEAD_SECONDS * 1000,
}
"""Looked up by name, because not every platform has all of them."""


class ConnectionPool(SocksConnector):
    """A pool that leaves no socket open when it is closed.

    aiohttp forgets the connection of a cancelled request or watch, whose TLS shutdown then waits
    for the server. If the event loop ends first, the socket leaks.
    """

    def __init__(self) -> None:
        super().__init__(limit=_MAX_CONNECTIONS, socket_factory=self._open_socket)
        self._sockets: WeakSet[socket.socket] = WeakSet()

    def _open_socket(self, address: aiohttp.AddrInfoType) -> socket.socket:
        family, kind, protocol, _, _ = address
        sock = socket.socket(family, kind, protocol)
        self.adopt_socket(sock)
        return sock

    def adopt_socket(self, sock: socket.socket) -> None:
        _enable_keepalive(sock)
        self._sockets.add(sock)

    async def close(self, *, abort_ssl: bool = False) -> None:
        await super().close(abort_ssl=abort_ssl)
        for sock in self._sockets:
            with suppress(OSError):  # it is closed already
                sock.shutdown(socket.SHUT_RDWR)
        for _ in range(_CLOSING_ITERATIONS):
            await asyncio.sleep(0)

    def retire_connections(self) -> None:
        """Close the idle connections now, and each other one when its request has ended."""
        for idle in self._conns.values():
            for connection, _ in idle:
                connection.close()
        for connection in self._acquired:
            if isinstance(connection, ResponseHandler):  # else it is still connecting
                connection.force_close()


def _enable_keepalive(sock: socket.socket) -> None:
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for name, value in _TCP_OPTIONS.items():
        if (option := getattr(socket, name, None)) is not None:
            sock.setsockopt(socket.IPPROTO_TCP, option, value)
