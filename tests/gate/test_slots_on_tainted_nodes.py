"""Without a PDB, a workload's pods share one slot, unless their node is being drained."""

import asyncio
import random

import pytest

from tests.fakes.hold_cluster import BEGIN, HoldWorld
from tests.gate.model.node_schedules import CAP, PATIENCE
from tests.gate.model.usher import Usher, play

OWNER = {"kind": "StatefulSet", "name": "db", "controller": True}
PODS = "db-0", "db-1"
RESPONDERS = [("db.acme.io/failover", 5000)]


class Drain:
    def __init__(self, taint):
        self._taint = {"key": taint, "effect": "NoSchedule"}

    async def play(self):
        """Return how many pods have got a slot after a few calls."""
        world = HoldWorld(random.Random(0))
        usher = Usher(world, cap=CAP, patience=PATIENCE, probes=False)
        world.add_node("node")
        world.set_taint("node", self._taint, is_set=True)
        for name in PODS:
            world.run_pod(name, "node", "db", RESPONDERS, ownerReferences=[OWNER])
            with world.change("pods", name) as store:
                store.pods[name]["spec"]["tolerations"] = [{"key": "gpu", "operator": "Exists"}]
        async with asyncio.TaskGroup() as group:
            gates = group.create_task(usher.run_gates())
            controller = group.create_task(usher.run_controller())
            await asyncio.sleep(BEGIN + 60 - world.seconds)
            for name in PODS * 3:
                assert await usher.answer("jane", name)
                await asyncio.sleep(2)
            gates.cancel()
            controller.cancel()
        return sum(each["spec"]["intent"] == "Eviction" for each in world.store.requests.values())


@pytest.mark.parametrize(
    ("taint", "slots"),
    [("example.com/draining", 2), ("gpu", 1), ("node.kubernetes.io/memory-pressure", 1)],
)
def test_only_a_taint_that_drains_the_node_lifts_the_limit(taint, slots):
    assert play(0, Drain(taint)) == slots
