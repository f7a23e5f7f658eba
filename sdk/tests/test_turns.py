"""How the SDK runs a handler: turns, reports, cancellation, restarts and failures."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from datetime import timedelta
from unittest.mock import Mock

import pytest
from usher_responder import GiveUp, Responder, Turn, respond, responder
from usher_responder.evictions import ClusterError
from usher_responder.testing import FakeEviction, FakeEvictions

NAME = "db.acme.io/failover"


@asynccontextmanager
async def responding(responder: Responder, evictions: FakeEvictions) -> AsyncIterator[None]:
    """Run the responder until the block ends."""
    task = asyncio.create_task(respond(responder, evictions=evictions))
    try:
        yield
    finally:
        task.cancel()
        with suppress(asyncio.CancelledError):
            await task


async def _until_completed(eviction: FakeEviction) -> None:
    async with asyncio.timeout(10):
        while "completionTime" not in eviction.document["status"]["responders"][0]:  # noqa: ASYNC110
            await asyncio.sleep(0)


async def test_returning_handler_completes_the_turn_with_its_last_message() -> None:
    @responder(NAME)
    async def work(turn: Turn) -> None:
        await turn.report(f"promoting a replica of {turn.pod.name}", expected=timedelta(minutes=2))

    evictions = FakeEvictions()
    eviction = evictions.add(work, pod="db-0")
    await evictions.take_turn(work, eviction)
    assert eviction.outcome == "completed"
    assert eviction.messages[-1] == "promoting a replica of db-0"
    assert "completionTime" in eviction.reports[-1]


async def test_handler_that_gives_up_completes_its_turn_at_once_with_the_reason() -> None:
    @responder(NAME)
    async def work(turn: Turn) -> None:
        raise GiveUp("no standby is in sync")

    evictions = FakeEvictions()
    eviction = evictions.add(work)
    await evictions.take_turn(work, eviction)
    assert (eviction.outcome, eviction.messages[-1]) == (
        "given up",
        "Gave up: no standby is in sync",
    )
    assert "completionTime" in eviction.reports[-1]


async def test_failing_handler_reports_the_error_without_completing_the_turn() -> None:
    @responder(NAME)
    async def work(turn: Turn) -> None:
        raise OSError("connection refused")

    evictions = FakeEvictions()
    eviction = evictions.add(work)
    await evictions.take_turn(work, eviction)
    assert eviction.outcome == "failed"
    assert eviction.messages[-1] == "Failed: OSError (see the responder's log)"
    assert not any("completionTime" in report for report in eviction.reports)


async def test_many_pods_are_worked_on_at_once() -> None:
    here = asyncio.Barrier(5)

    @responder(NAME)
    async def work(turn: Turn) -> None:
        await here.wait()

    evictions = FakeEvictions()
    async with responding(work, evictions):
        found = [evictions.add(work, pod=f"db-{number}") for number in range(5)]
        for eviction in found:
            await _until_completed(eviction)


@pytest.mark.parametrize("state", ["Canceled", "Interrupted"])
async def test_handler_is_stopped_when_its_turn_ends_and_on_cancel_runs_only_for_a_cancellation(
    state: str,
) -> None:
    told: list[str] = []
    begun, over = asyncio.Event(), asyncio.Event()

    @responder(NAME)
    async def work(turn: Turn) -> None:
        begun.set()
        try:
            await asyncio.Event().wait()
        finally:
            told.append("ended")
            over.set()

    @work.on_cancel
    async def put_back(turn: Turn) -> None:
        told.append(f"put back {turn.pod.name}")

    evictions = FakeEvictions()
    async with responding(work, evictions):
        eviction = evictions.add(work)
        await begun.wait()
        evictions.end(eviction, state)
        await over.wait()
        for _ in range(20):
            await asyncio.sleep(0)
    assert told == (["ended", "put back db-0"] if state == "Canceled" else ["ended"])
    assert not any("completionTime" in report for report in eviction.reports)


async def test_on_cancel_runs_after_a_restart_for_a_recent_cancellation_but_not_an_old_one() -> (
    None
):
    undone: list[str] = []

    @responder(NAME)
    async def work(turn: Turn) -> None: ...

    @work.on_cancel
    async def put_back(turn: Turn) -> None:
        undone.append(turn.pod.name)

    evictions = FakeEvictions()
    old, new = evictions.add(work, pod="old"), evictions.add(work, pod="new")
    evictions.end(old, "Canceled")
    evictions.end(new, "Canceled")
    long_ago = "2020-01-01T00:00:00Z"
    old.document["status"]["conditions"][0]["lastTransitionTime"] = long_ago
    async with responding(work, evictions):
        for _ in range(20):
            await asyncio.sleep(0)
    assert undone == ["new"]


async def test_new_turn_waits_until_the_previous_one_is_undone() -> None:
    told: list[str] = []
    begun, go_on = asyncio.Event(), asyncio.Event()

    @responder(NAME)
    async def work(turn: Turn) -> None:
        told.append("work")
        begun.set()
        if len(told) == 1:
            await asyncio.Event().wait()

    @work.on_cancel
    async def put_back(turn: Turn) -> None:
        await go_on.wait()
        told.append("undone")

    evictions = FakeEvictions()
    async with responding(work, evictions):
        first = evictions.add(work)
        await begun.wait()
        evictions.end(first, "Canceled")
        uid = first.document["spec"]["target"]["pod"]["uid"]
        second = evictions.add(work, uid=uid)
        for _ in range(20):
            await asyncio.sleep(0)
        go_on.set()
        await _until_completed(second)
    assert told == ["work", "undone", "work"]


async def test_restarted_responder_resumes_its_turn_with_the_same_start_time() -> None:
    starts = []
    begun = asyncio.Event()

    @responder(NAME)
    async def work(turn: Turn) -> None:
        starts.append(turn.start_time)
        begun.set()
        if len(starts) == 1:
            await asyncio.Event().wait()

    evictions = FakeEvictions()
    eviction = evictions.add(work)
    async with responding(work, evictions):
        await begun.wait()
    assert "completionTime" not in eviction.document["status"]["responders"][0]
    async with responding(work, evictions):
        await _until_completed(eviction)
    assert starts[0] == starts[1]


async def test_turn_completes_after_a_temporary_api_server_outage() -> None:
    @responder(NAME)
    async def work(turn: Turn) -> None:
        evictions.trouble = ClusterError("connection refused")

    evictions = FakeEvictions()
    eviction = evictions.add(work)
    turn = asyncio.create_task(evictions.take_turn(work, eviction))
    while evictions.trouble is None:  # noqa: ASYNC110 - the responder sets it
        await asyncio.sleep(0)
    evictions.trouble = None
    await turn
    assert "completionTime" in eviction.reports[-1]


async def _nothing(turn: Turn) -> None: ...


def test_a_name_without_a_domain_is_refused() -> None:
    with pytest.raises(ValueError, match="<domain>/<name>"):
        responder("failover")(_nothing)


@pytest.mark.parametrize("is_open", [True, False])
async def test_missed_end_causes_a_list_only_if_a_watch_was_open(
    monkeypatch: pytest.MonkeyPatch, *, is_open: bool
) -> None:
    monkeypatch.setattr("usher_responder._follower._WATCH_LAG_SECONDS", 0)
    evictions, cancelled = FakeEvictions(), asyncio.Event()
    follow = Mock(side_effect=evictions.follow)
    monkeypatch.setattr(evictions, "follow", follow)
    monkeypatch.setattr(evictions, "is_watch_open", is_open, raising=False)

    @responder(NAME)
    async def work(turn: Turn) -> None:
        eviction.document["status"]["targetResponders"][0]["state"] = "Interrupted"  # no event
        try:
            await turn.report("working")
            await asyncio.Future()
        finally:
            cancelled.set()

    eviction = evictions.add(work)
    async with responding(work, evictions):
        await cancelled.wait()
        for _ in range(20):
            await asyncio.sleep(0)
    assert follow.call_count == (2 if is_open else 1)
