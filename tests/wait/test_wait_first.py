"""A policy's wait precedes a pod's responders, whatever the pod lists."""

import asyncio
import random

import pytest

from rules.model.api import EVICTOR, MAX_POD_RESPONDERS, MAX_PRIORITY, Eviction
from rules.model.decode import decode_model
from rules.model.lifecycle.states import sort_responders
from rules.model.policies import SURGE_RESPONDER, WAIT_RESPONDER
from rules.rule_parts.installation import WITHOUT_CHART
from tests.builders.served_objects import target_of
from tests.controller.add_ons.cluster_autoscaler.simulated import RUNNER, in_virtual_time, usher
from tests.controller.program import reasons, states
from tests.fakes.hold_cluster import HoldWorld

COM, IO = "db.acme.com/failover", "db.acme.io/failover"
FULL = [(f"r{number}.acme.io/x", 9000 - number) for number in range(MAX_POD_RESPONDERS)]
LISTS = {
    "tie": [(COM, MAX_PRIORITY)],
    "tie with a listed wait": [(COM, MAX_PRIORITY), (WAIT_RESPONDER, MAX_PRIORITY)],
    "ties above others": [(COM, MAX_PRIORITY), (IO, MAX_PRIORITY), ("a.com/x", MAX_PRIORITY - 1)],
    "low wait": [(IO, 10_000), (WAIT_RESPONDER, 1000)],
    "surge first": [(SURGE_RESPONDER, MAX_PRIORITY), (IO, 5000)],
    "full list": FULL,
    "full list with a low wait": [*FULL[1:], (WAIT_RESPONDER, 1000)],
}
"""Each list is in the order of its turns."""


@pytest.fixture
def world():
    return HoldWorld(random.Random(1))


async def request_busy_pod(world, listed):
    world.add_pod("db", [RUNNER], responders=listed)
    await asyncio.sleep(5)
    with world.change() as store:
        name = store.create_request(target_of(store.pods["db"]), "ops.acme.io/drain", "Eviction")
    await asyncio.sleep(60)
    return name


def only_eviction(world):
    (eviction,) = world.store.evictions.values()
    return eviction


def started(world):
    found = states(only_eviction(world)).items()
    return [name for name, state in found if state != "Inactive" and name != WAIT_RESPONDER]


@pytest.mark.parametrize("is_idle", [True, False], ids=["conditions met", "limit reached"])
@pytest.mark.parametrize("listed", LISTS.values(), ids=LISTS)
@in_virtual_time
async def test_responders_start_in_their_own_order_only_after_the_wait(world, listed, is_idle):
    own = [name for name, _ in listed if name != WAIT_RESPONDER]
    async with usher(world, installation=WITHOUT_CHART):
        await request_busy_pod(world, listed)
        await asyncio.sleep(480)
        assert started(world) == []
        world.set_busy("db", is_busy=not is_idle)
        await asyncio.sleep(20 if is_idle else 80)
        assert started(world) == own[:1]
    ordered = sort_responders(decode_model(Eviction, only_eviction(world)).status.target_responders)
    assert [each.name for each in ordered if each.name != WAIT_RESPONDER] == [*own, EVICTOR]


@in_virtual_time
async def test_priorities_stay_if_the_wait_responder_is_first_anyway(world):
    async with usher(world, installation=WITHOUT_CHART):
        await request_busy_pod(world, [(IO, MAX_PRIORITY)])
    targets = only_eviction(world)["status"]["targetResponders"]
    assert {each["name"]: each["priority"] for each in targets}[IO] == MAX_PRIORITY


@in_virtual_time
async def test_held_eviction_of_a_pod_with_a_full_list_can_be_canceled(world):
    async with usher(world, installation=WITHOUT_CHART):
        name = await request_busy_pod(world, FULL)
        with world.change() as store:
            store.flip_request(name, "Withdrawn")
        await asyncio.sleep(10)
    assert (reasons(only_eviction(world)), started(world)) == ({"CanceledDueToNoRequesters"}, [])
