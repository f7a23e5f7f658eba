"""The server address, CA and credentials are loaded, and reloaded when they change."""

import asyncio
import base64
import json
import os
import subprocess
import sys
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import aclosing
from pathlib import Path
from typing import Any, Final

import pytest
from aiohttp import web
from cryptography import x509

from cluster.client import Cluster
from cluster.connection import configuration as module
from cluster.connection.configuration import Configuration
from cluster.connection.kubeconfig import ConfigurationError, Impersonation, Kubeconfig
from cluster.failures import (
    CredentialsUnavailable,
    Unauthenticated,
    Unreachable,
    UntrustedCertificate,
)
from cluster.resources import PODS
from drain.objects.key import Key
from tests.cluster.authority import HOST, Signed, server_context, serving
from tests.fakes.programs.scripts import write_launcher
from tests.fakes.programs.socks_proxy import socks_proxy

KEY: Final = Key("default", "web")
OTHER: Final = Signed.make("another", is_authority=True)
EVENT: Final = b'{"type":"ADDED","object":{"metadata":{"name":"a","resourceVersion":"7"}}}\n'


class Server:
    """An API server over TLS whose certificate and accepted token can change while it runs."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self.clients = Signed.make("clients", is_authority=True)
        self.authority = Signed.make("kubernetes", is_authority=True)
        self._context = server_context(folder, self._leaf(), asks=self.clients)
        self.port = 0
        self.token = "secret"
        self.asked_by: list[str] = []
        """The certificate or token of each request."""
        self.news = asyncio.Event()

    def _leaf(self) -> Signed:
        return Signed.make("kube-apiserver", self.authority)

    def move_to(self, authority: Signed) -> None:
        """New connections see a certificate of ``authority``."""
        self.authority = authority
        leaf = self._leaf()
        file = self._folder / "server.pem"
        file.write_bytes(leaf.key_pem + leaf.pem)
        self._context.load_cert_chain(file)

    async def answer(self, request: web.Request) -> web.StreamResponse:
        assert request.transport is not None
        shown = request.transport.get_extra_info("ssl_object").getpeercert(binary_form=True)
        if shown:
            self.asked_by.append(x509.load_der_x509_certificate(shown).subject.rfc4514_string())
        else:
            self.asked_by.append(request.headers["Authorization"])
            if self.asked_by[-1] != f"Bearer {self.token}":
                return web.json_response({"message": "Unauthorized"}, status=401)
        if "watch" in request.query:
            return await self._watch(request)
        # Each request comes by a connection of its own.
        return web.json_response({"kind": "Pod"}, headers={"Connection": "close"})

    async def _watch(self, request: web.Request) -> web.StreamResponse:
        response = web.StreamResponse()
        await response.prepare(request)
        await response.write(EVENT)
        await self.news.wait()
        await response.write(EVENT)
        return response

    async def run(self) -> AsyncIterator[None]:
        application = web.Application()
        application.router.add_route("*", "/{path:.*}", self.answer)
        async with serving(application, self._context) as self.port:
            yield


@pytest.fixture
async def server(tmp_path: Path) -> AsyncIterator[Server]:
    server = Server(tmp_path)
    async for _ in server.run():
        yield server


class Client:
    """The files of a kubeconfig or of an in-cluster configuration."""

    def __init__(self, server: Server, folder: Path) -> None:
        self.folder = folder
        self._server = server
        self.file: Path | None = folder / "kubeconfig"
        self.cluster: dict[str, Any] = {}
        self.user: dict[str, Any] = {"token": "secret"}

    @property
    def kubeconfig(self) -> Kubeconfig | None:
        return Kubeconfig((self.file,), "c") if self.file else None

    def write(self) -> None:
        cluster = {"server": f"https://{HOST}:{self._server.port}", **self.cluster}
        content = {
            "current-context": "c",
            "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}],
            "clusters": [{"name": "c", "cluster": cluster}],
            "users": [{"name": "u", "user": self.user}],
        }
        assert self.file is not None
        self.file.write_text(json.dumps(content))


@pytest.fixture
def client(server: Server, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Client:
    for name in ("HTTPS_PROXY", "HTTP_PROXY", "NO_PROXY"):
        monkeypatch.delenv(name, raising=False)
        monkeypatch.delenv(name.lower(), raising=False)
    monkeypatch.setattr(module, "SERVICE_ACCOUNT", tmp_path)
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", HOST)
    monkeypatch.setenv("KUBERNETES_SERVICE_PORT", str(server.port))
    return Client(server, tmp_path)


@pytest.fixture
def reload_every_request(monkeypatch: pytest.MonkeyPatch) -> None:
    """Check the files before each request, instead of once a minute."""
    monkeypatch.setattr(module, "_RELOAD_SECONDS", 0.0)


def encoded(content: bytes) -> str:
    return base64.b64encode(content).decode()


async def ask(cluster: Cluster) -> str:
    return str((await cluster.get(PODS, KEY))["kind"])


# --- the authority of the API server ------------------------------------------------------------


def use_ca_file(client: Client, authority: Signed) -> None:
    (client.folder / "ca.pem").write_bytes(authority.pem)
    client.cluster = {"certificate-authority": "ca.pem"}
    client.write()


def use_ca_data(client: Client, authority: Signed) -> None:
    client.cluster = {"certificate-authority-data": encoded(authority.pem)}
    client.write()


def use_in_cluster_ca(client: Client, authority: Signed) -> None:
    client.file = None
    (client.folder / "token").write_text("secret\n")
    (client.folder / "ca.crt").write_bytes(authority.pem)


UseCa = Callable[[Client, Signed], None]
each_ca_source = pytest.mark.parametrize(
    "trusts", [use_ca_file, use_ca_data, use_in_cluster_ca], ids=lambda trusts: trusts.__name__
)


@each_ca_source
async def test_replaced_ca_is_reloaded_without_ending_open_watches(
    server: Server, client: Client, trusts: UseCa
) -> None:
    trusts(client, server.authority)
    async with (
        Cluster(client.kubeconfig, "usher-test") as cluster,
        aclosing(cluster.watch(PODS, "1", opened=lambda: None)) as events,
    ):
        await anext(events)
        assert await ask(cluster) == "Pod"
        server.move_to(OTHER)
        for _ in range(2):
            with pytest.raises(UntrustedCertificate, match="certificate verify failed"):
                await ask(cluster)
        trusts(client, OTHER)
        assert await ask(cluster) == "Pod"  # the first failure triggers the reload
        assert await ask(cluster) == "Pod"
        server.news.set()
        assert (await anext(events)).type == "ADDED"  # this watch predates the change


@each_ca_source
async def test_server_is_rejected_after_its_ca_is_removed(
    server: Server, client: Client, trusts: UseCa, reload_every_request: None
) -> None:
    trusts(client, server.authority)
    async with Cluster(client.kubeconfig, "usher-test") as cluster:
        assert await ask(cluster) == "Pod"
        trusts(client, OTHER)
        with pytest.raises(UntrustedCertificate):
            await ask(cluster)


async def test_ca_file_is_not_reread_for_every_request(server: Server, client: Client) -> None:
    use_ca_file(client, server.authority)
    async with Cluster(client.kubeconfig, "usher-test") as cluster:
        use_ca_file(client, OTHER)
        assert await ask(cluster) == "Pod"


@pytest.mark.parametrize("content", [b"", b"nonsense", b"-----BEGIN CERTIFICATE-----\nAAAA\n"])
async def test_half_written_ca_file_keeps_the_previous_ca(
    server: Server, client: Client, reload_every_request: None, content: bytes
) -> None:
    use_in_cluster_ca(client, server.authority)
    async with Cluster(None, "usher-test") as cluster:
        (client.folder / "ca.crt").write_bytes(content)
        assert await ask(cluster) == "Pod"
        (client.folder / "ca.crt").unlink()
        assert await ask(cluster) == "Pod"
        server.move_to(OTHER)
        with pytest.raises(Unreachable):
            await ask(cluster)
        (client.folder / "ca.crt").write_bytes(OTHER.pem)
        assert await ask(cluster) == "Pod"


# --- credentials --------------------------------------------------------------------------------


def use_token(client: Client, token: str) -> None:
    client.user = {"token": token}
    client.write()


def use_token_file(client: Client, token: str) -> None:
    (client.folder / "own.token").write_text(token)
    client.user = {"tokenFile": "own.token"}
    client.write()


def use_in_cluster_token(client: Client, token: str) -> None:
    client.file = None
    (client.folder / "token").write_text(token + "\n")


def use_token_plugin(client: Client, token: str) -> None:
    answer = {
        "apiVersion": "client.authentication.k8s.io/v1",
        "kind": "ExecCredential",
        "status": {"token": token},
    }
    plugin = client.folder / "plugin"
    write_launcher(plugin, sys.executable, "-c", f"print({json.dumps(answer)!r})")
    client.user = {"exec": {"apiVersion": answer["apiVersion"], "command": str(plugin)}}
    client.write()


UseToken = Callable[[Client, str], None]
each_token_source = pytest.mark.parametrize(
    "shows",
    [use_token, use_token_file, use_in_cluster_token, use_token_plugin],
    ids=lambda shows: shows.__name__,
)


def trusts(client: Client, authority: Signed) -> None:
    """Each way of configuring the CA."""
    use_ca_data(client, authority)
    (client.folder / "ca.crt").write_bytes(authority.pem)


@each_token_source
async def test_token_is_reloaded_after_a_401(
    server: Server, client: Client, shows: UseToken
) -> None:
    trusts(client, server.authority)
    shows(client, "secret")
    async with Cluster(client.kubeconfig, "usher-test") as cluster:
        assert await ask(cluster) == "Pod"
        server.token = "new"
        with pytest.raises(Unauthenticated):
            await ask(cluster)
        shows(client, "new")
        assert await ask(cluster) == "Pod"
        assert [event.type async for event in first_of(cluster)] == ["ADDED"]


@each_token_source
async def test_watch_starts_with_a_reloaded_token(
    server: Server, client: Client, shows: UseToken
) -> None:
    trusts(client, server.authority)
    shows(client, "secret")
    async with Cluster(client.kubeconfig, "usher-test") as cluster:
        server.token = "new"
        shows(client, "new")
        assert [event.type async for event in first_of(cluster)] == ["ADDED"]


async def first_of(cluster: Cluster) -> AsyncIterator[Any]:
    async with aclosing(cluster.watch(PODS, "1", opened=lambda: None)) as events:
        yield await anext(events)


@pytest.mark.parametrize("shows", [use_token, use_token_file, use_in_cluster_token])
async def test_a_new_token_is_used_before_the_old_one_is_refused(
    server: Server, client: Client, reload_every_request: None, shows: UseToken
) -> None:
    trusts(client, server.authority)
    shows(client, "secret")
    async with Cluster(client.kubeconfig, "usher-test") as cluster:
        await ask(cluster)
        shows(client, "new")
        server.token = "new"
        await ask(cluster)
    assert server.asked_by == ["Bearer secret", "Bearer new"]


async def test_concurrent_401s_reload_credentials_once(
    server: Server, client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    loads = 0
    load = Configuration.load

    async def count(self: Configuration) -> Any:
        nonlocal loads
        loads += 1
        return await load(self)

    monkeypatch.setattr(Configuration, "load", count)
    trusts(client, server.authority)
    use_token_plugin(client, "secret")
    async with Cluster(client.kubeconfig, "usher-test") as cluster:
        server.token = "new"
        use_token_plugin(client, "new")
        assert set(await asyncio.gather(*(ask(cluster) for _ in range(10)))) == {"Pod"}
    assert loads == 2  # at the start, and after the first 401


async def test_failed_plugin_runs_again_only_after_a_pause(
    server: Server, client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    now = 0.0
    monkeypatch.setattr("cluster.connection.configuration.monotonic", lambda: now)
    trusts(client, server.authority)
    use_token_plugin(client, "secret")
    async with Cluster(client.kubeconfig, "usher-test") as cluster:
        server.token = "new"
        (client.folder / "plugin").write_text('#!/bin/sh\necho run >> "$0.runs"; exit 1\n')
        for _ in range(5):
            with pytest.raises(CredentialsUnavailable, match="failed with exit code 1"):
                await ask(cluster)
        assert (client.folder / "plugin.runs").read_text() == "run\n"
        use_token_plugin(client, "new")
        now += 10
        assert await ask(cluster) == "Pod"


async def test_replaced_client_certificate_is_used(
    server: Server, client: Client, reload_every_request: None
) -> None:
    def shows(name: str, *, data: bool) -> None:
        own = Signed.make(name, server.clients)
        if data:
            client.user = {
                "client-certificate-data": encoded(own.pem),
                "client-key-data": encoded(own.key_pem),
            }
        else:
            (client.folder / "own.crt").write_bytes(own.pem)
            (client.folder / "own.key").write_bytes(own.key_pem)
            client.user = {"client-certificate": "own.crt", "client-key": "own.key"}
        client.write()

    use_ca_data(client, server.authority)
    shows("a", data=False)
    async with Cluster(client.kubeconfig, "usher-test") as cluster:
        for name, data in (("a", False), ("b", False), ("c", True), ("d", True)):
            shows(name, data=data)
            assert await ask(cluster) == "Pod"
    assert server.asked_by == ["CN=a", "CN=b", "CN=c", "CN=d"]


async def test_new_token_keeps_the_tls_context(server: Server, client: Client) -> None:
    trusts(client, server.authority)
    configuration = Configuration(client.kubeconfig)
    before = await configuration.load()
    use_token(client, "new")
    after = await configuration.load()
    assert (before.authorization, after.authorization) == ("Bearer secret", "Bearer new")
    assert before.context is after.context
    trusts(client, OTHER)
    assert (await configuration.load()).context is not before.context


# --- a proxy on the way -------------------------------------------------------------------------


@pytest.fixture
async def proxy(client: Client) -> AsyncIterator[list[str]]:
    """The addresses that the proxy was asked to connect to."""
    asked: list[str] = []
    tasks: set[asyncio.Task[Any] | None] = set()

    async def pass_on(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        while part := await reader.read(65536):
            writer.write(part)
        writer.close()

    async def connect(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        tasks.add(asyncio.current_task())
        method, place, _ = (await reader.readuntil(b"\r\n\r\n")).split(b" ", 2)
        assert method == b"CONNECT"
        asked.append(place.decode())
        host, _, port = asked[-1].partition(":")
        beyond_reader, beyond = await asyncio.open_connection(host, int(port))
        writer.write(b"HTTP/1.1 200 OK\r\n\r\n")
        try:
            await asyncio.gather(pass_on(reader, beyond), pass_on(beyond_reader, writer))
        except OSError:
            pass  # one side has cut it off
        finally:
            for each in (writer, beyond):
                each.transport.abort()

    async with await asyncio.start_server(connect, HOST, 0) as running:
        client.cluster["proxy-url"] = f"http://{HOST}:{running.sockets[0].getsockname()[1]}"
        yield asked
        for task in filter(None, tasks):
            task.cancel()
        await asyncio.gather(*filter(None, tasks), return_exceptions=True)


async def test_replaced_ca_is_reloaded_behind_a_proxy(
    server: Server, client: Client, proxy: list[str]
) -> None:
    def trusts(authority: Signed) -> None:
        client.cluster["certificate-authority-data"] = encoded(authority.pem)
        client.write()

    trusts(server.authority)
    async with Cluster(client.kubeconfig, "usher-test") as cluster:
        assert await ask(cluster) == "Pod"
        server.move_to(OTHER)
        with pytest.raises(UntrustedCertificate):
            await ask(cluster)
        trusts(OTHER)
        assert await ask(cluster) == "Pod"
    assert set(proxy) == {f"{HOST}:{server.port}"}


# --- settings -----------------------------------------------------------------------------------


async def test_in_cluster_configuration_reads_server_token_and_proxy(
    client: Client, server: Server, monkeypatch: pytest.MonkeyPatch
) -> None:
    use_in_cluster_ca(client, server.authority)
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "fd00::1")
    monkeypatch.setenv("KUBERNETES_SERVICE_PORT", "443")
    monkeypatch.setenv("HTTPS_PROXY", "http://proxy.example:3128")
    access = await Configuration(None).load()
    assert access.server == "https://[fd00::1]:443"
    assert access.authorization == "Bearer secret"
    assert access.proxy == "http://proxy.example:3128"


async def test_kubeconfig_sets_proxy_server_name_and_basic_auth(
    client: Client, server: Server, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HTTPS_PROXY", "http://proxy.example:3128")
    monkeypatch.setenv("NO_PROXY", "*")
    use_ca_data(client, server.authority)
    client.cluster |= {"proxy-url": "http://other.example", "tls-server-name": "kubernetes"}
    client.user = {"username": "jane", "password": "secret"}
    client.write()
    access = await Configuration(client.kubeconfig).load()
    assert access.proxy == "http://other.example"
    assert access.server_name == "kubernetes"
    assert access.authorization == f"Basic {encoded(b'jane:secret')}"


async def test_settings_removed_from_the_kubeconfig_are_dropped_on_reload(
    client: Client, server: Server
) -> None:
    client.cluster |= {"proxy-url": "http://other.example", "insecure-skip-tls-verify": True}
    client.write()
    configuration = Configuration(client.kubeconfig)
    await configuration.load()
    use_ca_data(client, server.authority)
    client.user = {}
    client.write()
    access = await configuration.load()
    assert (access.proxy, access.authorization) == (None, "")
    assert access.context is not None
    assert access.context.check_hostname


@pytest.mark.parametrize(
    ("variables", "files", "words"),
    [
        ({"KUBERNETES_SERVICE_HOST": ""}, {}, "does not run in a pod"),
        ({}, {"token": None}, "No such file"),
        ({}, {"token": b" \n"}, "token is empty"),
        ({}, {"ca.crt": None}, "No such file"),
        ({}, {"ca.crt": b""}, "ca.crt is empty"),
        ({}, {"ca.crt": b"nonsense"}, "no usable configuration"),
    ],
)
async def test_incomplete_in_cluster_configuration_is_an_error(
    server: Server,
    client: Client,
    monkeypatch: pytest.MonkeyPatch,
    variables: Mapping[str, str],
    files: Mapping[str, bytes | None],
    words: str,
) -> None:
    use_in_cluster_ca(client, server.authority)
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    for name, content in files.items():
        if content is None:
            (client.folder / name).unlink()
        else:
            (client.folder / name).write_bytes(content)
    with pytest.raises(ConfigurationError, match=words):
        await Configuration(None).load()


@pytest.mark.parametrize("proxy", ["socks4://a:secret@b:1080", "http://", "http://[b", "a://b"])
async def test_unusable_proxy_url_is_rejected_without_its_password(
    server: Server, client: Client, monkeypatch: pytest.MonkeyPatch, proxy: str
) -> None:
    use_in_cluster_ca(client, server.authority)
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "10.96.0.1")
    monkeypatch.setenv("HTTPS_PROXY", proxy)
    with pytest.raises(ConfigurationError, match="must begin with http://") as caught:
        await Configuration(None).load()
    assert "secret" not in str(caught.value)


def test_servers_do_not_import_kubernetes_asyncio_or_the_socks_library() -> None:
    """The models of kubernetes-asyncio take 35 MiB in each process."""
    program = "import sys, cli.main, controller.app, cluster.admission.lookups, certs.agent\n"
    program += "assert not any(name.startswith('kubernetes_asyncio') for name in sys.modules)\n"
    program += "assert 'python_socks' not in sys.modules"
    subprocess.run([sys.executable, "-c", program], check=True)


async def test_login_prompt_is_shown_while_the_plugin_waits(client: Client, capfd) -> None:
    use_token_plugin(client, "secret")
    script = 'echo "code ABCD" >&2; until [ -e "$0/done" ]; do sleep 0.05; done; exec "$0/plugin"'
    client.user["exec"] |= {"command": "sh", "args": ["-c", script, str(client.folder)]}
    client.write()
    loading = asyncio.create_task(Configuration(client.kubeconfig).load())
    async with asyncio.timeout(120):
        while not os.fstat(2).st_size:  # noqa: ASYNC110 - capfd redirects it to a file
            await asyncio.sleep(0.05)
    assert not loading.done()
    (client.folder / "done").touch()
    assert (await loading).authorization == "Bearer secret"
    assert capfd.readouterr().err == "code ABCD\n"


async def test_missing_plugin_shows_its_install_hint(client: Client) -> None:
    use_token_plugin(client, "secret")
    client.user["exec"] |= {"command": "./missing", "installHint": "Install it\x1b first"}
    client.write()
    with pytest.raises(ConfigurationError, match=r"\nInstall it\\x1b first"):
        await Configuration(client.kubeconfig).load()


async def test_service_account_can_impersonate(server: Server, client: Client) -> None:
    use_in_cluster_ca(client, server.authority)
    access = await Configuration(Kubeconfig((), "", impersonation=Impersonation("bob"))).load()
    assert access.authorization == "Bearer secret"
    assert access.impersonation == (("Impersonate-User", "bob"),)


async def test_oidc_refresh_verifies_the_issuer_and_saves_the_tokens(client: Client) -> None:
    expired, fresh = (f"a.{encoded(json.dumps({'exp': at}).encode())}.c" for at in (1, 2**40))
    used = []

    async def issuer(request: web.Request) -> web.Response:
        if request.method == "GET":
            return web.json_response({"token_endpoint": str(request.url.with_path("/token"))})
        used.append((await request.post())["refresh_token"])
        return web.json_response({"id_token": fresh, "refresh_token": "second"})

    application = web.Application()
    application.router.add_route("*", "/{path:.*}", issuer)
    async with serving(
        application, server_context(client.folder, Signed.make("idp", OTHER))
    ) as port:
        config = {
            "idp-issuer-url": f"https://{HOST}:{port}",
            "client-id": "a",
            "id-token": expired,
            "refresh-token": "first",
        }
        client.user = {"auth-provider": {"name": "oidc", "config": config}}
        client.write()
        with pytest.raises(ConfigurationError, match="certificate verify failed"):
            await Configuration(client.kubeconfig).load()
        config["idp-certificate-authority-data"] = encoded(OTHER.pem)
        client.write()
        for _ in range(2):
            assert (
                await Configuration(client.kubeconfig).load()
            ).authorization == f"Bearer {fresh}"
    assert used == ["first"]
    saved = json.loads(client.file.read_text())["users"][0]["user"]["auth-provider"]["config"]
    assert saved == config | {"id-token": fresh, "refresh-token": "second"}


async def test_oversized_response_of_an_oidc_issuer_is_refused(client: Client) -> None:
    async def issuer(_: web.Request) -> web.Response:
        return web.Response(body=b" " * (2**20 + 1))

    application = web.Application()
    application.router.add_route("*", "/{path:.*}", issuer)
    async with serving(application, None) as port:
        config = {"idp-issuer-url": f"http://{HOST}:{port}", "client-id": "a", "refresh-token": "b"}
        client.user = {"auth-provider": {"name": "oidc", "config": config}}
        client.write()
        with pytest.raises(ConfigurationError, match="larger than 1 MiB; check idp-issuer-url"):
            await Configuration(client.kubeconfig).load()


async def test_oidc_refresh_uses_the_socks_proxy_of_the_environment(client, monkeypatch):
    async def issuer(request):
        return web.json_response({"token_endpoint": str(request.url), "id_token": "fresh"})

    application = web.Application()
    application.router.add_route("*", "/{path:.*}", issuer)
    config = {
        "idp-issuer-url": "https://192.0.2.1",
        "idp-certificate-authority-data": encoded(OTHER.pem),
        "client-id": "a",
        "refresh-token": "first",
    }
    client.user = {"auth-provider": {"name": "oidc", "config": config}}
    client.write()
    context = server_context(client.folder, Signed.make("idp", OTHER, host="192.0.2.1"))
    async with serving(application, context) as port:
        with socks_proxy(port, login=("ops", "secret")) as proxy:
            monkeypatch.setenv("HTTPS_PROXY", f"socks5://{proxy.address}")
            with pytest.raises(ConfigurationError, match=r"oidc: .*authentication.*HTTPS_PROXY"):
                await Configuration(client.kubeconfig).load()
            monkeypatch.setenv("HTTPS_PROXY", f"socks5://ops:secret@{proxy.address}")
            assert (await Configuration(client.kubeconfig).load()).authorization == "Bearer fresh"


async def test_unreadable_token_file_keeps_the_old_token(server, client, reload_every_request):
    trusts(client, server.authority)
    use_token_file(client, "secret")
    async with Cluster(client.kubeconfig, "usher-test") as cluster:
        await ask(cluster)
        (client.folder / "own.token").unlink()
        (client.folder / "own.token").mkdir()
        assert await ask(cluster) == "Pod"
