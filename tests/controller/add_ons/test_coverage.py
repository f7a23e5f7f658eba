"""The leader keeps the coverage policy, and reports lifted namespaces, in virtual time."""

import asyncio
import json
from contextlib import asynccontextmanager
from datetime import timedelta
from functools import wraps

import msgspec
import pytest

from cluster.caches.store import build_cache_entry
from cluster.connection.server_time import ServerTime
from cluster.failures import Unreachable
from cluster.process.metrics import MAX_SERIES
from controller.add_ons.coverage import KEEP_SECONDS, CoverageAddOn, CoverageSettings
from controller.eviction.caches import read_pod
from controller.eviction.loop import WorkerLoop
from controller.work_queue import WorkQueue
from drain.objects.key import Key
from rules.model.api import RESPONDERS_ANNOTATION
from rules.model.policies import SURGE_RESPONDER, WAIT_RESPONDER, LabelSelector
from rules.policy.coverage import coverage_spec, listed_namespaces
from rules.rule_parts.installation import Installation
from tests.builders.controller_parts import add_on_context, ignore
from tests.fakes import virtual_time

NAME = "usher-controller-coverage"
KEY = Key("", NAME)
FAILOVER = "db.acme.io/failover"
LIFTED = {"usher.dev/fail-closed": "false"}
WAIT = {"podSelector": {}, "wait": {"atMost": "1h"}}


class Scene:
    """One replica, and the API server whose watches fill its caches."""

    def __init__(self, *, wait_limit=timedelta(days=1), **settings):
        self.time = ServerTime()
        self.writes = []
        self.failure = None
        self.stale_reason = None
        self._version = 0
        self._queue = WorkQueue()
        self.core = add_on_context(
            self,
            enqueue=self._queue.add,
            stale_cache_reason=lambda: self.stale_reason,
            installation=Installation(excluded_namespaces=("kube-system",), wait_limit=wait_limit),
        )
        self.policies = self.core.policies.cluster_policies
        self.policies.synced.set()
        self.add_on = CoverageAddOn(CoverageSettings(NAME, **settings), self.core)

    @asynccontextmanager
    async def leading(self):
        loop = WorkerLoop(self._queue, self.add_on.handlers, self.core.metrics, on_result=ignore)
        async with asyncio.TaskGroup() as group:
            tasks = group.create_task(self.add_on.run()), group.create_task(loop.run(1))
            await asyncio.sleep(1)
            yield
            for task in tasks:
                task.cancel()

    def _document(self, name, namespace="", metadata=None, **fields):
        self._version += 1
        identity = {"name": name, "namespace": namespace, "uid": f"{namespace}/{name}"}
        version = {"resourceVersion": str(self._version)}
        return {"metadata": identity | version | (metadata or {}), **fields}

    def put_pod(self, namespace, *responders, name="db", phase="Running", is_native=False):
        listed = [{"name": each, "priority": 5000} for each in responders]
        annotations = {} if is_native else {RESPONDERS_ANNOTATION: json.dumps(listed)}
        spec = {"evictionResponders": listed} if is_native else {}
        pod = self._document(
            name, namespace, {"annotations": annotations}, spec=spec, status={"phase": phase}
        )
        for change in self.core.view.pods.put(build_cache_entry(pod, read_pod(pod))):
            self.add_on.pod_changed(change)

    def delete_pod(self, namespace, name="db"):
        for change in self.core.view.pods.delete(Key(namespace, name), f"{namespace}/{name}", 0):
            self.add_on.pod_changed(change)

    def put_namespace(self, name, labels):
        labels = {"kubernetes.io/metadata.name": name, **labels}
        self.core.policies.namespaces.cache_response(self._document(name, "", {"labels": labels}))

    def put_policy(self, name, spec, namespace=""):
        informer = self.core.policies.policies if namespace else self.policies
        informer.cache_response(self._document(name, namespace, spec=spec))

    def store_list(self, *namespaces):
        self.put_policy(NAME, msgspec.to_builtins(coverage_spec(namespaces)))

    def delete_list(self):
        self.policies._notify(self.policies.store.delete(KEY, f"/{NAME}", 0))

    async def apply(self, _resource, key, document, **_):
        if self.failure:
            raise self.failure
        self.writes.append("apply")
        return self._document(key.name, spec=document["spec"])

    async def delete(self, _resource, _key, _uid):
        self.writes.append("delete")
        self.delete_list()

    async def listed_after(self, seconds):
        await asyncio.sleep(seconds)
        stored = self.policies.store.get(KEY)
        return listed_namespaces(stored.value.policy) if stored else None

    def lifted(self):
        return {
            sample.labels["resource_namespace"]: sample.value
            for family in self.core.metrics.registry.collect()
            for sample in family.samples
            if sample.name == "usher_controller_outage_protection_lifted"
        }


def in_virtual_time(test):
    @wraps(test)
    def run(**arguments):
        virtual_time.run(test(**arguments), "controller")

    return run


@in_virtual_time
async def test_only_a_running_pod_with_a_users_responder_needs_the_policy():
    scene = Scene()
    async with scene.leading():
        scene.put_pod("plain")
        scene.put_pod("built-in", SURGE_RESPONDER, WAIT_RESPONDER)
        scene.put_pod("finished", FAILOVER, phase="Succeeded")
        scene.put_pod("kube-system", FAILOVER)
        scene.put_pod("gke-managed-cim", FAILOVER)
        assert await scene.listed_after(60) is None
        scene.put_pod("shop", WAIT_RESPONDER, FAILOVER)
        scene.put_pod("bank", FAILOVER, phase="Pending", is_native=True)
        assert await scene.listed_after(1) == {"shop", "bank"}
    assert scene.writes == ["apply"]


@in_virtual_time
async def test_namespace_leaves_some_minutes_after_its_last_pod():
    scene = Scene()
    for namespace, name in (("shop", "a"), ("shop", "b"), ("bank", "a")):
        scene.put_pod(namespace, FAILOVER, name=name)
    async with scene.leading():
        scene.delete_pod("shop", "a")
        scene.put_pod("bank", FAILOVER, name="a", phase="Failed")
        assert await scene.listed_after(KEEP_SECONDS - 1) == {"shop", "bank"}
        assert await scene.listed_after(2) == {"shop"}
        scene.delete_pod("shop", "b")
        assert await scene.listed_after(KEEP_SECONDS + 1) is None
    assert scene.writes == ["apply", "apply", "delete"]


@in_virtual_time
async def test_short_lived_pods_cause_one_write():
    scene = Scene()
    async with scene.leading():
        for number in range(30):
            scene.put_pod("ci", FAILOVER, name=f"job-{number}")
            await asyncio.sleep(10)
            scene.delete_pod("ci", f"job-{number}")
            await asyncio.sleep(120)
    assert scene.writes == ["apply"]


@in_virtual_time
async def test_new_leader_writes_nothing_until_a_namespace_expires():
    scene = Scene()
    scene.put_pod("shop", FAILOVER)
    scene.store_list("shop", "ci")
    async with scene.leading():
        await asyncio.sleep(KEEP_SECONDS - 2)
        assert scene.writes == []
        assert await scene.listed_after(3) == {"shop"}
    async with scene.leading():
        await asyncio.sleep(3600)
    assert scene.writes == ["apply"]


@in_virtual_time
async def test_stale_pod_cache_never_shrinks_the_policy():
    scene = Scene()
    scene.store_list("shop")
    scene.stale_reason = "pods can't be read"
    async with scene.leading():
        assert await scene.listed_after(3600) == {"shop"}
        scene.stale_reason = None
        assert await scene.listed_after(KEEP_SECONDS + 1) is None


@in_virtual_time
async def test_deleted_or_edited_policy_is_restored_despite_a_failure():
    scene = Scene()
    scene.put_pod("shop", FAILOVER)
    async with scene.leading():
        scene.store_list("other")
        assert await scene.listed_after(1) == {"shop"}
        scene.put_policy(NAME, WAIT)
        assert await scene.listed_after(1) == {"shop"}
        scene.failure = Unreachable("connection refused")
        scene.delete_list()
        assert await scene.listed_after(2) is None
        scene.failure = None
        assert await scene.listed_after(30) == {"shop"}


@in_virtual_time
async def test_disabled_coverage_deletes_the_policy_once_and_reports_nothing():
    scene = Scene(is_enabled=False)
    scene.put_pod("shop", FAILOVER)
    scene.put_namespace("shop", LIFTED)
    scene.put_policy("jobs", WAIT, "shop")
    scene.store_list("shop")
    for _ in range(2):
        async with scene.leading():
            assert await scene.listed_after(1) is None
            assert scene.lifted() == {}
    assert scene.writes == ["delete"]


@in_virtual_time
async def test_policy_cache_hides_the_policy_from_its_other_readers():
    scene, changes = Scene(), []
    cache = scene.core.policies
    cache.listeners.append(lambda: changes.append(None))
    cache.namespaces.not_ready_reason = "namespaces can't be read"
    scene.store_list("shop")
    assert (list(cache), cache.known_policies("").all, changes) == ([], (), [])
    assert not await cache.read_wait_policies("shop")  # the scene would fail any read
    scene.put_policy("jobs", WAIT)
    assert (len(list(cache)), len(cache.known_policies("").all), len(changes)) == (1, 1, 1)


@pytest.mark.parametrize(
    ("wait_limit", "expected"),
    [(timedelta(days=1), {"pod", "own", "shared"}), (timedelta(), {"pod"})],
)
@in_virtual_time
async def test_leader_reports_labeled_namespaces_that_would_be_covered(wait_limit, expected):
    scene = Scene(wait_limit=wait_limit, gated_namespaces=LabelSelector({"gated": "yes"}))
    for name in ("pod", "own", "shared", "empty", "kube-system", "gke-gmp-system"):
        scene.put_namespace(name, LIFTED | {"gated": "yes"})
    scene.put_namespace("unlabeled", {"gated": "yes"})
    scene.put_namespace("ungated", LIFTED)
    scene.put_pod("pod", FAILOVER)
    for name in ("own", "unlabeled", "ungated", "kube-system", "gke-gmp-system"):
        scene.put_policy("jobs", WAIT, name)
    selector = {"matchLabels": {"kubernetes.io/metadata.name": "shared"}}
    scene.put_policy("jobs", WAIT | {"namespaceSelector": selector})
    async with scene.leading():
        assert scene.lifted() == dict.fromkeys(expected, 1)
        scene.put_namespace("pod", {"gated": "yes"})
        assert scene.lifted().keys() == expected - {"pod"}
    assert scene.lifted() == {}


@in_virtual_time
async def test_series_of_lifted_namespaces_are_bounded():
    scene = Scene()
    scene.put_policy("all", WAIT)
    for number in range(MAX_SERIES + 7):
        scene.put_namespace(f"team-{number}", LIFTED)
    async with scene.leading():
        lifted = scene.lifted()
    assert (len(lifted), lifted["(other)"]) == (MAX_SERIES + 1, 7)
