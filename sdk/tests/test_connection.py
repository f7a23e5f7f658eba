"""TLS, tokens, broken watches and leader election, against a fake API server on loopback."""

import asyncio
import json
import socket
import ssl
import sys
from datetime import UTC, datetime, timedelta
from ipaddress import ip_address

import pytest
from aiohttp import web
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from kubernetes_asyncio import client, config
from kubernetes_asyncio.config import incluster_config
from usher_responder import _client, _connection, _election, connect
from usher_responder._client import ClusterEvictions
from usher_responder._election import LeaseElection, LeaseLostError
from usher_responder.evictions import (
    ClusterError,
    ForbiddenError,
    MissingError,
    UndecidedForbiddenError,
)
from usher_responder.protocol import Pod


def write_certificates(folder):
    """None of them has key identifiers, like those of older EKS clusters."""
    issuers = {"root": "root", "middle": "root", "leaf": "middle", "other": "other"}
    keys = {name: ec.generate_private_key(ec.SECP256R1()) for name in issuers}
    names = {name: x509.Name.from_rfc4514_string(f"CN={name}") for name in issuers}
    validity = (datetime.now(UTC) - timedelta(1), datetime.now(UTC) + timedelta(1))
    address = x509.SubjectAlternativeName([x509.IPAddress(ip_address("127.0.0.1"))])
    for name, issuer in issuers.items():
        certificate = (
            x509.CertificateBuilder(
                names[issuer], names[name], keys[name].public_key(), 1, *validity
            )
            .add_extension(x509.BasicConstraints(name != "leaf", None), critical=True)
            .add_extension(address, critical=False)
            .sign(keys[issuer], hashes.SHA256())
        )
        (folder / name).write_bytes(certificate.public_bytes(Encoding.PEM))
    key = keys["leaf"].private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    chain = (folder / "leaf").read_bytes() + (folder / "middle").read_bytes()
    (folder / "server").write_bytes(key + chain)


class ApiServer:
    def __init__(self, folder):
        self.folder, self.port = folder, 0
        self.lease = {"metadata": {"resourceVersion": "1"}, "spec": {}}
        self.is_hanging = False
        self.headers = []
        self.answers = []
        """The next responses. None never comes."""
        self.peers = []
        self.set_token("first")

    def set_token(self, token):
        (self.folder / "token").write_text(token)

    def kubeconfig(self, ca="root", **user):
        cluster = {"server": f"https://127.0.0.1:{self.port}", "certificate-authority": ca}
        document = {
            "current-context": "a",
            "contexts": [{"name": "a", "context": {"cluster": "a", "user": "a"}}],
            "clusters": [{"name": "a", "cluster": cluster}],
            "users": [{"name": "a", "user": user or {"tokenFile": "token"}}],
        }
        (self.folder / "config").write_text(json.dumps(document))
        return self.folder / "config"

    def store_lease(self, spec):
        version = int(self.lease["metadata"]["resourceVersion"]) + 1
        self.lease = {"metadata": {"resourceVersion": str(version)}, "spec": spec}

    async def handle(self, request):
        self.headers += request.headers.items()
        self.peers.append(request.transport.get_extra_info("peername"))
        if self.answers:
            answer = self.answers.pop(0)
            return await asyncio.Event().wait() if answer is None else answer
        if self.is_hanging:
            await asyncio.Event().wait()
        if "watch" in request.query:
            return web.Response(text='{"type": "ADDED", "obj')
        if request.method == "PUT":
            lease = await request.json()
            if lease["metadata"] != self.lease["metadata"]:
                return web.json_response({"message": "the object has been modified"}, status=409)
            self.store_lease(lease["spec"])
        seen = request.headers["Authorization"].removeprefix("Bearer ")
        return web.json_response(self.lease | {"items": [], "token": seen})


@pytest.fixture
async def server(aiohttp_server, tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    monkeypatch.delenv("KUBECONFIG", raising=False)
    monkeypatch.delenv("KUBERNETES_SERVICE_HOST", raising=False)
    monkeypatch.setattr(client.Configuration, "_default", None)
    write_certificates(tmp_path)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "server")
    fake, app = ApiServer(tmp_path), web.Application()
    app.router.add_route("*", "/{path:.*}", fake.handle)
    fake.port = (await aiohttp_server(app, ssl=context)).port
    return fake


async def token_sent(api):
    return (await ClusterEvictions(client.CustomObjectsApi(api), "db").get("db", "a"))["token"]


async def test_uses_and_reloads_the_service_account(server, monkeypatch):
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "127.0.0.1")
    monkeypatch.setenv("KUBERNETES_SERVICE_PORT", str(server.port))
    monkeypatch.setattr(incluster_config, "SERVICE_TOKEN_FILENAME", str(server.folder / "token"))
    monkeypatch.setattr(incluster_config, "SERVICE_CERT_FILENAME", str(server.folder / "root"))
    monkeypatch.setattr(incluster_config, "TOKEN_REFRESH_PERIOD", timedelta())
    async with connect() as api, client.ApiClient() as handlers_own:
        assert await token_sent(api) == "first"
        server.set_token("second")
        assert await token_sent(api) == await token_sent(handlers_own) == "second"


@pytest.mark.parametrize("source", ["tokenFile", "exec"])
async def test_reloads_kubeconfig_tokens_and_survives_a_failed_reload(server, monkeypatch, source):
    monkeypatch.setattr(_connection, "_TOKEN_RELOAD_SECONDS", 0)
    version, file = "client.authentication.k8s.io/v1", server.folder / "token"
    script = (
        f"import json; print(json.dumps(dict(apiVersion='{version}', kind='ExecCredential', "
        f"status=dict(token=open('{file}').read()))))"
    )
    plugin = {"apiVersion": version, "command": sys.executable, "args": ["-c", script]}
    async with connect(server.kubeconfig(**({"exec": plugin} if source == "exec" else {}))) as api:
        server.set_token("second\n")
        assert await token_sent(api) == "second"
        file.unlink()
        assert await token_sent(api) == "second"


async def test_impersonation_is_never_dropped(server):
    user = {"as": "ops", "as-uid": "7", "as-groups": ["a", "b"], "as-user-extra": {"a/b": ["c"]}}
    async with connect(server.kubeconfig(tokenFile="token", **user)) as api:
        await token_sent(api)
        async with client.ApiClient() as handlers_own:
            with pytest.raises(ClusterError, match="impersonates a user"):
                await token_sent(handlers_own)
    assert [each for each in server.headers if each[0].startswith("Impersonate-")] == [
        ("Impersonate-User", "ops"),
        ("Impersonate-Uid", "7"),
        ("Impersonate-Group", "a"),
        ("Impersonate-Group", "b"),
        ("Impersonate-Extra-a%2Fb", "c"),
    ]


async def test_uses_an_oidc_id_token_and_never_sends_the_refresh_token(server):
    settings = dict.fromkeys(("client-id", "client-secret", "refresh-token"), "x")
    settings["idp-issuer-url"] = f"https://127.0.0.1:{server.port}"
    user = {"auth-provider": {"name": "oidc", "config": settings}}
    with pytest.raises(config.ConfigException, match="does not refresh"):
        await connect(server.kubeconfig(**user)).__aenter__()
    assert not server.headers
    settings["id-token"] = "e30.e30.e30"
    async with connect(server.kubeconfig(**user)) as api:
        assert await token_sent(api) == "e30.e30.e30"


async def test_truncated_watch_event_is_a_retryable_error(server):
    async with (
        connect(server.kubeconfig()) as api,
        ClusterEvictions(client.CustomObjectsApi(api), "db").follow("a.io/b", read=dict) as (
            _,
            events,
        ),
    ):
        with pytest.raises(ClusterError, match="truncated"):
            await anext(events)


@pytest.mark.parametrize("body", [{"type": "ERROR", "object": {"code": 500}}, {"error": "proxy"}])
async def test_watch_error_of_any_shape_is_retryable(server, body):
    async with (
        connect(server.kubeconfig()) as api,
        ClusterEvictions(client.CustomObjectsApi(api), "db").follow("a.io/b", read=dict) as (
            _,
            events,
        ),
    ):
        server.answers = [web.json_response(body)]
        with pytest.raises(ClusterError):
            await anext(events)


async def test_connections_detect_a_dead_peer(server):
    async with connect(server.kubeconfig()) as api:
        await token_sent(api)
        (idle,) = api.rest_client.pool_manager.connector._conns.values()
        ((pooled, _),) = idle
        sock = pooled.transport.get_extra_info("socket")
        assert sock.getsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE)
        if sys.platform == "linux":
            assert sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE) == 20
            assert sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT) == 40_000


@pytest.mark.parametrize(("status", "is_reused"), [(409, True), (500, False), (None, False)])
async def test_no_connection_is_reused_after_a_server_error_or_timeout(
    server, monkeypatch, status, is_reused
):
    async with connect(server.kubeconfig()) as api:
        await asyncio.gather(*(token_sent(api) for _ in range(3)))
        server.answers = [web.Response(status=status, text="error") if status else None]
        with monkeypatch.context() as patch:
            patch.setattr(_client, "REQUEST_SECONDS", 30 if status else 0.2)
            with pytest.raises(ClusterError):
                await token_sent(api)
        server.answers = []
        await token_sent(api)
    assert (server.peers[-1] in server.peers[:-1]) is is_reused


@pytest.mark.parametrize(
    ("body", "is_missing"),
    [
        (json.dumps({"message": 'evictions.lifecycle.k8s.io "a" not found'}), True),
        (json.dumps({"message": "the server could not find the requested resource"}), False),
        ("404 page not found", False),
    ],
)
async def test_unserved_resource_is_no_missing_object(server, body, is_missing):
    server.answers = [web.Response(status=404, text=body)]
    async with connect(server.kubeconfig()) as api:
        with pytest.raises(ClusterError) as raised:
            await token_sent(api)
    assert isinstance(raised.value, MissingError) is is_missing


@pytest.mark.parametrize("was_granted", [False, True])
async def test_permission_is_missing_if_never_granted_and_refused_for_seconds(
    server, monkeypatch, was_granted
):
    pod, is_undecided = Pod("db", "db-0", "u"), []
    async with connect(server.kubeconfig()) as api:
        evictions = ClusterEvictions(client.CustomObjectsApi(api), "db")
        if was_granted:
            stored = {"metadata": {"uid": "u"}, "spec": {"containers": []}, "status": {}}
            server.answers = [web.json_response(stored)]
            await evictions.get_pod(pod)
        for seconds in (0, 4, 5):
            monkeypatch.setattr(_client, "monotonic", lambda now=seconds: now)
            server.answers = [web.Response(status=403)]
            with pytest.raises(ForbiddenError) as raised:
                await evictions.get_pod(pod)
            is_undecided.append(isinstance(raised.value, UndecidedForbiddenError))
    assert is_undecided == [True, True, was_granted]


@pytest.mark.parametrize("cause", ["taken over", "API server hangs"])
async def test_takes_an_expired_lease_and_stops_when_it_is_lost(server, monkeypatch, cause):
    monkeypatch.setattr(_election, "_RETRY_SECONDS", 0.05)
    monkeypatch.setattr(_election, "_RENEW_DEADLINE_SECONDS", 600 if cause == "taken over" else 0.5)
    server.lease["spec"] = {"holderIdentity": "crashed", "leaseDurationSeconds": 1}
    stopped = asyncio.Event()

    async def lead():
        server.store_lease({"holderIdentity": "another replica"})
        server.is_hanging = cause != "taken over"
        try:
            await asyncio.Event().wait()
        finally:
            stopped.set()

    # The limit is below the longer renewal deadline, so that only the takeover can end that case.
    async with connect(server.kubeconfig()) as api, asyncio.timeout(60):
        with pytest.raises(LeaseLostError, match="db/failover"):
            await LeaseElection(client.CustomObjectsApi(api), "failover", "db").run(lead)
    assert stopped.is_set()


@pytest.mark.parametrize("lease", ["no-namespace", "db.acme.io/failover", "a/b/c", "db/"])
def test_malformed_lease_is_rejected(lease):
    with pytest.raises(ValueError, match="NAMESPACE/NAME"):
        LeaseElection(None, lease, None)
