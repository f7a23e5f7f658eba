"""The certificate agent's health checks and metrics."""

import asyncio
import socket
from collections.abc import Callable, Iterator
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any, Final
from unittest.mock import AsyncMock

import pytest
from cryptography import x509

import certs.agent
from certs.agent import POLL_SECONDS, STUCK_SECONDS, Agent, AgentSettings
from certs.contents import ServingKeyPair, StoreContents, encode
from certs.handshake import Address
from certs.injection import CaBundleClient
from certs.issue import issue_authority
from certs.renewal import WAIT
from certs.store import DirectoryStore, VersionedFiles
from cluster import backoff
from cluster.failures import Unreachable
from tests.certs.programs import Program
from tests.e2e.waiting import eventually
from tests.fakes.certificate_cluster import NAMES, START, Replica, World, settle
from tests.fakes.virtual_time import patch_sleep
from tests.patience import PATIENCE
from tools.controlplane.ports import free_port

_PREFIX: Final = "usher_certs_"


def value(agent: Agent, name: str, /, **labels: str) -> float | None:
    return agent.metrics.registry.get_sample_value(_PREFIX + name, labels)


def test_certificate_validity_is_exported_as_metrics() -> None:
    world = World()
    replica = Replica(world, 0)
    settle(world, replica)
    for certificate, days in (("ca", 365), ("leaf", 90)):
        for which, instant in (
            ("before", START - timedelta(hours=1)),
            ("after", START + timedelta(days=days)),
        ):
            name = f"not_{which}_timestamp_seconds"
            shown = value(replica.agent, name, certificate=certificate)
            # Settling takes some seconds of the world's time.
            assert shown == pytest.approx(instant.timestamp(), abs=60)
    assert value(replica.agent, "authorities") == 1


def test_issued_counter_counts_only_this_agents_certificates() -> None:
    world = World()
    one, other = Replica(world, 0), Replica(world, 1)
    settle(world, one, other)
    world.advance(timedelta(days=244))
    settle(world, one, other)
    for certificate in ("ca", "leaf"):
        counted = [
            value(each.agent, "issued_total", certificate=certificate) for each in (one, other)
        ]
        assert sum(filter(None, counted)) == 2
    assert value(one.agent, "authorities") == 2


def test_emptied_ca_bundle_is_reported_out_of_sync_until_rewritten() -> None:
    world = World()
    replica = Replica(world, 0)
    settle(world, replica)
    kind, other = ("validatingwebhookconfigurations", "mutatingwebhookconfigurations")

    def in_sync(resource: str) -> float | None:
        return value(replica.agent, "ca_bundle_in_sync", resource=resource, name="usher")

    assert (in_sync(kind), in_sync(other)) == (1, 1)
    written = value(replica.agent, "ca_bundle_writes_total")
    assert written is not None
    world.empty(0)
    replica.finish()
    assert (in_sync(kind), in_sync(other)) == (0, 1)
    replica.finish()
    assert (in_sync(kind), in_sync(other)) == (1, 1)
    assert value(replica.agent, "ca_bundle_writes_total") == written + 1


def test_agent_is_ready_only_with_a_valid_key_pair() -> None:
    world = World()
    replica = Replica(world, 0)
    assert replica.agent.not_ready() == ["no key pair yet"]
    settle(world, replica)
    assert replica.agent.not_ready() == []
    world.advance(timedelta(days=400))  # nothing ran meanwhile
    assert replica.agent.not_ready() == ["the serving certificate has expired or is not valid yet"]
    settle(world, replica)
    assert replica.agent.not_ready() == []


def test_unwritable_key_pair_makes_the_agent_not_ready(monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_: Any) -> None:
        raise OSError("no room")

    monkeypatch.setattr("tests.fakes.certificate_cluster._Output.put", fail)
    world = World()
    replica = Replica(world, 0)
    settle(world, replica)
    assert replica.agent.not_ready() == ["cannot write the key pair: no room"]
    assert value(replica.agent, "failures_total", work="output", kind="OSError")


def test_lost_secret_is_replaced_soon_after_the_propagation_wait() -> None:
    world = World()
    replicas = [Replica(world, index) for index in range(3)]
    settle(world, *replicas)
    world.delete()
    world.served = {len(replicas): world.served[0]}  # an old pod that still serves
    for replica in replicas:
        replica.crash()
    began = world.steady
    while any(replica.agent.not_ready() for replica in replicas):
        for replica in replicas:
            replica.finish()
        world.advance(timedelta(seconds=POLL_SECONDS))
    taken = timedelta(seconds=world.steady - began)
    # The startup probe must allow for this time: see the chart and docs/certificates.md.
    assert WAIT <= taken < WAIT + timedelta(minutes=1)


class _Unreachable:
    """A store that does not answer."""

    async def read(self) -> Any:
        raise Unreachable("nobody is there")


async def test_store_failure_is_counted_and_makes_the_agent_not_ready() -> None:
    store: Any = _Unreachable()
    agent = Agent(store, CaBundleClient(None, ()), AgentSettings(NAMES), lambda: START)
    running = asyncio.create_task(agent.run())
    await asyncio.sleep(0)
    assert value(agent, "failures_total", work="look", kind="Unreachable") == 1
    running.cancel()
    with suppress(asyncio.CancelledError):
        await running
    assert agent.not_ready() == ["nobody is there"]
    assert agent.not_live() == []


class _Forgetful:
    """A store that accepts every write and stays empty."""

    def __init__(self) -> None:
        self.writes = 0

    async def read(self) -> VersionedFiles:
        return VersionedFiles({}, None)

    async def write(self, *_: Any) -> None:
        self.writes += 1
        assert self.writes < 100, "the agent issues CAs without end"


def _agent_for(store: Any) -> Agent:
    return Agent(store, CaBundleClient(None, ()), AgentSettings(NAMES), lambda: START)


async def _pauses(agent: Agent, count: int, monkeypatch: pytest.MonkeyPatch) -> list[float]:
    """Run the agent without waiting, and return its first pauses in seconds."""
    pauses: list[float] = []

    async def sleep(seconds: float) -> None:
        if seconds:
            pauses.append(seconds)
        if len(pauses) == count:
            raise asyncio.CancelledError

    patch_sleep(monkeypatch, certs.agent, sleep)
    patch_sleep(monkeypatch, backoff, sleep)
    with suppress(asyncio.CancelledError):
        await agent.run()
    return pauses


async def test_backoff_starts_at_one_second_and_doubles_up_to_a_minute(monkeypatch):
    pauses = await _pauses(_agent_for(_Unreachable()), 8, monkeypatch)
    assert pauses == [1, 2, 4, 8, 16, 32, 60, 60]


async def test_backoff_starts_again_after_a_success(monkeypatch, tmp_path):
    store = DirectoryStore(tmp_path)
    agent = _agent_for(store)
    await agent.reconcile_until_settled()
    failure = Unreachable("nobody is there")
    answers = [failure, failure, await store.read(), failure]
    monkeypatch.setattr(store, "read", AsyncMock(side_effect=answers))
    assert await _pauses(agent, 4, monkeypatch) == [1, 2, POLL_SECONDS, 1]


async def test_command_fails_if_the_store_does_not_keep_its_writes():
    with pytest.raises(OSError, match="repeated writes have no effect: there is no CA"):
        await _agent_for(_Forgetful()).reconcile_until_settled()


async def test_agent_backs_off_if_the_store_does_not_keep_its_writes(monkeypatch):
    agent = _agent_for(_Forgetful())
    assert await _pauses(agent, 3, monkeypatch) == [1, 2, 4]
    (reason,) = agent.not_ready()
    assert "repeated writes have no effect" in reason


def test_an_agent_that_hangs_is_not_live(tmp_path: Path, monkeypatch) -> None:
    present = 0.0
    monkeypatch.setattr("certs.agent.monotonic", lambda: present)
    store = DirectoryStore(tmp_path)
    agent = Agent(store, CaBundleClient(None, ()), AgentSettings(NAMES), lambda: START)
    assert agent.not_live() == []
    present = STUCK_SECONDS + 1
    assert agent.not_live() == ["the agent has made no progress for 301 s"]


@pytest.fixture
def run(tmp_path: Path) -> Iterator[Callable[..., Program]]:
    programs: list[Program] = []

    def start(*flags: str) -> Program:
        place = ("--dir", str(tmp_path / "certs"), "--name", "localhost")
        programs.append(Program(tmp_path, "certs", "agent", *place, *flags))
        return programs[-1]

    yield start
    for program in programs:
        program.kill()


@pytest.mark.slow
def test_agent_serves_health_checks_and_metrics(
    run: Callable[..., Program], tmp_path: Path
) -> None:
    port = free_port()
    agent = run("--health-bind", "127.0.0.1", "--health-port", str(port))
    eventually(lambda: _get(port, "/readyz") == (200, "ok\n"), "the pair is there")
    leaf = x509.load_pem_x509_certificate((tmp_path / "certs" / "tls.crt").read_bytes())
    assert leaf.not_valid_after_utc > datetime.now(UTC)
    assert _get(port, "/livez") == (200, "ok\n")
    status, text = _get(port, "/metrics")
    assert status == 200
    shown = leaf.not_valid_after_utc.timestamp()
    name = 'usher_certs_not_after_timestamp_seconds{certificate="leaf"} '
    (line,) = (line for line in text.splitlines() if line.startswith(name))
    assert float(line.removeprefix(name)) == shown
    second = run("--health-bind", "127.0.0.1", "--health-port", str(port))
    assert "status 2" in eventually(second.status, "the port is taken")
    agent.terminate()
    assert "status 0" in eventually(agent.status, "it ends")


def _get(port: int, path: str) -> tuple[int, str]:
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=PATIENCE) as connection:
            connection.sendall(f"GET {path} HTTP/1.0\r\nHost: x\r\n\r\n".encode())
            with connection.makefile("rb") as answer:
                head, _, body = answer.read().partition(b"\r\n\r\n")
    except OSError:
        return 0, ""
    return int(head.split()[1]), body.decode()


async def test_stored_certificate_without_alt_names_does_not_crash_the_agent(tmp_path):
    old, new = issue_authority(START), issue_authority(START)
    store = DirectoryStore(tmp_path)
    nameless = ServingKeyPair(old.pem_key_pair, old.certificate)
    store.put(encode(StoreContents((new.certificate, old.certificate), new.key, nameless)))
    settings = AgentSettings(NAMES, served=Address("127.0.0.1", free_port()))
    decision = await Agent(store, CaBundleClient(None, ()), settings, lambda: START).reconcile()
    assert "waiting for API servers" in decision.reason
