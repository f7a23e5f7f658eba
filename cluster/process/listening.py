"""Opens listening sockets for several addresses on one port."""

import errno
import os
import socket
from collections.abc import Sequence
from contextlib import ExitStack
from typing import Final

BACKLOG: Final = 1024
"""Connections that may wait to be accepted."""
_UNAVAILABLE: Final = (errno.EAFNOSUPPORT, errno.EADDRNOTAVAIL)
_ANY_IPV6: Final = "::"


class AddressError(OSError):
    """An address cannot be bound."""

    def __init__(self, host: str, port: int, error: OSError) -> None:
        has_own_message = isinstance(error, socket.gaierror) or error.errno is None
        reason = error.strerror if has_own_message else os.strerror(error.errno or 0)
        super().__init__(error.errno, f"{host} port {port}: {reason}")
        self.port = port
        self.in_use = error.errno == errno.EADDRINUSE


def listen(hosts: Sequence[str], port: int) -> list[socket.socket]:
    """Listen on ``port`` at each of ``hosts``. Raises AddressError.

    Port 0 picks one free port for all hosts. On a machine without IPv6, "::" is skipped if an
    earlier host was bound.
    """
    sockets: list[socket.socket] = []
    with ExitStack() as stack:
        for host in hosts:
            try:
                for family, *_, (ip, _, *scope) in socket.getaddrinfo(
                    host, port, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE
                ):
                    address = (ip, port, *scope)
                    created = socket.create_server(address, family=family, backlog=BACKLOG)
                    sockets.append(stack.enter_context(created))
                    port = created.getsockname()[1]
            except OSError as error:
                if not (host == _ANY_IPV6 and sockets and error.errno in _UNAVAILABLE):
                    raise AddressError(host, port, error) from None
        stack.pop_all()
    return sockets
