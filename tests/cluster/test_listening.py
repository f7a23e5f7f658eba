"""Listening sockets."""

import socket

from cluster.process import listening
from tests.needs import needs_linux


@needs_linux("a second loopback address")
def test_all_addresses_of_a_host_share_the_chosen_port(monkeypatch):
    resolve = socket.getaddrinfo

    def with_two_addresses(host, *arguments, **options):
        hosts = ("127.0.0.1", "127.0.0.2") if host == "two.test" else (host,)
        return [found for each in hosts for found in resolve(each, *arguments, **options)]

    monkeypatch.setattr(socket, "getaddrinfo", with_two_addresses)
    first, second = listening.listen(["two.test"], 0)
    with first, second:
        assert first.getsockname()[1] == second.getsockname()[1]
