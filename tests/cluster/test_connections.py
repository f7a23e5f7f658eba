"""Which certificates the client accepts, and how it detects dead connections."""

import asyncio
import os
import shutil
import socket
import ssl
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Final

import aiohttp
import pytest
from aiohttp import web

from cluster.connection.tls import TlsSettings, make_connector, tls_context
from tests.cluster.authority import HOST, Signed, server_context, serving
from tests.controlplane.availability import skip_or_fail
from tests.needs import needs_linux
from tests.patience import PATIENCE

Chain = tuple[Signed, ...]


def ordinary() -> tuple[Chain, bytes]:
    root = Signed.make("kubernetes", is_authority=True)
    return (Signed.make("kube-apiserver", root),), root.pem


def without_identifiers() -> tuple[Chain, bytes]:
    root = Signed.make("kubernetes", is_authority=True, has_identifiers=False)
    return (Signed.make("kube-apiserver", root, has_identifiers=False),), root.pem


def without_identifier_of_the_issuer() -> tuple[Chain, bytes]:
    root = Signed.make("kubernetes", is_authority=True)
    return (Signed.make("kube-apiserver", root, has_identifiers=False),), root.pem


def without_usage() -> tuple[Chain, bytes]:
    root = Signed.make("kubernetes", is_authority=True, names_usage=False)
    return (Signed.make("kube-apiserver", root),), root.pem


def not_critical() -> tuple[Chain, bytes]:
    root = Signed.make("kubernetes", is_authority=True, is_critical=False)
    return (Signed.make("kube-apiserver", root),), root.pem


def trusted_intermediate() -> tuple[Chain, bytes]:
    root = Signed.make("root", is_authority=True)
    between = Signed.make("kubernetes", root, is_authority=True)
    return (Signed.make("kube-apiserver", between), between), between.pem


def trusted_leaf() -> tuple[Chain, bytes]:
    alone = Signed.make("kube-apiserver")
    return (alone,), alone.pem


def beside_others_and_comments() -> tuple[Chain, bytes]:
    chain, authority = ordinary()
    _, other = ordinary()
    return chain, "# Prüfstelle\n".encode() + other + b"# and\n" + authority


@pytest.mark.parametrize(
    "make",
    [
        ordinary,
        without_identifiers,
        without_identifier_of_the_issuer,
        without_usage,
        not_critical,
        trusted_intermediate,
        trusted_leaf,
        beside_others_and_comments,
    ],
    ids=lambda make: make.__name__,
)
async def test_cas_that_go_accepts_are_accepted(
    tmp_path: Path, make: Callable[[], tuple[Chain, bytes]]
) -> None:
    chain, authorities = make()
    trust = TlsSettings(authorities.decode("ascii", "ignore"))
    assert await request_over_tls(tmp_path, chain, trust) == "ok"


async def test_default_python_context_rejects_a_ca_without_key_identifiers(tmp_path: Path) -> None:
    chain, authorities = without_identifiers()
    context = ssl.create_default_context(cadata=authorities.decode())
    with pytest.raises(aiohttp.ClientConnectorCertificateError, match="Key Identifier"):
        await request_over_tls(tmp_path, chain, context)


def of_another_cluster() -> tuple[Chain, bytes]:
    (chain, _), (_, authorities) = ordinary(), ordinary()
    return chain, authorities


def for_another_host() -> tuple[Chain, bytes]:
    root = Signed.make("kubernetes", is_authority=True)
    return (Signed.make("kube-apiserver", root, host="127.0.0.2"),), root.pem


def signed_by_a_non_ca() -> tuple[Chain, bytes]:
    root = Signed.make("kubernetes", is_authority=True)
    leaf = Signed.make("somebody", root)
    return (Signed.make("kube-apiserver", leaf), leaf), root.pem


@pytest.mark.parametrize(
    "make",
    [of_another_cluster, for_another_host, signed_by_a_non_ca],
    ids=lambda make: make.__name__,
)
async def test_invalid_certificate_is_rejected_unless_verification_is_off(
    tmp_path: Path, make: Callable[[], tuple[Chain, bytes]]
) -> None:
    chain, authorities = make()
    with pytest.raises(aiohttp.ClientConnectorCertificateError):
        await request_over_tls(tmp_path, chain, TlsSettings(authorities.decode()))
    assert (
        await request_over_tls(
            tmp_path, chain, TlsSettings(authorities.decode(), is_verified=False)
        )
        == "ok"
    )


async def request_over_tls(folder: Path, chain: Chain, trust: TlsSettings | ssl.SSLContext) -> str:
    """Return the response of a server that presents ``chain``."""
    application = web.Application()

    async def answer(_: web.Request) -> web.Response:
        return web.Response(text="ok")

    application.router.add_get("/", answer)
    context = tls_context(trust) if isinstance(trust, TlsSettings) else trust
    async with (
        serving(application, server_context(folder, *chain)) as port,
        aiohttp.ClientSession(connector=make_connector()) as session,
        session.get(f"https://{HOST}:{port}", ssl=context) as response,
    ):
        return await response.text()


# --- dead connections ---------------------------------------------------------------------------


TCP_OPTIONS: Final = ("TCP_KEEPIDLE", "TCP_KEEPINTVL", "TCP_KEEPCNT", "TCP_USER_TIMEOUT")


@needs_linux("TCP_KEEPIDLE and TCP_USER_TIMEOUT")
async def test_connections_use_tcp_keepalive(tmp_path: Path) -> None:
    chain, authorities = ordinary()

    async def begin(request: web.Request) -> web.StreamResponse:
        response = web.StreamResponse()
        await response.prepare(request)
        await asyncio.get_running_loop().create_future()
        return response

    application = web.Application()
    application.router.add_get("/", begin)
    async with (
        serving(application, server_context(tmp_path, *chain)) as port,
        aiohttp.ClientSession(connector=make_connector()) as session,
        session.get(
            f"https://{HOST}:{port}", ssl=tls_context(TlsSettings(authorities.decode()))
        ) as response,
    ):
        assert response.connection is not None
        assert response.connection.transport is not None
        live = response.connection.transport.get_extra_info("socket")
        assert live.getsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE)
        idle, interval, count, patience = (
            live.getsockopt(socket.IPPROTO_TCP, getattr(socket, name)) for name in TCP_OPTIONS
        )
    # A dead connection is detected within a minute, with or without data in flight.
    assert idle + interval * count < 60
    assert patience == 1000 * (idle + interval * count)


async def test_closing_the_session_closes_a_watch_whose_server_is_slow(tmp_path: Path) -> None:
    chain, authorities = ordinary()
    accepted = []

    async def start_watch_and_stall(reader, writer):
        accepted.append(writer)
        await reader.readuntil(b"\r\n\r\n")
        writer.write(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n")
        writer.transport._ssl_protocol._transport.pause_reading()  # TLS shutdown gets no reply

    tls = server_context(tmp_path, *chain)
    async with await asyncio.start_server(start_watch_and_stall, HOST, 0, ssl=tls) as server:
        url = f"https://{HOST}:{server.sockets[0].getsockname()[1]}"
        try:
            async with aiohttp.ClientSession(connector=make_connector()) as session:
                watch = await session.get(url, ssl=tls_context(TlsSettings(authorities.decode())))
                client_socket = watch.connection.transport.get_extra_info("socket")
                watch.close()
                assert client_socket.fileno() != -1
            assert client_socket.fileno() == -1
        finally:
            for writer in accepted:
                writer.transport.abort()


@pytest.mark.slow
def test_an_api_server_that_vanishes_is_noticed() -> None:
    if os.geteuid() != 0 or shutil.which("unshare") is None or shutil.which("ip") is None:
        skip_or_fail("a network of its own needs root, unshare and ip")
    command = ["unshare", "--net", sys.executable, "-m", "tests.cluster.blackhole"]
    run = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=True)
    assert run.stdout.startswith("Unreachable: ")
