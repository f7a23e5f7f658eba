"""Tests that run beside each other get different ports."""

import socket
from itertools import chain
from types import SimpleNamespace

from tools.controlplane import ports


def test_port_is_not_returned_again_before_its_server_listens(monkeypatch):
    first = ports.free_port()
    draws = chain([first], range(20_000, 30_000))
    random = SimpleNamespace(choice=lambda _: next(draws))
    monkeypatch.setattr(ports, "SystemRandom", lambda: random)
    assert ports.free_port() != first
    with socket.create_server((ports.HOST, first)) as server:
        assert server.getsockname()[1] == first
