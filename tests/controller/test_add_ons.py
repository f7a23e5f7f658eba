"""The add-on interface, with the whole controller on a simulated cluster in virtual time."""

import asyncio
import random
from contextlib import suppress

import pytest

from cluster.event import EventLevel
from cluster.failures import Unreachable
from cluster.resources import CLUSTER_ROLES, EVICTION_REQUESTS
from controller import app
from controller.add_on_base import AddOn
from controller.eviction.routing import WorkItem
from controller.metrics import Metrics
from controller.upstream.probe import MANAGER, NAME
from drain.objects.key import Key
from rules.text.times import format_time
from tests.builders.served_objects import target_of
from tests.fakes import virtual_time
from tests.fakes.api_server import Link, World


class UpstreamLink(Link):
    """Adds the upstream controller's role, and its answer to the probe while it works."""

    has_role = False
    has_upstream_controller = False

    async def get(self, resource, key):
        if resource == CLUSTER_ROLES and self.has_role:
            return {}
        found = await super().get(resource, key)
        if key.name == NAME and self.has_upstream_controller:
            return {"metadata": found["metadata"] | {"managedFields": [{"manager": MANAGER}]}}
        return found

    async def create(self, resource, namespace, document):
        if resource != EVICTION_REQUESTS:
            return await super().create(resource, namespace, document)
        with self._world.change() as store:
            metadata = {"name": NAME, "namespace": namespace, "uid": str(self._world.version)}
            metadata |= {"creationTimestamp": format_time(store.now), "generation": 1}
            store.stored[resource.name][NAME] = document | {
                "metadata": document["metadata"] | metadata
            }
        return document


class Probe(AddOn):
    """Records its hooks, and queues an item for each new pod."""

    def __init__(self):
        self.world = World(random.Random(1))
        self.link = UpstreamLink(self.world, 0.0)
        self.handlers = {"probe": self.handle}
        self.calls = []
        self.is_broken = False

    def attach(self, _, core):
        self.core = core
        return [self]

    async def prepare(self):
        if self.is_broken:
            raise Unreachable("connection refused")
        self.calls.append("prepare")

    async def run(self):
        self.calls.append("run")

    def stop(self):
        self.calls.append("stop")

    def pod_changed(self, change):
        if change.old is None:
            self.core.enqueue(WorkItem("probe", change.new.key, change.new.uid), 0)

    async def handle(self, item):
        self.calls.append(item.key.name)

    def request_eviction(self, name):
        with self.world.change() as store:
            store.create_pod(name, [])
            store.create_request(target_of(store.pods[name]), "acme.io/drain", "Eviction")


def play(scenario):
    async def main():
        probe = Probe()
        settings = app.Settings(None, "me", Key("usher", "lease"), events=EventLevel.NONE)
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(app, "create_enabled_add_ons", probe.attach)
            task = asyncio.create_task(
                app.Controller(probe.link, settings, Metrics()).watch_and_reconcile()
            )
        await scenario(probe)
        task.cancel()
        with suppress(asyncio.CancelledError):
            await task

    virtual_time.run(main(), "controller", "cluster")


def published_state(probe):
    (lease,) = probe.world.leases.values()
    return lease["metadata"]["annotations"]["usher.dev/upstream-controller"]


@pytest.mark.parametrize("appears_after", [0, 100])
def test_add_ons_keep_running_while_upstream_controller_is_active(appears_after):
    async def scenario(probe):
        await asyncio.sleep(appears_after)
        probe.link.has_role = probe.link.has_upstream_controller = True
        await asyncio.sleep(60)
        probe.request_eviction("web-0")
        await asyncio.sleep(120)
        assert probe.calls == ["prepare", "run", "web-0"]
        assert not probe.world.store.evictions
        assert published_state(probe) == "active"

        probe.link.has_upstream_controller = False
        await asyncio.sleep(55)
        assert probe.world.store.evictions
        assert published_state(probe) == "absent"
        await asyncio.sleep(60)
        assert not probe.world.store.pods
        assert probe.calls == ["prepare", "run", "web-0"]

    play(scenario)


def test_leftover_role_without_an_upstream_controller_delays_no_eviction():
    async def scenario(probe):
        probe.link.has_role = True
        probe.request_eviction("web-0")
        await asyncio.sleep(10)
        assert probe.world.store.evictions
        assert published_state(probe) == "unknown"
        await asyncio.sleep(50)
        assert published_state(probe) == "absent"
        assert "status" not in probe.world.find(EVICTION_REQUESTS.name, NAME)

    play(scenario)


def test_resumed_controller_runs_each_add_ons_prepare_hook_before_it_writes_anything():
    async def scenario(probe):
        await asyncio.sleep(10)
        probe.world.pause("maintenance")
        await asyncio.sleep(10)
        probe.request_eviction("web-0")
        probe.world.called = lambda: probe.calls.append("write")
        await asyncio.sleep(10)
        probe.is_broken = True
        probe.world.pause(None)
        await asyncio.sleep(20)
        probe.is_broken = False
        await asyncio.sleep(20)
        assert probe.calls[:6] == ["prepare", "run", "stop", "prepare", "run", "write"]
        assert "web-0" not in probe.calls, "items are dropped during a pause"

    play(scenario)


def test_broken_add_on_does_not_stop_evictions():
    async def scenario(probe):
        probe.is_broken = True
        probe.request_eviction("web-0")
        await asyncio.sleep(app.PREPARE_SECONDS + 60)
        assert not probe.world.store.pods

    play(scenario)
