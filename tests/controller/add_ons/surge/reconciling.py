"""Steps and checks for the surge reconciler on the in-memory cluster."""

import asyncio

from tests.fakes.surge_cluster import World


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
