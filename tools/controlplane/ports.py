"""Ports on loopback."""

import atexit
import socket
from collections import deque
from random import SystemRandom
from typing import Final

HOST = "127.0.0.1"
PORT_ATTEMPTS = 3
"""How many ports to try if other programs take them first."""
PORT_TAKEN = "address already in use"
"""What each program logs before it exits in that case."""
_PORTS: Final = range(10_000, 32_768)
"""Below Linux's ephemeral ports (``net.ipv4.ip_local_port_range``), which any client can take."""
_MAX_RESERVATIONS: Final = 64

_reservations: deque[socket.socket] = deque()


def free_port() -> int:
    """Return a free TCP port, which other callers skip even before a server listens on it.

    A UDP socket with the same number reserves each of the process's most recent ports.
    """
    while True:
        port = SystemRandom().choice(_PORTS)  # tests that run beside each other have one seed
        reservation = socket.socket(type=socket.SOCK_DGRAM)
        try:
            reservation.bind((HOST, port))
            with socket.socket() as listener:
                listener.bind((HOST, port))
        except OSError:
            reservation.close()
            continue
        _reservations.append(reservation)
        _release_reservations(keep=_MAX_RESERVATIONS)
        return port


@atexit.register
def _release_reservations(keep: int = 0) -> None:
    while len(_reservations) > keep:
        _reservations.popleft().close()
