"""The work queue deduplicates and delays items, and never runs two of one lane at once."""

import asyncio
from typing import NamedTuple

from controller.work_queue import FIRST_BACKOFF, LONGEST_BACKOFF, QueueState, WorkQueue
from tests.patience import PATIENCE


class Thing(NamedTuple):
    name: str
    flow: str = ""
    priority: int = 0
    namespace: str = ""
    pool: str = ""


A, B = Thing("a", "a"), Thing("b", "b")


def taken(schedule: QueueState[Thing], now: float) -> Thing | None:
    found = schedule.dequeue(now, "")
    return found.item if found else None


def test_an_item_added_twice_is_taken_once() -> None:
    schedule: QueueState[Thing] = QueueState()
    schedule.add(A, 0)
    schedule.add(A, 1)
    assert schedule.dequeue(3, "") == (A, 3)
    assert schedule.dequeue(3, "") is None


def test_items_are_taken_by_priority_and_then_in_order() -> None:
    schedule: QueueState[Thing] = QueueState()
    late = Thing("late", "late", priority=2)
    for item in (late, B, A):
        schedule.add(item, 0)
    assert [taken(schedule, 0) for _ in range(3)] == [B, A, late]


def test_work_items_with_the_same_lane_key_are_not_processed_concurrently() -> None:
    schedule: QueueState[Thing] = QueueState()
    first, second = Thing("1", "flow"), Thing("2", "flow")
    schedule.add(first, 0)
    schedule.add(second, 0)
    assert taken(schedule, 0) == first
    schedule.add(first, 0)  # changed again while it is worked on
    assert taken(schedule, 0) is None
    schedule.done(first)
    assert taken(schedule, 0) == second
    schedule.done(second)
    assert taken(schedule, 0) == first


def test_item_added_with_several_delays_is_due_at_the_earliest() -> None:
    schedule: QueueState[Thing] = QueueState()
    schedule.add(A, 0, delay=10)
    schedule.add(A, 0, delay=20)
    assert schedule.next_due() == 10
    schedule.add(A, 0, delay=5)
    assert schedule.next_due() == 5
    assert not schedule.mark_due_items_ready(4.9)
    assert schedule.dequeue(4.9, "") is None
    assert schedule.mark_due_items_ready(7)
    assert schedule.dequeue(7, "") == (A, 2)
    schedule.done(A)
    assert (schedule.next_due(), schedule.dequeue(30, "")) == (None, None)


def test_immediate_add_replaces_a_delayed_one() -> None:
    schedule: QueueState[Thing] = QueueState()
    schedule.add(A, 0, delay=10)
    schedule.add(A, 0)
    schedule.add(A, 0, delay=3)
    assert taken(schedule, 0) == A
    schedule.done(A)
    assert (schedule.delayed_count, schedule.next_due()) == (0, None)


def test_backoff_doubles_up_to_its_cap_and_can_be_reset() -> None:
    schedule: QueueState[Thing] = QueueState()
    delays = [schedule.record_failure(A) for _ in range(60)]
    assert delays[:3] == [FIRST_BACKOFF, 2 * FIRST_BACKOFF, 4 * FIRST_BACKOFF]
    assert delays[-1] == LONGEST_BACKOFF
    schedule.reset_backoff(A)
    assert schedule.record_failure(A) == FIRST_BACKOFF


async def test_workers_share_the_items() -> None:
    queue: WorkQueue[Thing] = WorkQueue()
    done: list[str] = []
    all_done = asyncio.Event()

    async def work() -> None:
        while True:
            item, _ = await queue.get("")
            await asyncio.sleep(0)
            done.append(item.name)
            queue.done(item)
            if len(done) == len(names):
                all_done.set()

    names = [str(number) for number in range(20)]
    workers = [asyncio.create_task(work()) for _ in range(3)]
    await asyncio.sleep(0)
    for name in names:
        queue.add(Thing(name, name), delay=0.001 * (len(name) - 1))
    async with asyncio.timeout(PATIENCE):
        await all_done.wait()
    for worker in workers:
        worker.cancel()
    await asyncio.gather(*workers, return_exceptions=True)
    assert sorted(done) == sorted(names)


async def test_canceled_worker_loses_no_item() -> None:
    queue: WorkQueue[Thing] = WorkQueue()
    first = asyncio.create_task(queue.get(""))
    second = asyncio.create_task(queue.get(""))
    await asyncio.sleep(0)
    queue.add(A)
    first.cancel()  # just after it was woken
    async with asyncio.timeout(PATIENCE):
        assert (await second).item == A
    assert first.cancelled()


async def test_worker_that_finds_a_due_item_of_another_pool_wakes_that_pool(monkeypatch) -> None:
    """The timer may be late, so that a worker of another pool finds the due item first."""
    now = 0.0
    monkeypatch.setattr("controller.work_queue.monotonic", lambda: now)
    queue: WorkQueue[Thing] = WorkQueue()
    waits = asyncio.create_task(queue.get("slow"))
    await asyncio.sleep(0)
    queue.add(Thing("slow", pool="slow"), delay=3600)
    now = 3600.0
    looks = asyncio.create_task(queue.get("quick"))
    async with asyncio.timeout(PATIENCE):
        assert (await waits).item.name == "slow"
    looks.cancel()


async def test_retry_honors_the_minimum_delay() -> None:
    queue: WorkQueue[Thing] = WorkQueue()
    assert queue.retry(A, at_least=7) == 7
    assert queue.retry(B) == FIRST_BACKOFF
    queue.clear()
    assert queue.schedule.delayed_count == 0


def test_namespaces_are_served_round_robin() -> None:
    schedule: QueueState[Thing] = QueueState()
    for number in range(100):
        schedule.add(Thing(str(number), str(number), namespace="crowd"), 0)
    for priority in (2, 0):
        schedule.add(
            Thing(f"late {priority}", f"late {priority}", priority=priority, namespace="b"), 1
        )
    found = [taken(schedule, 1) for _ in range(5)]
    assert [thing.name for thing in found if thing] == ["0", "late 0", "1", "late 2", "2"]


def test_urgent_item_is_taken_first() -> None:
    schedule: QueueState[Thing] = QueueState()
    schedule.add(Thing("1", "1", namespace="a"), 0)
    schedule.add(Thing("urgent", "2", priority=-1, namespace="z"), 0)
    found = [taken(schedule, 1) for _ in range(2)]
    assert [thing.name for thing in found if thing] == ["urgent", "1"]


def test_worker_pools_are_separate_but_never_process_the_same_lane_key_concurrently() -> None:
    schedule: QueueState[Thing] = QueueState()
    slow, quick = Thing("slow", "flow", pool="slow"), Thing("quick", "flow")
    other = Thing("other", "other")
    for item in (slow, quick, other):
        schedule.add(item, 0)
    assert schedule.dequeue(0, "slow") == (slow, 0)
    assert taken(schedule, 0) == other
    assert taken(schedule, 0) is None
    schedule.done(slow)
    assert taken(schedule, 0) == quick
    assert schedule.dequeue(0, "slow") is None


def test_no_namespace_has_more_than_its_share_of_a_pool() -> None:
    schedule: QueueState[Thing] = QueueState({"slow": 2})
    crowd = [Thing(str(n), str(n), namespace="crowd", pool="slow") for n in range(9)]
    other = Thing("x", "x", namespace="other", pool="slow")
    for item in (*crowd, other):
        schedule.add(item, 0)
    found = [schedule.dequeue(0, "slow") for _ in range(4)]
    assert [each.item for each in found if each] == [crowd[0], other, crowd[1]]
    schedule.done(crowd[1])
    assert schedule.dequeue(0, "slow") == (crowd[2], 0)


class Counted:
    """An item that counts how often a queue looks at it."""

    looks = 0
    priority = 0
    namespace = pool = ""

    @property
    def flow(self) -> str:
        Counted.looks += 1
        return "one"


def test_dequeue_cost_does_not_grow_with_lane_length() -> None:
    looks = []
    for number in (500, 1000, 2000):
        schedule: QueueState[Counted] = QueueState()
        Counted.looks = 0
        for _ in range(number):
            schedule.add(Counted(), 0)
        while (found := schedule.dequeue(0, "")) is not None:
            assert schedule.dequeue(0, "") is None  # a second worker looks for something to do
            schedule.done(found.item)
        looks.append(Counted.looks / number)
    assert max(looks) <= min(looks) * 1.1 < 10
