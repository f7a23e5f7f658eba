"""The readiness check connects to the server's own port, as an API server would."""

import asyncio
import socket
from collections.abc import Iterator
from datetime import datetime, timedelta
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from cryptography import x509

from certs.issue import PemKeyPair, issue_authority, issue_serving
from tests.builders.reviews import creation
from tests.webhook.running import (
    HOST,
    NAMES,
    Running,
    eventually,
    running,
    swap,
    today,
    write_pair,
)
from webhook import health
from webhook.health import SelfCheck


@pytest.fixture
def seen_certificates(monkeypatch: pytest.MonkeyPatch) -> Iterator[list[bytes]]:
    """The certificates that handshakes have shown."""
    seen: list[bytes] = []
    shown = health._served_certificate

    async def spy(host: str, port: int) -> bytes:
        seen.append(await shown(host, port))
        return seen[-1]

    monkeypatch.setattr(health, "_served_certificate", spy)
    return seen


class Loaded:
    """The certificate that a server has loaded."""

    def __init__(self, content: bytes = b"another") -> None:
        self.content = content


def check_of(address: tuple[str, int], loaded: Any = None) -> SelfCheck:
    return SelfCheck(loaded or Loaded(), address)


async def test_served_certificate_that_differs_from_the_loaded_one_is_reported(
    site: Running, seen_certificates: list[bytes], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(health, "REFRESH_SECONDS", 0)
    loaded = Loaded()
    check = check_of((HOST, site.port), loaded)
    assert await check.find_problems() == ["the HTTPS port does not serve the loaded certificate"]
    loaded.content = seen_certificates[0]
    assert await check.find_problems() == []


async def test_a_port_that_is_silent_or_closed_is_noticed(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(health, "REFRESH_SECONDS", 0)
    monkeypatch.setattr(health, "HANDSHAKE_SECONDS", 0.2)
    with socket.create_server((HOST, 0)) as silent:
        check = check_of(silent.getsockname())
        (reason,) = await check.find_problems()
        assert reason.startswith("TLS handshake with the HTTPS port failed: timed out after ")
    (reason,) = await check.find_problems()
    assert "Connect call failed" in reason


async def test_concurrent_checks_share_one_handshake(
    site: Running, seen_certificates: list[bytes]
) -> None:
    check = check_of((HOST, site.port))
    found = await asyncio.gather(*(check.find_problems() for _ in range(20)))
    assert len(seen_certificates) == 1
    assert found == [await check.find_problems()] * 20
    assert len(seen_certificates) == 1


async def test_canceled_check_does_not_cancel_the_shared_handshake(
    site: Running, seen_certificates: list[bytes]
) -> None:
    check = check_of((HOST, site.port))
    first, second = (
        asyncio.create_task(check.find_problems()),
        asyncio.create_task(check.find_problems()),
    )
    await asyncio.sleep(0)
    first.cancel()
    assert await second == await check.find_problems()
    assert len(seen_certificates) == 1


def test_a_server_stays_ready_while_certificates_change(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("webhook.app.REFRESH_SECONDS", 0.02)
    monkeypatch.setattr(health, "REFRESH_SECONDS", 0)
    authority = issue_authority(today())
    answers = set()
    with running(tmp_path, authority=authority, clock=today) as site:

        def is_loaded(pair: PemKeyPair) -> bool:
            answers.add(site.health("/readyz").body)
            leaf = x509.load_pem_x509_certificate(pair.certificate)
            name = "usher_webhook_certificate_not_after_timestamp_seconds"
            return site.metric(name) == leaf.not_valid_after_utc.timestamp()

        for hours in range(1, 6):
            pair = issue_serving(authority, NAMES, today(), hours * _HOUR)
            write_pair(tmp_path, pair)
            eventually(partial(is_loaded, pair))
        answers.add(site.health("/readyz").body)
    assert answers == {b"ok\n"}


_HOUR = timedelta(hours=1)


@pytest.mark.parametrize("hours", [-2, 2])
def test_server_becomes_ready_again_after_its_clock_is_corrected(
    tmp_path: Path, hours: int
) -> None:
    offset = hours * _HOUR

    def wall() -> datetime:
        return today() + offset

    authority = issue_authority(today())
    # Valid for two hours: from one hour ago.
    write_pair(tmp_path, issue_serving(authority, NAMES, today(), _HOUR))
    with running(tmp_path, authority=authority, ready=503, wall=wall) as site:
        reason = b"certificate expired at" if hours > 0 else b"is not valid before"
        assert reason in site.health("/readyz").body
        # The server still answers, because verifying the certificate is the caller's job.
        assert site.call(creation()).status == 200
        offset = timedelta()
        assert eventually(lambda: site.health("/readyz").status == 200)


def test_certificate_that_is_not_yet_valid_is_loaded_once_it_is(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("webhook.app.REFRESH_SECONDS", 0.02)
    offset = timedelta()

    def wall() -> datetime:
        return today() + offset

    authority = issue_authority(today())
    name = "usher_webhook_certificate_not_before_timestamp_seconds"
    failures = "usher_webhook_certificate_reload_failures_total"
    swap(tmp_path, issue_serving(authority, NAMES, today()))
    with running(tmp_path, authority=authority, clock=wall, wall=wall) as site:
        first = site.metric(name)
        swap(tmp_path, issue_serving(authority, NAMES, today() + 2 * _HOUR))
        eventually(lambda: site.metric(failures) == 1)
        assert (site.metric(name), site.health("/readyz").status) == (first, 200)
        offset = 2 * _HOUR
        assert eventually(lambda: site.metric(name) > first)
        assert site.metric(failures) == 1
        assert site.health("/readyz").status == 200
