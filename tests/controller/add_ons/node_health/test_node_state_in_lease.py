"""A leader that has not read node health's state from the Lease must not overwrite it."""

import asyncio
import json
import random
from contextlib import asynccontextmanager, suppress

import pytest

from cluster.event import EventLevel
from cluster.leases.controller_lease import RATE_LIMITS_ANNOTATION, annotation, with_annotation
from controller import app
from controller.add_ons.node_health.reconciler import NodeHealthSettings
from controller.metrics import Metrics
from drain.objects.key import Key
from tests.fakes import virtual_time
from tests.fakes.api_server import Link, World

LEASE = Key("usher", "lease")
OUTAGE = {"seen": "2026-07-01T11:00:00Z", "isOver": True}


@asynccontextmanager
async def running_controller(world):
    link = Link(world, 0.0)
    link.deaf_until["nodes"] = 0.0
    settings = app.Settings(
        None, "me", LEASE, events=EventLevel.NONE, node_health=NodeHealthSettings()
    )
    task = asyncio.create_task(app.Controller(link, settings, Metrics()).watch_and_reconcile())
    yield
    task.cancel()
    with suppress(asyncio.CancelledError):
        await task


def hand_lease_to_another_leader(world):
    """It records an outage, is paused, and then stops renewing."""
    state = json.dumps({"outage": OUTAGE})
    lease = with_annotation(world.leases[LEASE], RATE_LIMITS_ANNOTATION, state)
    lease["spec"] = lease["spec"] | {"holderIdentity": "another"}
    world.put_lease(LEASE, lease, is_new=False)
    world.pause("all nodes are down")


async def check_outage_survives_the_pause(world):
    def stored():
        return json.loads(annotation(world.leases[LEASE], RATE_LIMITS_ANNOTATION))

    await asyncio.sleep(60)
    assert world.leases[LEASE]["spec"]["holderIdentity"] == "me"
    assert stored() == {"outage": OUTAGE}
    world.pause(None)
    await asyncio.sleep(60)
    assert stored() == {"outage": OUTAGE, "zones": []}


@pytest.mark.parametrize("is_restarted", [True, False], ids=["new process", "former leader"])
def test_leader_change_during_a_pause_keeps_the_total_outage_stored_in_the_lease(is_restarted):
    async def scenario():
        world = World(random.Random(1))
        world._known["nodes"], world._events["nodes"] = {}, []
        world.store.stored["nodes"] = {}
        async with running_controller(world):
            await asyncio.sleep(30)
            hand_lease_to_another_leader(world)
            if not is_restarted:
                await check_outage_survives_the_pause(world)
        if is_restarted:
            async with running_controller(world):
                await check_outage_survives_the_pause(world)

    virtual_time.run(scenario(), "controller", "cluster")
