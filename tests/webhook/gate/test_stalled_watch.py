"""The gate admits no pod on an Eviction that its stalled watch still shows as running."""

import asyncio

import pytest

from cluster.resources import EVICTIONS
from rules.model.api import EVICTOR
from tests.fakes.gate_cluster import FAILOVER, ended, under_way
from tests.fakes.slow_gate_cluster import SlowWorld, run

TARGET = {"target": {"pod": {"name": "db", "uid": "uid-db"}}}


@pytest.mark.parametrize("change", ["none", "canceled", "deleted"])
def test_finished_responders_count_only_if_their_eviction_still_runs(change):
    world, eviction = SlowWorld(0.04), under_way(EVICTOR) | {"spec": TARGET}
    world.add_pod("db", "node", "db", FAILOVER)
    world.put(EVICTIONS, eviction)

    async def scene(replica):
        await asyncio.sleep(1)
        world.stalled = {EVICTIONS}
        if change == "canceled":
            world.put(EVICTIONS, ended("CanceledDueToNoRequesters") | {"spec": TARGET})
        elif change == "deleted":
            world.delete(EVICTIONS, eviction)
        return await replica.evict("db")

    assert (run(world, scene) == "") is (change == "none")
