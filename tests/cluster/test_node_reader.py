"""Which states of a node may come from the cache, and which reads are shared."""

import asyncio

import pytest

from cluster._hold.nodes import LABEL_SECONDS, NodeReader
from cluster.failures import Forbidden, ServerFailure
from rules._drain.node import NodeDrainState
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


def test_missing_permission_is_reused_only_for_a_moment():
    nodes = Nodes(a=CORDONED)

    async def scene(reader):
        nodes.failure = Forbidden("forbidden", "get nodes", refused_seconds=10)
        node = await reader.get("a", NOW)
        assert (node.is_known, node.read_error) == (False, "")
        nodes.failure = None
        with pytest.raises(Forbidden):
            await reader.require("a", LABEL_SECONDS)
        await asyncio.sleep(5)
        assert (await reader.require("a", LABEL_SECONDS)).is_cordoned

    run(nodes, scene)
