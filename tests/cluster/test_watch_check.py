"""An informer recovers from a restore of etcd, and leaves an API server that has lost etcd."""

import asyncio
from contextlib import suppress

import pytest
import yaml
from aiohttp import web
from structlog.testing import capture_logs

from cluster import _watch_check, informer
from cluster.client import Cluster
from cluster.key import Key
from cluster.kubeconfig import find_kubeconfig
from cluster.resources import PODS
from cluster.store import Store
from controller.metrics import Metrics
from tests.patience import PATIENCE


class ApiServers:
    """API servers behind a balancer. Watches end on time, but deliver nothing."""

    def __init__(self):
        self.revision, self.pods = 100, {"old": 90}
        self.oldest_watchable = 0
        self.is_down = False
        self.lists, self.watches = 0, 0
        self._connections, self._without_etcd, self._status = set(), set(), None

    def lose_etcd(self, status):
        """Fail the server that all connections use. Consistent reads get ``status``, or hang."""
        self._without_etcd, self._status = set(self._connections), status

    async def handle(self, request):
        self._connections.add(request.transport)
        has_etcd, query = request.transport not in self._without_etcd, request.query
        if self.is_down:
            request.transport.abort()
            return web.Response()
        if "watch" in query:
            self.watches += 1
            is_expired = int(query["resourceVersion"]) < self.oldest_watchable
            await asyncio.sleep(0.01)
            return web.Response(status=410 if is_expired else 200)
        if query.get("resourceVersion") == "0":
            return web.json_response({"hasEtcd": has_etcd})
        if not has_etcd:
            return web.Response(status=self._status or await asyncio.Future())
        self.lists += query["limit"] != "1"
        items = [
            {"metadata": {"name": name, "uid": name, "resourceVersion": str(version)}}
            for name, version in self.pods.items()
        ]
        metadata = {"resourceVersion": str(self.revision)}
        return web.json_response({"metadata": metadata, "items": items})


class Watcher:
    def __init__(self, cluster):
        self.cluster, self._metrics = cluster, Metrics()
        failures = self._metrics.reading_failures
        self.informer = informer.Informer(
            cluster, PODS, bytes, Store(), lambda _: None, failures, namespace="shop"
        )

    def pods(self):
        return {each.key.name: each.version for each in self.informer.store}

    def stalls(self):
        name, labels = "usher_controller_reading_failures_total", {"resource": str(PODS)}
        return self._metrics.registry.get_sample_value(name, labels | {"kind": "Silent"}) or 0


async def until(condition):
    async with asyncio.timeout(PATIENCE):
        while not condition():  # noqa: ASYNC110 - the informer has no event for these
            await asyncio.sleep(0.01)


@pytest.fixture
def servers():
    return ApiServers()


@pytest.fixture
async def watcher(servers, aiohttp_server, tmp_path, monkeypatch):
    monkeypatch.setattr(informer, "_SHORT_WATCH", 0)
    monkeypatch.setattr(informer, "_FIRST_BACKOFF", 0.01)
    application = web.Application()
    application.router.add_get("/api/v1/namespaces/shop/{path:.*}", servers.handle)
    server = await aiohttp_server(application)
    kubeconfig = {
        "current-context": "c",
        "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}],
        "clusters": [{"name": "c", "cluster": {"server": f"http://127.0.0.1:{server.port}"}}],
        "users": [{"name": "u", "user": {"token": "secret"}}],
    }
    (tmp_path / "kubeconfig").write_text(yaml.safe_dump(kubeconfig))
    async with Cluster(find_kubeconfig(tmp_path / "kubeconfig", "", {}), "usher-test") as cluster:
        watcher = Watcher(cluster)
        running = asyncio.create_task(watcher.informer.run())
        await until(lambda: watcher.informer.is_watching)
        yield watcher
        running.cancel()
        with suppress(asyncio.CancelledError):
            await running


async def test_healthy_watch_is_renewed_without_a_list(servers, watcher):
    servers.revision += 50
    await until(lambda: servers.watches > 5)
    assert (servers.lists, watcher.stalls()) == (1, 0)


@pytest.mark.parametrize("revision", [50, 1_000_000], ids=["lower revision", "raised revision"])
async def test_restore_is_reported_and_replaces_the_cache(servers, watcher, revision):
    with capture_logs() as logs:
        servers.revision = servers.oldest_watchable = revision
        servers.pods = {"old": 30, "restored": 40}
        await until(lambda: watcher.pods() == servers.pods)
    (warning,) = (each for each in logs if each["log_level"] == "warning")
    assert warning["event"] == f"the watch of {PODS} has stalled"
    assert "etcd was restored" in warning["error"]
    assert (watcher.stalls(), watcher.informer.not_ready_reason) == (1, None)


async def test_restore_is_found_even_if_its_revision_has_caught_up_during_the_outage(
    servers, watcher, monkeypatch
):
    delays = []

    async def back_off(seconds):
        delays.append(seconds)
        servers.is_down = len(delays) < 2

    monkeypatch.setattr(informer, "sleep", back_off)
    servers.is_down, servers.revision, servers.pods = True, 101, {"restored": 40}
    await until(lambda: "restored" in watcher.pods())
    assert watcher.pods() == servers.pods


@pytest.mark.parametrize("status", [None, 504], ids=["hangs", "fails"])
async def test_all_connections_leave_an_api_server_that_has_lost_etcd(
    servers, watcher, monkeypatch, status
):
    async def read_from_cache():
        return await watcher.cluster.get(PODS, Key("shop", "old"), is_cache_enough=True)

    monkeypatch.setattr(_watch_check, "_CHECK_SECONDS", 0.5)
    await read_from_cache()
    servers.lose_etcd(status)
    servers.revision, servers.pods = 110, {"new": 105}
    await until(lambda: watcher.pods() == servers.pods)
    assert watcher.stalls() > 0
    assert await read_from_cache() == {"hasEtcd": True}
