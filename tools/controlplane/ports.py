"""Ports on loopback."""

import socket
from random import SystemRandom
from typing import Final

HOST = "127.0.0.1"
PORT_ATTEMPTS = 3
"""How often to look for a port, where somebody else was quicker."""
PORT_TAKEN = "address already in use"
"""What each of the programs says then, in one of its last words."""
_PORTS: Final = range(10_000, 32_768)
"""Below those that Linux gives to outgoing connections and to whoever listens anywhere
(``net.ipv4.ip_local_port_range``): one of these is taken in a moment by somebody else."""


def free_port() -> int:
    """Return a port that is free now. Somebody else may take it before it is used."""
    while True:
        port = SystemRandom().choice(_PORTS)  # tests that run beside each other have one seed
        with socket.socket() as listener:
            try:
                listener.bind((HOST, port))
            except OSError:
                continue
            return port
