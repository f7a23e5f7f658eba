"""Surge leaves a pod to its eviction if admission objects, or if the scale-down does not work."""

import asyncio
from datetime import timedelta

import pytest

from cluster.failures import (
    Forbidden,
    Rejected,
    ServerFailure,
    TooManyRequests,
    TooManyRequestsCause,
)
from cluster.resources import CONFIG_MAPS
from tests.fakes.surge_cluster import STATE_CONFIG_MAP, Leader, World

OLD, NEW = "web-rs-1", "web-rs-2"
TIMEOUT = timedelta(minutes=2)
BACKSTOP = "is still held, and Usher did not answer"


def denial_by(webhook):
    message = f'admission webhook "{webhook}" denied the request: Eviction triggered evacuation'
    return TooManyRequests(message, source=TooManyRequestsCause.ADMISSION)


def names(world):
    return [pod["metadata"]["name"] for pod in world.pods("web")]


async def take_turn(world):
    """Return the message of the handover, and whether that came only at the timeout."""
    leader, start = Leader(world, TIMEOUT), world.now
    leader._wanted = (OLD,)
    await leader.reconciler.run_responder()
    while not leader.turns[OLD].done():
        assert world.now - start < 2 * TIMEOUT
        world.tick()
        await leader.work()
        await asyncio.sleep(0)
    return leader.turns[OLD].result().message, world.now - start >= TIMEOUT


@pytest.mark.parametrize(
    ("failure", "is_retried"),
    [
        (Rejected("evictions are frozen"), False),
        (denial_by("virt-launcher-eviction-interceptor.kubevirt.io"), False),
        (ServerFailure('admission webhook "a.strimzi.io" denied the request: rolling'), False),
        (Rejected('admission webhook "a" denied the request: Internal error'), False),
        (Forbidden("forbidden", "create pods/eviction", refused_seconds=10), False),
        (denial_by("start.gate.usher.dev"), True),
        (Rejected(f"pod {OLD} {BACKSTOP}."), True),
        (ServerFailure('Internal error occurred: failed calling webhook "a"'), True),
    ],
)
async def test_pod_stays_beside_its_replacement_unless_the_dry_run_is_admitted(failure, is_retried):
    world = World(web=1)
    world.eviction_failure = failure
    message, is_late = await take_turn(world)
    assert failure.explanation in message
    assert (is_late, names(world), world.replicas("web")) == (is_retried, [OLD, NEW], 2)


@pytest.mark.parametrize(
    "failure",
    [
        TooManyRequests("Cannot evict pod", source=TooManyRequestsCause.BUDGET),
        ServerFailure("This pod has more than one PodDisruptionBudget"),
    ],
)
async def test_dry_run_that_reaches_the_pdbs_has_passed_admission(failure):
    world = World(web=1)
    world.eviction_failure = failure
    await Leader(world).lead([OLD])
    assert names(world) == [NEW]


class FrozenWorld(World):
    """A change freeze begins once surge has added its replica."""

    async def replace(self, resource, key, document, *, subresource=""):
        if subresource == "scale" and self.replicas("web") > 1:
            raise Rejected("changes are frozen")
        return await super().replace(resource, key, document, subresource=subresource)


async def test_denied_scale_down_is_handed_over_at_once():
    message, is_late = await take_turn(FrozenWorld(web=1))
    assert message.endswith("the scale-down was denied: changes are frozen")
    assert not is_late


@pytest.mark.parametrize("write", ["replace", "apply"], ids=["scale", "pod patch"])
@pytest.mark.parametrize(
    "failure",
    [
        ServerFailure('Internal error occurred: failed calling webhook "a": access denied'),
        ServerFailure('admission webhook "a" denied the request: try again'),
        denial_by("a"),
    ],
    ids=["unreachable", "500", "429"],
)
@pytest.mark.parametrize("is_passing", [True, False])
async def test_write_that_may_yet_succeed_is_retried_until_the_timeout(write, failure, is_passing):
    world = World(web=1)
    send, end = getattr(world, write), world.now + (0.9 if is_passing else 10) * TIMEOUT

    async def failing(*arguments, **options):
        if options.get("subresource") and world.now < end:
            raise failure
        return await send(*arguments, **options)

    setattr(world, write, failing)
    if is_passing:
        await Leader(world, TIMEOUT).lead([OLD])
        assert (names(world), world.least) == ([NEW], {"web": 1})
        return
    message, is_late = await take_turn(world)
    assert is_late
    assert message == f"timed out after 2m: no pod was created; last error: {failure}"
    # The next pod gets its own chance.
    state = world.stored[CONFIG_MAPS, STATE_CONFIG_MAP]
    assert "usher.dev/surge-failures" not in state["metadata"]["annotations"]


async def test_failed_surge_is_handed_over_although_it_cannot_be_undone():
    world = FrozenWorld(web=1)
    world.is_ready = False
    message, _ = await take_turn(world)
    assert message.startswith("timed out after 2m")


async def test_scale_down_that_deletes_nothing_times_out():
    class StalledWorld(World):
        def tick(self):
            if self.made < 2:
                super().tick()
            self.now += timedelta(seconds=5)

    message, is_late = await take_turn(world := StalledWorld(web=1))
    assert message.endswith("the scale-down has not finished within 2m")
    assert (is_late, world.replicas("web")) == (True, 1)
