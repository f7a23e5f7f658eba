"""A pool of connections to the API server."""

import asyncio
import socket
from contextlib import suppress
from typing import Final
from weakref import WeakSet

import aiohttp
from usher_responder._connector import Connector

_MAX_CONNECTIONS: Final = 100
"""Enough for one connection per worker."""
_CLOSING_ITERATIONS: Final = 5
"""Of the event loop, in which it reads the end of a stream and closes its socket."""


class ConnectionPool(Connector):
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
        self._sockets.add(sock)

    async def close(self, *, abort_ssl: bool = False) -> None:
        await super().close(abort_ssl=abort_ssl)
        for sock in self._sockets:
            with suppress(OSError):  # it is closed already
                sock.shutdown(socket.SHUT_RDWR)
        for _ in range(_CLOSING_ITERATIONS):
            await asyncio.sleep(0)
