"""Which states of a node may come from the cache, and which reads are shared."""

import asyncio
from datetime import timedelta
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest
from structlog.testing import capture_logs

from cluster.drain.hold.nodes import LABEL_SECONDS, NodeReader
from cluster.failures import Forbidden, ServerFailure
from drain.objects.node import NodeDrainState
from rules.text.times import format_time
from tests.builders.reviews import NOW
from tests.fakes import virtual_time

CORDONED = {"unschedulable": True}
RECLAIMED = {"taints": [{"key": "node.kubernetes.io/out-of-service"}]}


class Nodes:
    """Each response shows the node as it was when the request arrived."""

    def __init__(self, **specs):
        self.specs = specs
        self.latency = dict.fromkeys(specs, 0.1)
        self.reads = 0
        self.failure = None

    async def get(self, _resource, key):
        self.reads += 1
        spec = self.specs[key.name]
        await asyncio.sleep(self.latency[key.name])
        if self.failure:
            raise self.failure
        return {"metadata": {"name": key.name}, "spec": spec}


def run(nodes, scene):
    async def main():
        await scene(NodeReader(nodes))

    virtual_time.run(main(), "cluster")


def test_cached_state_does_not_hide_a_new_cordon():
    nodes = Nodes(a={})

    async def scene(reader):
        assert await reader.drain_state("a") is NodeDrainState.NONE
        nodes.specs["a"] = CORDONED
        assert await reader.drain_state("a") is NodeDrainState.CORDONED

    run(nodes, scene)


def test_node_is_reread_before_its_cached_state_can_release_a_held_pod():
    nodes = Nodes(a=RECLAIMED)

    async def scene(reader):
        assert (await reader.get("a", NOW)).release_cause(NOW)
        nodes.specs["a"] = {}
        assert not (await reader.get("a", NOW)).release_cause(NOW)

    run(nodes, scene)


def test_node_read_that_began_before_the_eviction_call_cannot_release_a_held_pod():
    nodes = Nodes(a=RECLAIMED)

    async def scene(reader):
        earlier = asyncio.create_task(reader.get("a", NOW))
        await asyncio.sleep(0.05)
        nodes.specs["a"] = {}
        assert not (await reader.get("a", NOW)).release_cause(NOW)
        assert (await earlier).release_cause(NOW)

    run(nodes, scene)


def test_late_response_does_not_replace_a_newer_one():
    nodes = Nodes(a=CORDONED)

    async def scene(reader):
        nodes.latency["a"] = 1.0
        earlier = asyncio.create_task(reader.read("a"))
        await asyncio.sleep(0.05)
        nodes.specs["a"], nodes.latency["a"] = {}, 0.1
        await reader.read("a")
        await earlier
        assert (await reader.get("a", NOW)).drain is NodeDrainState.NONE

    run(nodes, scene)


def test_pods_of_one_node_share_a_read():
    nodes = Nodes(a=CORDONED)

    async def scene(reader):
        await asyncio.gather(*(reader.get("a", NOW) for _ in range(100)), reader.drain_state("a"))
        assert nodes.reads == 1

    run(nodes, scene)


def test_slow_read_of_one_node_delays_no_other():
    nodes = Nodes(a=CORDONED, b=CORDONED)
    nodes.latency["a"] = 60

    async def scene(reader):
        slow = asyncio.create_task(reader.get("a", NOW))
        await asyncio.sleep(0.05)
        await reader.get("b", NOW)
        assert not slow.done()

    run(nodes, scene)


def test_each_caller_gets_the_last_read_only_while_it_is_recent_enough():
    nodes = Nodes(a={})

    async def scene(reader):
        await reader.get("a", NOW)
        nodes.specs["a"] = CORDONED
        await asyncio.sleep(60)
        assert not (await reader.require("a", LABEL_SECONDS)).is_cordoned
        assert (await reader.get("a", NOW)).is_cordoned
        nodes.specs["a"] = {}
        assert not (await reader.require("a")).is_cordoned
        assert nodes.reads == 3

    run(nodes, scene)


def test_failed_read_is_no_answer_for_a_caller_that_requires_one():
    nodes = Nodes(a=CORDONED)

    async def scene(reader):
        nodes.failure = ServerFailure("etcdserver: leader changed")
        with pytest.raises(ServerFailure):
            await reader.require("a", LABEL_SECONDS)
        assert (await reader.get("a", NOW)).read_error
        nodes.failure = None
        assert (await reader.require("a", LABEL_SECONDS)).is_cordoned

    run(nodes, scene)


def test_missing_permission_is_named_in_one_warning():
    nodes = Nodes(a=CORDONED)
    nodes.failure = Forbidden("forbidden", "get nodes", refused_seconds=10)

    async def scene(reader):
        for _ in range(2):
            assert not (await reader.read("a")).is_known

    with capture_logs() as logs:
        run(nodes, scene)
    (warning,) = logs
    assert "the permission to get nodes is missing" in warning["error"]


def test_missing_permission_is_reused_only_for_a_moment():
    nodes = Nodes(a=CORDONED)

    async def scene(reader):
        nodes.failure = Forbidden("forbidden", "get nodes", refused_seconds=10)
        node = await reader.get("a", NOW)
        assert (node.is_known, node.read_error) == (False, "forbidden")
        nodes.failure = None
        with pytest.raises(Forbidden):
            await reader.require("a", LABEL_SECONDS)
        await asyncio.sleep(5)
        assert (await reader.require("a", LABEL_SECONDS)).is_cordoned

    run(nodes, scene)


def minutes_from_now(minutes):
    return NOW + timedelta(minutes=minutes)


async def not_ready_since(status, *, transition, heartbeat, written):
    """Read a node whose times are given in minutes from now, each by its writer's clock."""
    ready = {
        "type": "Ready",
        "status": status,
        "lastTransitionTime": format_time(minutes_from_now(transition)),
        "lastHeartbeatTime": format_time(minutes_from_now(heartbeat)),
    }
    owned = {"f:status": {"f:conditions": {'k:{"type":"Ready"}': {"f:lastTransitionTime": {}}}}}
    writes = [
        {"time": format_time(NOW), "fieldsV1": {"f:status": {"f:volumesAttached": {}}}},
        {"time": format_time(minutes_from_now(written)), "fieldsV1": owned},
    ]
    node = {"metadata": {"managedFields": writes}, "status": {"conditions": [ready]}}
    time = SimpleNamespace(now=lambda: NOW)
    cluster = SimpleNamespace(get=AsyncMock(return_value=node), time=time)
    return (await NodeReader(cluster).read("a")).not_ready_since


@pytest.mark.parametrize("ahead", [-180, -2, 0, 180])
async def test_not_ready_time_does_not_depend_on_the_kubelets_clock(ahead):
    since = await not_ready_since("False", transition=ahead - 7, heartbeat=ahead - 2, written=-2)
    assert since == minutes_from_now(-7)


@pytest.mark.parametrize("kubelet_ahead", [-180, 0, 180])
@pytest.mark.parametrize("ahead", [-180, 0, 180])
async def test_unreachable_time_does_not_depend_on_the_controller_managers_clock(
    ahead, kubelet_ahead
):
    times = {"transition": ahead - 2, "heartbeat": kubelet_ahead - 3, "written": -2}
    assert await not_ready_since("Unknown", **times) == minutes_from_now(-2)


@pytest.mark.parametrize("ahead", [-180, 180])
async def test_not_ready_time_does_not_depend_on_the_api_servers_clock(ahead):
    since = await not_ready_since("False", transition=-2, heartbeat=-2, written=ahead - 2)
    assert since == minutes_from_now(-2)
