"""Steps and checks for the surge reconciler on the in-memory cluster."""

import asyncio
from contextlib import asynccontextmanager

from tests.fakes.surge_cluster import Leader, World

OLD_POD = "web-rs-1"


async def start_turn(leader, pod="web-rs-1"):
    leader._wanted = (pod,)
    await leader.reconciler.run_responder()
    await leader.work()
    await asyncio.sleep(0)
    return leader.turns[pod]


def assert_no_trace(world: World) -> None:
    """Assert that the surge has left no trace."""
    assert world.left() == []
    assert {name: world.replicas(name) for name in world.users} == world.users
    assert {name: world.ready(name) for name in world.users} == world.users
    assert world.least == world.users


@asynccontextmanager
async def leading(world):
    leader = Leader(world)
    turn = await start_turn(leader, OLD_POD)
    try:
        yield leader
    finally:
        turn.cancel()
        await asyncio.gather(turn, return_exceptions=True)


async def surge_for_two_minutes(world):
    """Return why surge has handed the pod over, or else its last message."""
    async with leading(world) as leader:
        for _ in range(24):
            world.tick()
            await leader.work()
        turn = leader.turns[OLD_POD]
        problem = turn.result() if turn.done() else None
        return problem.message if problem else leader.told[OLD_POD][-1]
