"""Clients that try to exhaust the server's memory or request slots do not affect other clients."""

import socket
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Final

import pytest

from tests.builders.reviews import creation, encoded
from tests.patience import PATIENCE
from tests.webhook.running import JSON, Site, answer, head
from tests.webhook.served import Served, served

pytestmark = pytest.mark.slow

_BODY: Final = encoded(creation())
_HEAD: Final = head("POST", "/validate?timeout=5s", {**JSON, "Content-Length": str(len(_BODY))})
_CHUNKED: Final = head("POST", "/validate?timeout=30s", {**JSON, "Transfer-Encoding": "chunked"})
_MIB: Final = 1024 * 1024
_MAX_GROWTH_MIB: Final = 32
"""MiB by which an attack may raise the memory."""


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Served]:
    """The program; it has answered, and so has loaded what it needs."""
    with served(tmp_path, "--drain-seconds", "0") as program:
        for _ in range(10):
            valid_call(program)
        yield program


def valid_call(site: Site) -> None:
    """A call whose body comes in a second segment, 20 ms after its header."""
    with site.connect() as connection:
        connection.sendall(_HEAD + _BODY[:100])
        time.sleep(0.02)
        connection.sendall(_BODY[100:])
        reply = answer(connection)
        assert reply.status == 200
        assert reply.response["allowed"] is True


def memory(site: Served) -> float:
    """Resident memory in MiB."""
    return site.metric("process_resident_memory_bytes") / _MIB


def sent(connection: socket.socket, data: bytes) -> None:
    """Send as much of ``data`` as the server accepts within a moment."""
    connection.settimeout(0.5)
    with suppress(OSError):
        connection.sendall(data)


def assert_survives(
    site: Served, data: bytes, connections: int, growth: int = _MAX_GROWTH_MIB
) -> None:
    """Send ``data`` on many connections that stay open; the server must not grow, nor fail."""
    before = memory(site)
    with ExitStack() as stack:
        for number in range(connections):
            sent(stack.enter_context(site.connect()), data)
            if number % 50 == 0:
                valid_call(site)
                assert memory(site) < before + growth
        valid_call(site)
        assert memory(site) < before + growth


def test_half_sent_bodies_do_not_block_other_clients(site: Served) -> None:
    start = head("POST", "/validate?timeout=30s", {**JSON, "Content-Length": "1000"})
    # An open TLS connection takes 53 to 65 KiB, depending on the build of Python.
    assert_survives(site, start + b"{", 520, growth=40)
    assert site.metric("usher_webhook_in_flight") <= 512


def test_bodies_of_tiny_chunks_take_little_memory(site: Served) -> None:
    assert_survives(site, _CHUNKED + b"2\r\n{ \r\n" * (3 * _MIB // 2), 4)


def test_unfinished_headers_take_little_memory(site: Served) -> None:
    fields = b"".join(b"X-%d: %b\r\n" % (number, b"x" * 8000) for number in range(60))
    assert_survives(site, b"POST /validate HTTP/1.1\r\nHost: x\r\n" + fields, 150)


def test_headers_of_many_small_fields_take_little_memory(site: Served) -> None:
    fields = b"".join(b"%d:x\r\n" % number for number in range(60))
    assert_survives(site, b"POST /validate HTTP/1.1\r\nHost: x\r\n" + fields, 300)


def test_unfinished_pipelined_request_takes_little_memory(site: Served) -> None:
    fields = b"".join(b"X-%d: %b\r\n" % (number, b"x" * 8000) for number in range(30))
    start = _HEAD + _BODY + b"POST /validate HTTP/1.1\r\nHost: x\r\n" + fields
    assert_survives(site, start, 150)


def test_bodies_in_an_unsupported_encoding_are_not_read(site: Served) -> None:
    headers = {**JSON, "Content-Encoding": "br", "Content-Length": str(7 * _MIB)}
    assert_survives(site, head("POST", "/validate?timeout=30s", headers) + b"\x1f\x8b" * _MIB, 20)


def test_client_that_never_reads_responses_takes_little_memory(site: Served) -> None:
    assert_survives(site, (_HEAD + _BODY) * 3000, 10)


def test_flood_of_half_sent_bodies_rejects_no_valid_call(site: Served) -> None:
    """Several threads keep flooding while the valid calls are made."""
    ended = threading.Event()
    start = head("POST", "/validate?timeout=30s", {**JSON, "Content-Length": "1000"}) + b"{"

    def flood() -> None:
        with ExitStack() as stack:
            while not ended.is_set():
                with suppress(OSError):
                    stack.enter_context(site.connect()).sendall(start)

    floods = [threading.Thread(target=flood, daemon=True) for _ in range(4)]
    for each in floods:
        each.start()
    try:
        for _ in range(100):
            valid_call(site)
    finally:
        ended.set()
        for each in floods:
            each.join(PATIENCE)
