"""An informer recovers from a restore of etcd, and leaves an API server that has lost etcd."""

import asyncio
import json
from collections import Counter
from contextlib import asynccontextmanager

import pytest
import yaml
from aiohttp import web
from structlog.testing import capture_logs

from cli.status.live import StatusCache
from cluster.caches import informer
from cluster.caches.store import Store
from cluster.caches.watch_check import check_watch
from cluster.client import PROBE, Cluster
from cluster.connection import transport
from cluster.connection.kubeconfig import find_kubeconfig
from cluster.resources import NODES, PODS
from controller.metrics import Metrics
from drain.objects.key import Key
from tests.patience import PATIENCE


class ApiServers:
    """API servers behind a balancer. Watches end on time. Without etcd, they deliver nothing."""

    def __init__(self):
        self.revision, self.pods = 100, {"old": 90}
        self.oldest_watchable = 0
        self.is_down = False
        self.lists, self.watches = 0, 0
        self.checks = []
        """The path and field selector of each list of one object."""
        self.watches_by_fields = Counter()
        self.write_has_arrived, self.write_may_end = asyncio.Event(), asyncio.Event()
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
            return await self._watch(query, has_etcd=has_etcd)
        if request.method == "PATCH":
            self.write_has_arrived.set()
            await self.write_may_end.wait()
            return web.json_response({"isWritten": True})
        if query.get("resourceVersion") == "0":
            return web.json_response({"hasEtcd": has_etcd})
        if not has_etcd:
            return web.Response(status=self._status or await asyncio.Future())
        if query["limit"] == "1":
            self.checks.append((request.path, query.get("fieldSelector")))
        else:
            self.lists += 1
        metadata = {"resourceVersion": str(self.revision)}
        return web.json_response({"metadata": metadata, "items": self._pods_after(0)})

    async def _watch(self, query, *, has_etcd):
        self.watches += 1
        self.watches_by_fields[query.get("fieldSelector")] += 1
        version = int(query["resourceVersion"])
        if version < self.oldest_watchable:
            return web.Response(status=410)
        pods = self._pods_after(version) if has_etcd else []
        await asyncio.sleep(0.01)
        lines = (json.dumps({"type": "ADDED", "object": each}) + "\n" for each in pods)
        return web.Response(text="".join(lines))

    def _pods_after(self, start):
        return [
            {"metadata": {"name": name, "uid": name, "resourceVersion": str(version)}}
            for name, version in self.pods.items()
            if version > start
        ]


class Watcher:
    def __init__(self, cluster):
        self.cluster, self._metrics = cluster, Metrics()
        failures = self._metrics.reading_failures
        self.informer = informer.Informer(
            cluster, PODS, bytes, Store(), lambda _: None, failures, namespace="shop"
        )

    def pods(self):
        return cached_pods(self.informer)

    def stalls(self):
        name, labels = "usher_controller_reading_failures_total", {"resource": str(PODS)}
        return self._metrics.registry.get_sample_value(name, labels | {"kind": "Silent"}) or 0


def cached_pods(pod_informer):
    return {each.key.name: each.version for each in pod_informer.store}


@asynccontextmanager
async def running(*informers):
    tasks = [asyncio.create_task(each.run()) for each in informers]
    try:
        await until(lambda: all(each.is_watching for each in informers))
        yield
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks)


async def until(condition):
    async with asyncio.timeout(PATIENCE):
        while not condition():  # noqa: ASYNC110 - the informer has no event for these
            await asyncio.sleep(0.01)


@pytest.fixture
def servers():
    return ApiServers()


@pytest.fixture
async def cluster(servers, aiohttp_server, tmp_path, monkeypatch):
    monkeypatch.setattr(informer, "_SHORT_WATCH", 0)
    monkeypatch.setattr(informer, "_FIRST_BACKOFF", 0.01)
    application = web.Application()
    application.router.add_route("*", "/api/v1/{path:.*}", servers.handle)
    server = await aiohttp_server(application)
    kubeconfig = {
        "current-context": "c",
        "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}],
        "clusters": [{"name": "c", "cluster": {"server": f"http://127.0.0.1:{server.port}"}}],
        "users": [{"name": "u", "user": {"token": "secret"}}],
    }
    (tmp_path / "kubeconfig").write_text(yaml.safe_dump(kubeconfig))
    async with Cluster(find_kubeconfig(tmp_path / "kubeconfig", "", {}), "usher-test") as cluster:
        yield cluster


@pytest.fixture
async def watcher(cluster):
    watcher = Watcher(cluster)
    async with running(watcher.informer):
        yield watcher


@pytest.fixture
async def node_informers(cluster):
    """The pod informers of a drain of three nodes."""
    fields = [f"spec.nodeName={node}" for node in "abc"]
    informers = StatusCache(cluster, "", (), bytes, None, pod_fields=fields)._pods
    async with running(*informers):
        yield informers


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


@pytest.mark.parametrize("status", [None, 500, 504], ids=["hangs", "fails", "times out"])
async def test_all_connections_leave_an_api_server_that_has_lost_etcd_without_a_list(
    servers, watcher, monkeypatch, status
):
    def read_from_cache():
        return watcher.cluster.get(PODS, Key("shop", "old"), is_cache_enough=True)

    write = asyncio.create_task(watcher.cluster.merge(PODS, Key("shop", "old"), {}))
    await until(servers.write_has_arrived.is_set)
    await read_from_cache()  # leaves an idle connection beside the write's
    with monkeypatch.context() as patch:
        patch.setattr(transport, "_TIMEOUT_SECONDS", 0.5)
        checks = len(servers.checks)
        await until(lambda: len(servers.checks) > checks + 1)  # now each check has that timeout
        async with asyncio.timeout(PATIENCE):
            while not watcher.stalls():  # on a busy machine, the watch may just be reconnecting
                servers.lose_etcd(status)
                await asyncio.sleep(0.01)
    servers.revision, servers.pods = 110, {"old": 90, "new": 105}
    await until(lambda: watcher.pods() == servers.pods)
    assert servers.lists == 1

    servers.write_may_end.set()
    assert await write == {"isWritten": True}
    assert await asyncio.gather(read_from_cache(), read_from_cache()) == [{"hasEtcd": True}] * 2


@pytest.mark.parametrize("status", [502, 503])
async def test_outage_behind_a_proxy_causes_a_list(servers, watcher, status):
    servers.lose_etcd(status)
    servers.revision, servers.pods = 101, {"restored": 40}
    await until(lambda: watcher.pods() == servers.pods)
    assert servers.lists == 2


@pytest.mark.parametrize(
    ("resource", "namespace", "path", "fields"),
    [
        (PODS, "", f"/api/v1/namespaces/{PROBE}/pods", f"metadata.name={PROBE}"),
        (PODS, "shop", "/api/v1/namespaces/shop/pods", f"metadata.name={PROBE}"),
        (NODES, "", "/api/v1/nodes", None),
    ],
    ids=["all pods", "one namespace", "cluster-scoped"],
)
async def test_check_of_pods_reads_one_key(servers, cluster, resource, namespace, path, fields):
    await check_watch(cluster, resource, namespace, servers.revision)
    assert servers.checks == [(path, fields)]


async def test_drain_checks_once_for_all_nodes(servers, node_informers):
    await until(lambda: min(servers.watches_by_fields.values()) > 5)
    assert 0 < len(servers.checks) <= servers.watches_by_fields["spec.nodeName=a"]
    assert servers.lists == len(node_informers)


async def test_one_check_finds_a_restore_for_all_nodes(servers, node_informers):
    servers.revision, servers.pods = 50, {"restored": 40}
    await until(lambda: all(cached_pods(each) == {"restored": 40} for each in node_informers))
    assert servers.lists >= 2 * len(node_informers)


async def test_watches_of_all_nodes_leave_an_api_server_that_has_lost_etcd(servers, node_informers):
    servers.lose_etcd(504)
    servers.revision, servers.pods = 110, {"old": 90, "new": 105}
    await until(lambda: all(cached_pods(each) == servers.pods for each in node_informers))
    assert servers.lists == len(node_informers)
