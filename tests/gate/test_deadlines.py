"""A request that missed its deadline stays active. It must not affect another drain."""

import asyncio
import random
from datetime import timedelta

import pytest

from cluster.drain.call_annotations import THEN_EVICT_ANNOTATION
from rules.model.lifecycle.request_metadata import DRAIN_REQUESTER
from tests.builders.served_objects import target_of
from tests.controller.add_ons.cluster_autoscaler.simulated import in_virtual_time, usher
from tests.controller.program import states
from tests.fakes.gate_cluster import FAILOVER
from tests.fakes.hold_cluster import HoldWorld
from tests.gate.model.responder_model import DRAIN_SECONDS, play

THEN_EVICT = {"annotations": {THEN_EVICT_ANNOTATION: "true"}}


async def miss_deadline(model, seconds_ago):
    """Leave behind what ``usher evict db-0 --deadline`` does; return the pod's UID."""
    model.deletes = 0
    with model.world.change() as store:
        request = store.create_request(target_of(store.pods["db-0"]), DRAIN_REQUESTER, "Eviction")
        store.set_deadline(request, store.now - timedelta(seconds=1))
        uid = store.pods["db-0"]["metadata"]["uid"]
    await asyncio.sleep(seconds_ago)
    return uid


async def evict(model, name):
    uid = model.pods("a", "b")[name]
    async with asyncio.timeout(DRAIN_SECONDS):
        while await model.evict("jane", name, uid) == 429:  # noqa: ASYNC110
            await asyncio.sleep(5)
    assert name not in model.pods("a", "b")


def play_with_one_slot(scenario):
    async def prepared(model):
        assert model.world.max_unavailable == 1
        model._check_grant = lambda _: None  # it knows only the gate's requests
        await scenario(model)

    play(3, prepared)


def test_request_that_missed_its_deadline_frees_its_slot_for_another_pod():
    async def scenario(model):
        await miss_deadline(model, 600)
        await evict(model, "db-1")

    play_with_one_slot(scenario)


@pytest.mark.parametrize("seconds_ago", [0, 5, 600])
def test_missed_deadline_does_not_let_a_later_drain_skip_responders(seconds_ago):
    async def scenario(model):
        uid = await miss_deadline(model, seconds_ago)
        await evict(model, "db-0")
        assert uid in model.finished

    play_with_one_slot(scenario)


@pytest.fixture
def world():
    return HoldWorld(random.Random(1))


def usher_with_pod(world):
    world.add_pod("db", [], responders=[(FAILOVER, 1000)])
    return usher(world)


def request_with_deadline(world, requester):
    with world.change() as store:
        name = store.create_request(target_of(store.pods["db"]), requester, "Eviction")
        store.set_deadline(name, store.now)


async def retry(world, gate, user, times, **metadata):
    """Call every 5 seconds, and return the codes. A PDB may keep the pod after a 200."""
    codes = []
    for _ in range(times):
        codes.append(
            await gate.admit(user, "db", world.store.pods["db"]["metadata"]["uid"], **metadata)
        )
        await asyncio.sleep(5)
    return codes


def turns(world):
    return [states(each)[FAILOVER] for each in world.store.evictions.values()]


@pytest.mark.parametrize("requester", [DRAIN_REQUESTER, "ops.acme.io/resize"])
@in_virtual_time
async def test_anothers_deadline_does_not_let_a_running_drain_skip_responders(world, requester):
    async with usher_with_pod(world) as gate:
        await retry(world, gate, "jane", 2)
        request_with_deadline(world, requester)
        assert set(await retry(world, gate, "jane", 40)) == {429}
    assert turns(world) == ["Active"]


@pytest.mark.parametrize("is_drain_running", [False, True])
@pytest.mark.parametrize("requester", [DRAIN_REQUESTER, "ops.acme.io/resize"])
@in_virtual_time
async def test_then_evict_skips_responders_at_its_second_call(world, requester, is_drain_running):
    async with usher_with_pod(world) as gate:
        await retry(world, gate, "jane", 2 if is_drain_running else 0)
        request_with_deadline(world, requester)
        await asyncio.sleep(1)
        assert await retry(world, gate, "jane", 2, **THEN_EVICT) == [429, 200]


@in_virtual_time
async def test_imitated_then_evict_without_a_missed_deadline_skips_nothing(world):
    async with usher_with_pod(world) as gate:
        assert set(await retry(world, gate, "jane", 10, **THEN_EVICT)) == {429}


@in_virtual_time
async def test_drain_waits_for_responders_again_after_then_evict_has_stopped(world):
    async with usher_with_pod(world) as gate:
        await retry(world, gate, "jane", 2)
        request_with_deadline(world, DRAIN_REQUESTER)
        await retry(world, gate, "oncall", 2, **THEN_EVICT)
        assert (await retry(world, gate, "jane", 40))[-1] == 429
    assert (turns(world)[0], turns(world)[-1]) == ("Interrupted", "Active")
