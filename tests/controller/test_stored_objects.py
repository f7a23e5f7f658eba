"""No stored object stops the controller, fills its memory or delays its Lease. In virtual time."""

import asyncio
from collections import defaultdict
from contextlib import asynccontextmanager
from datetime import timedelta

import pytest
from structlog.testing import capture_logs

from cluster.connection.server_time import ServerTime
from cluster.failures import NotFound, Unreachable
from cluster.resources import DISRUPTION_BUDGETS, LEASES, PODS, POLICIES
from cluster.responses.watch import WatchEvent
from controller import app
from controller.add_on_base import AddOn
from controller.eviction.pod_labels import MAX_LABELS
from controller.eviction.routing import WorkItem
from controller.metrics import Metrics
from drain.objects.key import Key
from tests.fakes import virtual_time
from tests.fakes.lists import FakeLists, Listed
from tests.fakes.steady_connection import SteadyConnection

POD = Key("team", "db")
LONG_KEY = "a-long-domain.example.com/selected"
MANY_LABELS = {f"filler-{number}": "x" for number in range(5000)} | {LONG_KEY: "yes"}
SELECTOR = {"matchLabels": {LONG_KEY: "yes"}}


class Cluster(SteadyConnection, FakeLists):
    """Stores what a test adds. A write of the Lease takes ten iterations of the event loop."""

    clock_ahead = timedelta()

    def __init__(self):
        self.time = ServerTime()
        self.renewals, self.pod_reads, self.failing_reads = [], 0, 0
        self._stored, self._events = defaultdict(dict), defaultdict(asyncio.Queue)
        self._version = 1

    def add(self, resource, name, spec=None, **metadata):
        self._version += 1
        identity = {"name": name, "namespace": "team", "uid": name}
        metadata |= identity | {"resourceVersion": str(self._version)}
        document = self._stored[resource][name] = {"metadata": metadata, "spec": spec or {}}
        self._events[resource].put_nowait(WatchEvent("ADDED", document))

    async def version(self, _):
        return "1"

    async def answer_list(self, query):
        return Listed([*self._stored[query.resource].values()], str(self._version))

    async def watch(self, resource, *_, **__):
        while True:
            yield await self._events[resource].get()

    async def get(self, resource, key):
        self.pod_reads += resource == PODS
        if resource == PODS and self.pod_reads <= self.failing_reads:
            raise Unreachable("no answer")
        if key.name not in self._stored[resource]:
            raise NotFound("not found")
        return self._stored[resource][key.name]

    async def create(self, resource, _, document):
        assert resource == LEASES
        for _ in range(10):
            await asyncio.sleep(0)
        self.renewals.append(asyncio.get_running_loop().time())
        return document

    replace = create

    async def apply(self, *_, **__):
        raise NotFound("not stored")


@asynccontextmanager
async def running(cluster):
    settings = app.Settings(None, "me", Key("usher", "lease"), stand_down=False)
    controller = app.Controller(cluster, settings, Metrics())
    task = asyncio.create_task(controller.watch_and_reconcile())
    await asyncio.sleep(5)
    yield controller
    assert not task.done()
    task.cancel()
    await asyncio.gather(task, return_exceptions=True)


def run(scenario):
    virtual_time.run(scenario(), "cluster", "controller")


def cached_labels(controller):
    return dict(controller._own_informers[0].store.get(POD).value.labels)


@pytest.mark.parametrize("failing_reads", [0, 1])
@pytest.mark.parametrize(
    ("resource", "field"), [(POLICIES, "podSelector"), (DISRUPTION_BUDGETS, "selector")]
)
def test_pod_with_many_labels_is_cached_with_those_that_selectors_name(
    resource, field, failing_reads
):
    async def scenario():
        cluster = Cluster()
        cluster.failing_reads = failing_reads
        cluster.add(PODS, POD.name, labels=MANY_LABELS)
        async with running(cluster) as controller:
            assert LONG_KEY not in cached_labels(controller)
            cluster.add(resource, "new", {field: SELECTOR})
            await asyncio.sleep(60)
            assert cached_labels(controller)[LONG_KEY] == "yes"
            assert len(cached_labels(controller)) <= MAX_LABELS
        assert cluster.pod_reads == 1 + failing_reads

    run(scenario)


def test_new_policy_selects_a_pod_whose_cached_labels_still_lack_its_key():
    async def scenario():
        cluster = Cluster()
        cluster.failing_reads = 1
        cluster.add(PODS, POD.name, labels=MANY_LABELS)
        async with running(cluster) as controller:
            cluster.add(POLICIES, "new", {"podSelector": SELECTOR, "wait": {"atMost": "1h"}})
            await asyncio.sleep(0.1)
            assert LONG_KEY not in cached_labels(controller)
            assert await controller._add_ons[-1]._core.wait_checker.selects(POD)

    run(scenario)


def test_undecodable_policy_is_logged_once_and_holds_its_pods():
    async def scenario():
        cluster = Cluster()
        cluster.add(PODS, POD.name)
        spec = {"podSelector": {}, "wait": {"atMost": "1h", "until": {"httpGet": {"port": 2**33}}}}
        async with running(cluster) as controller:
            for _ in range(2):
                cluster.add(POLICIES, "odd", spec)
                await asyncio.sleep(1)
            assert await controller._add_ons[-1]._core.wait_checker.selects(POD)

    with capture_logs() as logs:
        run(scenario)
    assert [each["name"] for each in logs if "cannot be decoded" in each["event"]] == ["odd"]


class BrokenAddOn(AddOn):
    def fail(self, *_):
        raise OverflowError

    async def run(self):
        self.fail()

    pod_changed = lease_annotations = fail


class PodCounter(AddOn):
    count = 0

    def pod_changed(self, _change):
        self.count += 1


def test_failing_add_on_stops_neither_the_lease_nor_another_add_on(monkeypatch):
    counter = PodCounter()
    monkeypatch.setattr(app, "create_enabled_add_ons", lambda *_: [BrokenAddOn(), counter])

    async def scenario():
        cluster = Cluster()
        async with running(cluster):
            cluster.add(PODS, POD.name)
            await asyncio.sleep(60)
        assert len(cluster.renewals) > 25

    with capture_logs() as logs:
        run(scenario)
    assert counter.count == 1
    assert sum(each["event"] == "internal error" for each in logs) == 3


class BusyAddOn(AddOn):
    """Has many items, each of which blocks the event loop for a fifth of a second."""

    def __init__(self, core):
        self._core, self.handled = core, 0
        self.handlers = {"busy": self._block}

    async def run(self):
        for number in range(500):
            self._core.enqueue(WorkItem("busy", Key(f"n{number}", "x"), str(number)), 0)

    async def _block(self, _item):
        self.handled += 1
        asyncio.get_running_loop()._virtual.now += 0.2


def test_busy_workers_do_not_cost_the_leader_its_lease(monkeypatch):
    monkeypatch.setattr(app, "create_enabled_add_ons", lambda _, core: [BusyAddOn(core)])

    async def scenario():
        cluster = Cluster()
        async with running(cluster) as controller:
            await asyncio.sleep(120)
            assert controller._add_ons[0].handled == 500
        pairs = zip(cluster.renewals, cluster.renewals[1:], strict=False)
        assert max(later - earlier for earlier, later in pairs) < 4

    run(scenario)


def test_workers_do_not_wait_for_a_slow_renewal(monkeypatch):
    class SlowWrites(Cluster):
        async def replace(self, *arguments):
            await asyncio.sleep(4)
            return await self.create(*arguments)

    class Ticker(AddOn):
        def __init__(self, core):
            self._core, self.times = core, []
            self.handlers = {"tick": self._tick}

        async def run(self):
            while True:
                self._core.enqueue(WorkItem("tick", POD, "x"), 0)
                await asyncio.sleep(1)

        async def _tick(self, _item):
            self.times.append(asyncio.get_running_loop().time())

    monkeypatch.setattr(app, "create_enabled_add_ons", lambda _, core: [Ticker(core)])

    async def scenario():
        async with running(SlowWrites()) as controller:
            await asyncio.sleep(60)
            assert len(controller._add_ons[0].times) > 50

    run(scenario)
