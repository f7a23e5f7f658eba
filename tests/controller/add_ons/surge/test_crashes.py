"""Replacements go on after every crash, and leave nothing behind."""

import asyncio
import random
from contextlib import suppress
from datetime import timedelta
from unittest.mock import AsyncMock, Mock

import pytest

from cluster.failures import Forbidden, NotFound, Unreachable
from controller.add_ons.surge.model import FailureReason
from tests.controller.add_ons.surge.reconciling import assert_no_trace
from tests.fakes.surge_cluster import CrashError, Leader, World

WRITES = 7
"""The writes of one pod's replacement: state, mark, replicas; state, replicas; state.

This is one more than their number, for the case without a crash.
"""
MANY = 100


@pytest.mark.parametrize("is_made", [False, True], ids=["before", "after"])
@pytest.mark.parametrize("number", range(1, WRITES + 1))
async def test_surge_finishes_after_a_crash_at_any_write(number: int, *, is_made: bool) -> None:
    world = World(web=1)
    world.crash_at = number, is_made
    with suppress(CrashError):
        await Leader(world).lead(["web-rs-1"])
        assert number == WRITES
    world.crash_at = None
    await Leader(world).lead(["web-rs-1"])
    assert_no_trace(world)
    assert [pod["metadata"]["name"] for pod in world.pods("web")] == ["web-rs-2"]


@pytest.mark.parametrize("is_made", [False, True], ids=["before", "after"])
@pytest.mark.parametrize("number", range(1, WRITES))
async def test_canceled_surge_is_undone_after_a_crash_at_any_write(
    number: int, *, is_made: bool
) -> None:
    world = World(web=1)
    world.crash_at = number, is_made
    with pytest.raises(CrashError):
        await Leader(world).lead(["web-rs-1"])
    world.crash_at = None
    await Leader(world).lead([])
    assert_no_trace(world)


@pytest.mark.parametrize("seed", range(5))
@pytest.mark.slow
async def test_many_surges_finish_despite_repeated_crashes(seed: int) -> None:
    chance = random.Random(seed)
    world = World(**{f"web{number}": chance.randint(1, 3) for number in range(MANY)})
    pods = [world.pods(name)[0]["metadata"]["uid"] for name in world.users]
    crashes = 0
    while crashes < 20:
        world.crash_at = world.writes + chance.randint(1, 50), chance.random() < 0.5
        with suppress(CrashError):
            await Leader(world).lead(pods)
            break
        crashes += 1
        world.tick()
    assert crashes > 5
    world.crash_at = None
    await Leader(world).lead(pods)
    assert_no_trace(world)
    assert not [uid for uid in pods if any(uid == key.name for _, key in world.stored)]


async def test_failed_surge_is_undone_and_reports_its_reason() -> None:
    world = World(web=1)
    world.is_ready = False
    leader = Leader(world, timedelta(seconds=30))
    await leader.lead(["web-rs-1"])
    trouble = leader.turns["web-rs-1"].result()
    assert trouble is not None
    assert trouble.reason is FailureReason.NOT_READY
    assert world.left() == []
    assert world.replicas("web") == 1
    given_up = leader.registry.get_sample_value(
        "usher_controller_surge_given_up_total", {"reason": "NotReady"}
    )
    assert given_up == 1


@pytest.mark.parametrize(
    ("failure", "words"),
    [
        (Forbidden("forbidden", "get pods"), "the permission to get pods is missing"),
        (Unreachable("connection refused"), "connection refused"),
    ],
)
async def test_api_failure_is_reported_in_the_responders_message(
    failure: Forbidden | Unreachable, words: str
) -> None:
    world = World(web=1)
    leader = Leader(world)
    task = asyncio.create_task(leader.lead(["web-rs-1"]))
    while "web-rs-1" not in leader.turns:  # noqa: ASYNC110 - the leader knows of nobody who waits
        await asyncio.sleep(0)
    world.failure = failure
    while "web-rs-1" not in leader.told:  # noqa: ASYNC110
        await asyncio.sleep(0)
    assert leader.told["web-rs-1"][0].startswith(words)
    task.cancel()


async def test_surge_metric_of_a_new_leader_includes_the_stored_surges():
    world = World(web=1)
    world.crash_at = 2, True
    with pytest.raises(CrashError):
        await Leader(world).lead(["web-rs-1"])
    world.crash_at = None
    leader = Leader(world)
    await leader.reconciler.run_responder()
    assert leader.registry.get_sample_value("usher_controller_surge_deployments") == 1


async def test_failure_to_load_the_stored_surges_is_logged(monkeypatch):
    world, log = World(web=1), Mock()
    monkeypatch.setattr("controller.add_ons.surge.reconciler._log", log)
    monkeypatch.setattr(
        world, "get", AsyncMock(side_effect=[Unreachable("refused"), NotFound(""), NotFound("")])
    )
    await Leader(world).reconciler.run_responder()
    assert log.warning.call_args.kwargs == {"error": "refused"}
