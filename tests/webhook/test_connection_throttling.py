"""Which new connections are accepted at once, and which are throttled."""

import resource
import socket
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import pytest

from tests.builders.reviews import creation, encoded, heartbeat
from tests.fakes.guard_lookups import FakeCluster
from tests.needs import needs_linux
from tests.patience import PATIENCE
from tests.webhook.running import HOST, JSON, Running, answer, eventually, head, running
from tests.webhook.served import served

_MAX_IDLE_CONNECTIONS = 2


@pytest.fixture(autouse=True)
def _throttle_forever(monkeypatch: pytest.MonkeyPatch) -> None:
    """With two open connections, the next one is throttled forever."""
    monkeypatch.setattr("webhook.accepting._MAX_IDLE_CONNECTIONS", _MAX_IDLE_CONNECTIONS)
    monkeypatch.setattr("webhook.accepting._THROTTLE_SECONDS", 10 * PATIENCE)


@contextmanager
def idle_server(folder: Path, **options: Any) -> Iterator[Running]:
    """Run a server, and wait until the connection of its self-check has closed."""
    with running(folder, **options) as site:
        eventually(lambda: site.metric("usher_webhook_connections") == 0)
        yield site


def request(document: object) -> bytes:
    body = encoded(document)
    headers = {**JSON, "Content-Length": str(len(body))}
    return head("POST", "/validate?timeout=30s", headers) + body


def test_surplus_connection_is_throttled_while_existing_ones_are_served(tmp_path: Path) -> None:
    with idle_server(tmp_path) as site, site.connect() as first, site.connect() as second:
        with socket.create_connection((HOST, site.port)) as surplus:
            surplus.settimeout(0.5)
            with pytest.raises(TimeoutError):
                site.client.wrap_socket(surplus, server_hostname="localhost")
        for connection in (first, second):
            connection.sendall(request(creation()))
            assert answer(connection).status == 200


def test_throttled_connections_are_accepted_after_a_delay(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("webhook.accepting._THROTTLE_SECONDS", 0.01)
    with idle_server(tmp_path) as site, ExitStack() as stack:
        for _ in range(5 * _MAX_IDLE_CONNECTIONS):
            stack.enter_context(site.connect())


def test_connections_are_not_throttled_while_all_are_busy(tmp_path: Path) -> None:
    cluster = FakeCluster()
    cluster.answering.clear()
    with idle_server(tmp_path, cluster=cluster) as site, ExitStack() as stack:
        connections = []
        for number in range(1, 5 * _MAX_IDLE_CONNECTIONS):
            connections.append(stack.enter_context(site.connect()))
            connections[-1].sendall(request(heartbeat()))
            eventually(lambda: site.metric("usher_webhook_in_flight") == number)  # noqa: B023
        cluster.answering.set()
        assert {answer(each).status for each in connections} == {200}


@needs_linux("prlimit and /proc")
def test_server_recovers_from_running_out_of_file_descriptors(tmp_path: Path) -> None:
    with served(tmp_path) as site:
        pid = site.process.pid
        before = resource.prlimit(pid, resource.RLIMIT_NOFILE)
        with ExitStack() as stack:
            files = len(list(Path(f"/proc/{pid}/fd").iterdir()))
            resource.prlimit(pid, resource.RLIMIT_NOFILE, (files + 4, before[1]))
            for _ in range(10):
                stack.enter_context(socket.create_connection((HOST, site.port)))
            (line, *_) = eventually(lambda: site.lines("cannot accept a connection"))
            assert "Too many open files" in line["error"]
        assert site.call(creation()).status == 200


def test_stalled_tls_handshakes_do_not_block_other_connections(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("webhook.accepting._THROTTLE_SECONDS", 0.01)
    with idle_server(tmp_path) as site, ExitStack() as stack:
        for _ in range(5 * _MAX_IDLE_CONNECTIONS):
            stack.enter_context(socket.create_connection((HOST, site.port)))
        with site.connect() as connection:
            connection.sendall(request(creation()))
            assert answer(connection).status == 200
