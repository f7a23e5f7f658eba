"""Random callers, PDBs, successors and leader changes: the gate only ever delays an eviction.

Responders make their pods unready. test_availability.py has more kinds of PDB and workload.
Set USHER_TEST_GATE_SEEDS to run more seeds.
"""

import asyncio
import os
from datetime import timedelta

import pytest

from rules.model.lifecycle.request_metadata import QUEUED_ANNOTATION
from tests.gate.model.responder_model import DRAIN_SECONDS, WATCH_DELAY, play

pytestmark = pytest.mark.slow

SEEDS = int(os.environ.get("USHER_TEST_GATE_SEEDS", "9"))


async def _until(condition):
    async with asyncio.timeout(60):
        while not condition():  # noqa: ASYNC110
            await asyncio.sleep(0.01)


@pytest.mark.parametrize("seed", range(SEEDS))
def test_every_drain_that_keeps_retrying_finishes(seed):
    async def scenario(model):
        chance = model.chance
        nodes = chance.choice(["a", "aa", "ab", "aab"])
        others = [
            model.drain("b", chance.uniform(1, 30)),
            model.deschedule(chance.randint(0, 3), 60),
        ]
        results = await asyncio.gather(*others, *(model.drain(n, DRAIN_SECONDS) for n in nodes))
        assert all(results[len(others) :])
        assert model.pods(*nodes) == {}

    play(seed, scenario, plain=seed % 2 / 2)


@pytest.mark.parametrize("seed", range(SEEDS))
@pytest.mark.slow
def test_holds_survive_changing_conditions_and_failed_webhook_calls(seed):
    async def scenario(model):
        model.deletes, model.failures = 0, model.chance.choice([0.1, 0.5])
        labeling = asyncio.create_task(model.keep_pods_busy())
        await asyncio.sleep(WATCH_DELAY)
        assert all(await asyncio.gather(*(model.drain(node, DRAIN_SECONDS) for node in "ab")))
        labeling.cancel()

    play(seed, scenario, plain=0.5)


@pytest.mark.parametrize("seed", range(SEEDS // 3))
def test_descheduler_makes_progress_within_its_limit(seed):
    async def scenario(model):
        period = model.chance.choice([60, 200])
        for cycle in range(1, 6):
            await model.deschedule(1, period)
            # A responder that deletes its pod is limited by the slots, not by the caller.
            limit = (model.world.max_unavailable or 1) if model.deletes else 1
            assert len(model.lost) <= cycle * limit
        assert model.lost

    play(seed, scenario)


@pytest.mark.parametrize("seed", range(SEEDS // 3))
def test_abandoned_drain_leaves_nothing_behind(seed):
    async def scenario(model):
        model.deletes = 0
        await model.drain("a", model.chance.uniform(1, 20))
        left = model.pods("a")
        if is_uncordoned := model.chance.random() < 0.5:
            model.world.cordoned.clear()
        await asyncio.sleep(120 if is_uncordoned else 420)
        assert (model.pods("a"), model.started()) == (left, set())
        assert model.world.unavailable == 0
        assert QUEUED_ANNOTATION not in str(model.world.store.requests)

    play(seed, scenario, patience=timedelta(minutes=5))


@pytest.mark.parametrize("seed", range(SEEDS))
def test_queued_pod_starts_no_responder_right_after_an_uncordon(seed):
    """The controller has just read the cordoned node, for the pod that it started first."""

    async def scenario(model):
        world = model.world
        model.deletes, model.has_drained, world.max_unavailable = 0, True, 2
        world.count_budget()
        with world.change() as store:
            for pod in store.pods.values():
                pod["spec"]["nodeName"] = "a"
        await asyncio.sleep(WATCH_DELAY)
        first, second, *_ = model.pods("a").items()
        world.cordoned.add("a")
        async with asyncio.TaskGroup() as group:
            group.create_task(model.evict("jane", *first))
            await _until(model.started)
            group.create_task(model.evict("jane", *second))
            await _until(lambda: len(world.store.requests) == 2)
            world.cordoned.clear()
        await asyncio.sleep(120)
        assert list(world.store.evictions) == ["pod-1-db-0"]
        assert QUEUED_ANNOTATION not in str(world.store.requests)

    play(seed, scenario, patience=timedelta(minutes=5))


@pytest.mark.parametrize("seed", range(SEEDS // 3))
def test_slot_of_an_abandoned_drain_is_reassigned_so_that_another_drain_finishes(seed):
    """Requests never expire here, so the slot must be taken away."""

    async def scenario(model):
        model.deletes, model.world.max_unavailable = 0, 1
        model.world.count_budget()
        with model.world.change() as store:
            for name, pod in store.pods.items():
                pod["spec"]["nodeName"] = "b" if name == "db-0" else "a"
        assert not await model.drain("b", 3)
        await asyncio.sleep(60)
        assert len(model.started()) == 1
        assert await model.drain("a", DRAIN_SECONDS)
        assert list(model.pods("a", "b")) == ["db-0"]

    play(seed, scenario)
