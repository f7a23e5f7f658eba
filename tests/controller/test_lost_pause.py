"""A pause ends only when a user ends it, and not when its Lease is deleted or restored."""

import asyncio
import random

import pytest

from cluster.leases.controller_lease import ControllerElector, read_pause_state
from cluster.leases.leader_election import ElectionTimings
from drain.objects.key import Key
from tests.fakes import virtual_time
from tests.fakes.api_server import Link, World

LEASE = Key("usher-system", "usher-controller")


async def pauses_after(loss, seed, *, is_resumed):
    """Return the reasons that leaders went by after the loss, and then that of the stored Lease."""
    world, reasons = World(random.Random(seed)), set()
    electors = [
        ControllerElector(
            Link(world, 0),
            LEASE,
            name,
            ElectionTimings(),
            lambda _: None,
            annotations=dict,
            settings={},
        )
        for name in "abc"
    ]

    async def compete(elector):
        while True:
            await elector.acquire()
            await elector.hold()

    tasks = [asyncio.create_task(compete(each)) for each in electors]
    await asyncio.sleep(30)
    backup = world.version, dict(world.leases)
    await asyncio.sleep(60)
    world.pause("incident")
    await asyncio.sleep(5)
    if is_resumed:
        world.pause(None)
        await asyncio.sleep(5)
    world.version, world.leases = backup if loss == "restored" else (world.version, {})
    for _ in range(600):
        await asyncio.sleep(0.1)
        leaders = [each for each in electors if each.leads()]
        assert len(leaders) <= 1
        reasons.update(each.pause and each.pause.reason for each in leaders)
    stored = read_pause_state(world.leases[LEASE])
    world.pause(None)
    await asyncio.sleep(5)
    assert [each.pause for each in electors if each.leads()] == [None], "a user can still resume"
    for task in tasks:
        task.cancel()
    return reasons, stored and stored.reason


@pytest.mark.parametrize("seed", range(5))
@pytest.mark.parametrize("loss", ["deleted", "restored"])
@pytest.mark.parametrize(("is_resumed", "reason"), [(False, "incident"), (True, None)])
def test_lost_lease_neither_ends_nor_revives_a_pause(loss, seed, is_resumed, reason):
    random.seed(seed)
    result = virtual_time.run(pauses_after(loss, seed, is_resumed=is_resumed), "cluster")
    assert result == ({reason}, reason)
