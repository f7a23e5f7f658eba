"""The planner completes a surge during which a rollout begins, whose pod never becomes ready."""

from datetime import timedelta

import pytest

from controller.add_ons.surge.model import FailureReason, ReplacementProblem, Replica
from tests.controller.add_ons.surge.planner_scenes import break_pod, converge
from tests.fakes.surge_deployment import PATIENCE, UNREADY, World

OLD, REPLACEMENT, OF_ROLLOUT = "web-1", "web-2", "bad-1"
PAUSED = ReplacementProblem(FailureReason.UNSUPPORTED, "Deployment web is paused")
STALLED = ReplacementProblem(FailureReason.ROLLOUT, "Deployment web is stuck in a rollout")


class RollingWorld(World):
    """Scaling changes only the old ReplicaSet, which is the larger one."""

    def fill(self):
        of_rollout = self.pods.pop(OF_ROLLOUT, None)
        super().fill()
        if of_rollout:
            self.pods[OF_ROLLOUT] = of_rollout

    def set_ready(self, name):
        self.pods[name] = self.pods[name]._replace(is_available=True, trouble=None)


@pytest.fixture
def world():
    """A single replica whose replacement is starting when the rollout begins."""
    world = RollingWorld(1, evictable={OLD})
    world.ask(OLD)
    converge(world)
    world.now += timedelta(minutes=1)
    world.rollout = "1 of 3 pods are new"
    pod = Replica(OF_ROLLOUT, OF_ROLLOUT, world.now, is_available=False, trouble=UNREADY)
    world.pods[OF_ROLLOUT] = pod
    converge(world)
    return world


def assert_ends_with(world, pod):
    converge(world)
    world.now += timedelta(seconds=10)
    converge(world)
    assert set(world.pods) == {pod, OF_ROLLOUT}
    assert (world.replicas, world.surge) == (1, None)
    assert not any(each.cost for each in world.pods.values())


@pytest.mark.parametrize("obstacle", [None, STALLED], ids=["progressing", "stalled"])
def test_old_pod_goes_when_its_replacement_is_ready(world, obstacle):
    assert OLD in world.pods
    world.obstacle = obstacle
    world.set_ready(REPLACEMENT)
    assert_ends_with(world, REPLACEMENT)


@pytest.mark.parametrize("cause", ["atMost", "timeout", "paused", "stalled"])
def test_surge_that_gives_up_keeps_the_replacement_until_the_old_pod_is_evicted(world, cause):
    if cause != "atMost":
        world.now += PATIENCE
        world.obstacle = {"paused": PAUSED, "stalled": STALLED}.get(cause)
        assert OLD in converge(world).given_up
    world.turns.clear()
    converge(world)
    world.set_ready(REPLACEMENT)
    converge(world)
    del world.pods[OLD]
    world.fill()
    assert_ends_with(world, REPLACEMENT)


def test_nothing_is_left_if_the_eviction_is_withdrawn(world):
    world.turns.clear()
    world.evictable.clear()
    assert_ends_with(world, OLD)


def test_nothing_is_left_if_someone_deletes_the_old_pod(world):
    del world.pods[OLD]
    world.fill()
    world.set_ready(REPLACEMENT)
    assert_ends_with(world, REPLACEMENT)


def test_surge_gives_up_if_its_scale_down_has_removed_another_pod(world):
    world.set_ready(REPLACEMENT)
    world.settle()
    assert world.replicas == 1
    break_pod(world, REPLACEMENT)
    world.fill()
    world.now += PATIENCE
    converge(world)
    world.now += timedelta(seconds=10)
    assert OLD in converge(world).given_up
