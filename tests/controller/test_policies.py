"""The controller writes the status of policies from its caches, in virtual time."""

import asyncio
import json
from contextlib import asynccontextmanager
from datetime import UTC, datetime
from types import SimpleNamespace

import structlog
from prometheus_client import Counter
from structlog.testing import capture_logs

from cluster.caches.policy_cache import PolicyCache
from cluster.caches.store import Store, build_cache_entry
from cluster.failures import Forbidden, NotFound
from cluster.resources import CLUSTER_POLICIES, NAMESPACES, POLICIES
from controller.add_ons.policy_status import COUNT_SECONDS, PolicyReconciler
from controller.eviction.caches import read_pod
from rules.model.api import RESPONDERS_ANNOTATION
from rules.rule_parts.installation import WITHOUT_CHART
from tests.fakes import virtual_time
from tests.fakes.lists import FakeLists, Listed

FAILOVER = [{"name": "db.acme.io/failover", "priority": 5000}]
TEAM = {"matchLabels": {"team": "data"}}


class FakeCluster(FakeLists):
    """Lists objects, and records the status writes."""

    time = SimpleNamespace(now=lambda: datetime(2026, 7, 1, tzinfo=UTC))

    def __init__(self):
        self.objects = {POLICIES: {}, CLUSTER_POLICIES: {}, NAMESPACES: {}}
        self.failures = {}
        self.writes = []
        self.lists = 0
        self.pods = Store()
        self._version = 1

    def put(self, resource, name, namespace="", labels=None, **fields):
        self._version += 1
        stored = self.objects[resource].get(name, {"metadata": {"generation": 0}})
        metadata = {
            "name": name,
            "namespace": namespace,
            "uid": f"uid-{name}",
            "labels": labels or {},
            "generation": stored["metadata"]["generation"] + ("spec" in fields),
            "resourceVersion": str(self._version),
        }
        self.objects[resource][name] = stored | {"metadata": metadata} | fields
        return self.objects[resource][name]

    def put_policy(self, name, namespace="", **spec):
        spec = {"podSelector": {"matchLabels": {"app": "db"}}, "responders": FAILOVER, **spec}
        return self.put(POLICIES if namespace else CLUSTER_POLICIES, name, namespace, spec=spec)

    def add_pod(self, namespace, app="db", phase="Running", spec=None, **metadata):
        name = f"pod-{len(self.pods)}"
        metadata |= {"name": name, "uid": name, "namespace": namespace, "labels": {"app": app}}
        document = {"metadata": metadata, "spec": spec or {}, "status": {"phase": phase}}
        self.pods.put(build_cache_entry(document, read_pod(document)))

    def counts(self):
        return [
            (name, each["matchedPods"], each["podsWithoutResponders"]) for name, each in self.writes
        ]

    async def answer_list(self, query):
        self.lists += 1
        if failure := self.failures.get(query.resource):
            raise failure
        return Listed(self.objects[query.resource].values(), str(self._version))

    async def apply(self, resource, key, document, *, subresource, manager):
        assert (subresource, manager) == ("status", "usher-controller")
        assert document["metadata"]["uid"] == f"uid-{key.name}"
        if failure := self.failures.get(key.name):
            raise failure
        self.writes.append((key.name, document["status"]))
        return self.put(resource, key.name, key.namespace, status=document["status"])


def new_cache(cluster):
    return PolicyCache(cluster, Counter("failures", "", ("resource", "type"), registry=None))


async def listed_cache(cluster):
    cache = new_cache(cluster)
    for informer in (cache.policies, cache.cluster_policies, cache.namespaces):
        await informer.list_once()
    return cache


def reconcile(cluster, seconds=1):
    """Run the reconciler on a cache of the cluster's current objects."""

    async def scenario():
        async with running(cluster, await listed_cache(cluster)):
            await asyncio.sleep(seconds)

    virtual_time.run(scenario(), "controller")


@asynccontextmanager
async def running(cluster, cache):
    reconciler = PolicyReconciler(cluster, cluster.pods, cache, WITHOUT_CHART, lambda: False)
    task = asyncio.create_task(reconciler.run())
    yield
    assert not task.done()
    task.cancel()


def test_pods_are_counted_by_namespace_and_labels():
    cluster = FakeCluster()
    cluster.put_policy("own", "shop")
    cluster.put_policy("all")
    cluster.put_policy("some", namespaceSelector=TEAM)
    cluster.put(NAMESPACES, "data", labels={"team": "data"})
    for namespace in ("shop", "shop", "data", "other"):
        cluster.add_pod(namespace)
    cluster.add_pod("shop", app="web")
    reconcile(cluster)
    assert cluster.counts() == [("own", 2, 2), ("all", 4, 4), ("some", 1, 1)]


def test_only_live_pods_are_counted_as_lacking_responders():
    cluster = FakeCluster()
    cluster.put_policy("own", "shop")
    cluster.add_pod("shop", spec={"evictionResponders": FAILOVER})
    cluster.add_pod("shop", annotations={RESPONDERS_ANNOTATION: json.dumps(FAILOVER)})
    cluster.add_pod("shop", phase="Succeeded")
    cluster.add_pod("shop", deletionTimestamp="2026-07-01T00:00:00Z")
    cluster.add_pod("shop", annotations={RESPONDERS_ANNOTATION: "unreadable"})
    cluster.add_pod("shop", phase="Pending")
    reconcile(cluster)
    assert cluster.counts() == [("own", 6, 2)]


def test_policy_status_is_updated_at_once_after_an_edit_and_periodically_for_new_pods():
    async def scenario():
        cluster = FakeCluster()
        cache = await listed_cache(cluster)
        cluster.add_pod("shop")
        lists = cluster.lists
        async with running(cluster, cache):
            await asyncio.sleep(5)
            cache.policies.cache_response(cluster.put_policy("own", "shop"))
            await asyncio.sleep(2)
            assert cluster.counts() == [("own", 1, 1)]
            cache.policies.cache_response(cluster.put_policy("own", "shop", podSelector=TEAM))
            await asyncio.sleep(2)
            assert cluster.counts()[1:] == [("own", 0, 0)]
            cache.policies.cache_response(cluster.put_policy("own", "shop"))
            await asyncio.sleep(2)
            cluster.add_pod("shop")
            await asyncio.sleep(10 * COUNT_SECONDS)
        assert cluster.counts()[2:] == [("own", 1, 1), ("own", 2, 2)]
        assert cluster.lists == lists

    virtual_time.run(scenario(), "controller")


def test_errors_do_not_end_the_loop():
    async def scenario():
        cluster = FakeCluster()
        cluster.put_policy("own", "shop")
        cluster.failures["own"] = RuntimeError("a bug")
        async with running(cluster, await listed_cache(cluster)):
            await asyncio.sleep(2 * COUNT_SECONDS)
            cluster.failures.clear()
            await asyncio.sleep(2 * COUNT_SECONDS)
        assert cluster.counts() == [("own", 0, 0)]

    virtual_time.run(scenario(), "controller")


def test_one_failure_does_not_block_other_policies_and_is_logged_once():
    cluster = FakeCluster()
    for name in ("deleted", "forbidden", "own"):
        cluster.put_policy(name, "shop")
    cluster.put_policy("some", namespaceSelector=TEAM)
    cluster.failures = {
        "deleted": NotFound("not found"),
        "forbidden": Forbidden("forbidden", "patch responderpolicies/status"),
        NAMESPACES: Forbidden("forbidden", "list namespaces"),
    }
    structlog.reset_defaults()
    with capture_logs() as lines:
        reconcile(cluster, 3 * COUNT_SECONDS)
    assert cluster.counts() == [("own", 0, 0)]
    (line,) = lines
    (error,) = line["errors"]
    assert "the permission to patch responderpolicies/status is missing" in error
