"""Which address a probe may call, and what it sends and reports."""

import asyncio

import pytest
from aiohttp import web
from yarl import URL

from controller.add_ons.wait_responder import http_probe
from controller.add_ons.wait_responder.http_probe import (
    UnreachableEndpointError,
    ask,
    probe_session,
    probe_url,
)
from rules.model.policies import HttpGet

PORTS = [
    {"name": "admin", "containerPort": 8080},
    {"containerPort": 9090, "protocol": "TCP"},
    {"name": "dns", "containerPort": 53, "protocol": "UDP"},
]


def pod(ip="192.0.2.7", **spec):
    init = [
        {"restartPolicy": "Always", "ports": [{"name": "sidecar", "containerPort": 15000}]},
        {"ports": [{"name": "setup", "containerPort": 7000}]},
    ]
    containers = [{}, {"ports": PORTS}]
    return {
        "spec": {"containers": containers, "initContainers": init, **spec},
        "status": {"podIP": ip},
    }


@pytest.mark.parametrize(
    ("ip", "probe", "url"),
    [
        ("192.0.2.7", HttpGet("admin"), "http://192.0.2.7:8080/"),
        ("192.0.2.7", HttpGet(9090, "/a%2Fb/../c?x=1&y"), "http://192.0.2.7:9090/a%2Fb/../c?x=1&y"),
        ("192.0.2.7", HttpGet("sidecar", "/@example.com"), "http://192.0.2.7:15000/@example.com"),
        ("2001:db8::7", HttpGet(8080, "/safe"), "http://[2001:db8::7]:8080/safe"),
    ],
)
def test_url_has_the_pods_ip_and_a_declared_port(ip, probe, url):
    built = probe_url(pod(ip), probe)
    assert (str(built), built.host) == (url, ip)


@pytest.mark.parametrize(
    "ip",
    [
        *("127.0.0.1", "127.9.9.9", "::1", "::ffff:127.0.0.1", "0.0.0.0", "::"),
        *("169.254.1.1", "::ffff:169.254.1.1", "fe80::1", "fe80::1%eth0"),
    ],
)
def test_http_probe_refuses_a_loopback_or_link_local_address(ip):
    with pytest.raises(UnreachableEndpointError, match="local address"):
        probe_url(pod(ip), HttpGet("admin"))


@pytest.mark.parametrize("ip", ["", "example.com", "0x7f.1", "2130706433"])
def test_http_probe_refuses_a_pod_address_that_is_not_an_ip(ip):
    with pytest.raises(UnreachableEndpointError, match="no IP"):
        probe_url(pod(ip), HttpGet("admin"))


@pytest.mark.parametrize("port", [22, "8080", "dns", 53, "setup", 7000, "", None])
def test_undeclared_port_is_refused(port):
    with pytest.raises(UnreachableEndpointError, match="no such TCP port"):
        probe_url(pod(), HttpGet(port))


def test_http_probe_refuses_a_host_network_pod():
    with pytest.raises(UnreachableEndpointError, match="hostNetwork"):
        probe_url(pod(hostNetwork=True), HttpGet("admin"))


@pytest.fixture
async def server(aiohttp_server):
    async def answer(request):
        server.calls.append(request)
        if request.path == "/hang":
            await asyncio.Event().wait()
        headers = {"Location": "/200", "Set-Cookie": "session=1"}
        return web.Response(status=int(request.path[1:]), headers=headers, text="secret")

    app = web.Application()
    app.router.add_get("/{status}", answer)
    server = await aiohttp_server(app)
    server.calls = []
    return server


@pytest.mark.parametrize("status", [200, 204, 301, 307, 401, 503])
async def test_only_200_passes_and_no_redirect_is_followed(server, status):
    async with probe_session() as session:
        problem = await ask(session, server.make_url(f"/{status}"))
    assert problem == ("" if status == 200 else f"it answered {status}")
    assert len(server.calls) == 1


async def test_probe_uses_no_proxy_credentials_or_cookies(server, monkeypatch, tmp_path):
    netrc = tmp_path / "netrc"
    netrc.write_text(f"machine {server.host} login usher password secret\n")
    monkeypatch.setenv("NETRC", str(netrc))
    monkeypatch.setenv("http_proxy", str(server.make_url("/")))
    monkeypatch.setenv("no_proxy", "")
    async with probe_session() as session:
        for _ in range(2):
            assert await ask(session, server.make_url("/200")) == ""
    assert server.calls[1].raw_path == "/200", "a proxy would get an absolute URL"
    assert not {"Authorization", "Cookie"} & set(server.calls[1].headers)


async def test_hanging_endpoint_times_out(server, monkeypatch):
    monkeypatch.setattr(http_probe, "TIMEOUT_SECONDS", 0.05)
    async with probe_session() as session:
        with pytest.raises(TimeoutError):
            await ask(session, server.make_url("/hang"))


async def test_errors_name_the_cause_but_do_not_quote_the_response():
    async def greet(reader, writer):
        await reader.readuntil(b"\r\n\r\n")
        writer.write(b"SSH-2.0 secret banner\r\n\r\n")
        writer.close()

    async with probe_session() as session:
        async with await asyncio.start_server(greet, "127.0.0.1", 0) as listener:
            url = URL.build(
                scheme="http", host="127.0.0.1", port=listener.sockets[0].getsockname()[1]
            )
            assert await ask(session, url) == "it sent no valid HTTP response"
        assert await ask(session, url) == "cannot connect: Connection refused"
