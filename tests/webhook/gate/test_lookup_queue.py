"""Under overload the gate denies calls quickly, and returns to normal afterwards."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack

import pytest

from tests.fakes.gate_cluster import World, call, gated
from tests.patience import PATIENCE
from tests.webhook.running import eventually
from webhook.gate import lookup_queue
from webhook.gate.lookup_queue import MAX_ACTIVE, LookupQueue, lookup_seconds


class ShedError(Exception):
    pass


async def fill(queue, stack):
    for _ in range(MAX_ACTIVE):
        await stack.enter_async_context(queue.place(PATIENCE))


async def use_a_place(queue, seconds=PATIENCE):
    async with queue.place(seconds):
        return "served"


async def is_waiting(task):
    await asyncio.sleep(0)
    return not task.done()


async def test_lookup_is_queued_until_it_fits_within_the_concurrency_limit():
    queue = LookupQueue(ShedError)
    async with AsyncExitStack() as stack:
        await fill(queue, stack)
        queued = asyncio.create_task(use_a_place(queue))
        assert await is_waiting(queued)
    assert await queued == "served"


async def test_calls_do_not_queue_while_the_overload_lasts(monkeypatch):
    now = [0.0]
    monkeypatch.setattr(lookup_queue, "monotonic", lambda: now[0])
    queue = LookupQueue(ShedError)
    async with AsyncExitStack() as stack:
        await fill(queue, stack)
        with pytest.raises(ShedError):
            await use_a_place(queue, seconds=0.01)
        for _ in range(3):  # each shed call prolongs the overload
            now[0] += lookup_queue.OVERLOAD_SECONDS - 1
            shed = asyncio.create_task(use_a_place(queue))
            assert not await is_waiting(shed)
            assert isinstance(shed.exception(), ShedError)
        now[0] += lookup_queue.OVERLOAD_SECONDS
        queued = asyncio.create_task(use_a_place(queue))
        assert await is_waiting(queued)
    assert await queued == "served"


async def test_shed_and_cancelled_calls_do_not_leak_queue_capacity():
    queue = LookupQueue(ShedError)
    async with AsyncExitStack() as stack:
        await fill(queue, stack)
        cancelled = asyncio.create_task(use_a_place(queue))
        assert await is_waiting(cancelled)
        cancelled.cancel()
        with pytest.raises(ShedError):
            await use_a_place(queue, seconds=0.01)
    async with AsyncExitStack() as stack:
        await fill(queue, stack)  # free places are used during an overload too
        with pytest.raises(ShedError):
            await use_a_place(queue, seconds=0.01)


@pytest.mark.parametrize(("timeout", "seconds"), [(2.5, 2.5), (9.5, 2.5), (28, 7)])
def test_api_lookups_get_a_quarter_of_a_long_webhook_timeout(timeout, seconds):
    assert lookup_seconds(timeout) == seconds


@pytest.mark.parametrize("calls", [MAX_ACTIVE, 3 * MAX_ACTIVE], ids=["control", "burst"])
@pytest.mark.slow
def test_burst_is_denied_without_adding_to_the_api_servers_load(tmp_path, calls):
    world, names = World(), [f"web-{number}" for number in range(calls)]
    for name in names:
        world.put_pod(metadata={"name": name, "uid": f"uid-{name}"})
    with gated(tmp_path, world) as site, ThreadPoolExecutor(calls) as pool:
        world.is_stuck = True
        answers = list(pool.map(lambda name: call(site, pod=name).response, names))
        assert {each["status"]["code"] for each in answers} == {429}
        shed = sum("overloaded" in each["status"]["message"] for each in answers)
        assert (shed > 0) == (calls > MAX_ACTIVE)
        assert site.metric("usher_webhook_shed_total") == shed
        # Only the calls that timed out in their lookup emit an Event.
        eventually(lambda: world.writes() == ["create events EvictionGateError"] * (calls - shed))

        world.is_stuck = False
        for name in names:
            eventually(lambda name=name: call(site, pod=name).response["allowed"])
