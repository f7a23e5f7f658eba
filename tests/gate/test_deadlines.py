"""A request that missed its deadline stays active. It must not affect a later drain."""

import asyncio
from datetime import timedelta

from rules._lifecycle.request_metadata import DRAIN_REQUESTER
from tests.builders.served_objects import target_of
from tests.gate.model.responder_model import DRAIN_SECONDS, play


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


def test_deadline_missed_long_ago_does_not_let_a_later_drain_skip_responders():
    async def scenario(model):
        uid = await miss_deadline(model, 600)
        await evict(model, "db-0")
        assert uid in model.finished

    play_with_one_slot(scenario)


def test_eviction_call_right_after_a_missed_deadline_skips_responders():
    async def scenario(model):
        await miss_deadline(model, 5)
        await evict(model, "db-0")
        assert model.violations.pop().endswith("db-0 skipped its responder")

    play_with_one_slot(scenario)
