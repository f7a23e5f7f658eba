"""The planner keeps a replacement that is starting until the old pod is evicted."""

import random

import pytest

from controller.add_ons.surge.model import (
    Autoscaler,
    FailureReason,
    ReplacementProblem,
    TopologySpread,
)
from tests.controller.add_ons.surge.planner_scenes import (
    HELD,
    NO_ROOM,
    REFUSED,
    break_pod,
    converge,
    surging,
)
from tests.fakes.surge_deployment import PATIENCE, UNREADY, World

CRASHING = ReplacementProblem(FailureReason.NOT_READY, "CrashLoopBackOff")


def handed_over(cause):
    """Return a world in which surge's turn for web-1 has ended while web-3 is starting."""
    world = World(2, autoscaler=Autoscaler(2, 5), evictable={"web-1"})
    world.ask("web-1")
    converge(world)
    if cause == "timed out":
        world.now += PATIENCE
    elif cause != "atMost":
        break_pod(world, "web-2" if "web-2" in cause else "web-1")
    if cause != "atMost":  # the reconciler ends that turn itself
        assert converge(world).given_up["web-1"].message.startswith(cause)
    world.turns.clear()
    converge(world)
    return world


@pytest.mark.parametrize("is_evicted", [True, False], ids=["evicted", "withdrawn"])
@pytest.mark.parametrize(
    "cause", ["atMost", "timed out", "the pod is not ready", "pod web-2 is not ready"]
)
def test_starting_replacement_stays_until_the_eviction_ends(cause, is_evicted):
    world = handed_over(cause)
    assert set(world.pods) == {"web-1", "web-2", "web-3"}
    world.evictable.clear()
    if is_evicted:
        del world.pods["web-1"]
        world.fill()
    converge(world)
    assert set(world.pods) == {"web-2", "web-3" if is_evicted else "web-1"}
    assert (world.replicas, world.autoscaler, world.surge) == (2, Autoscaler(2, 5), None)
    assert not any(pod.cost for pod in world.pods.values())


def test_surge_does_not_remove_the_old_pod_after_it_has_given_up():
    world = handed_over("atMost")
    converge(world, ready=True)
    assert set(world.pods) == {"web-1", "web-2", "web-3"}


@pytest.mark.parametrize("writes", [1, 2], ids=["state saved", "autoscaler restored"])
def test_ready_replacement_stays_if_the_turn_ends_just_before_the_scale_down(writes):
    world = World(2, autoscaler=Autoscaler(2, 5), evictable={"web-1"})
    world.ask("web-1")
    converge(world)
    world.make_ready()
    for _ in range(writes):
        world.step()
    assert (world.surge.departing_pods, world.replicas) == ({"web-1"}, 3)
    world.turns.clear()
    converge(world)
    assert set(world.pods) == {"web-1", "web-2", "web-3"}

    del world.pods["web-1"]
    world.fill()
    converge(world)
    assert set(world.pods) == {"web-2", "web-3"}
    assert (world.replicas, world.autoscaler, world.surge) == (2, Autoscaler(2, 5), None)


def test_new_surge_reuses_the_replacement_left_by_one_that_timed_out():
    world = handed_over("timed out")
    world.make_ready()
    world.ask("web-1")
    assert not world.settle().given_up
    converge(world)
    assert (set(world.pods), world.surge) == ({"web-2", "web-3"}, None)


@pytest.mark.parametrize("problem", [CRASHING, NO_ROOM], ids=["crashing", "unschedulable"])
def test_timeout_deletes_only_the_replacement_that_has_an_error(problem):
    world = surging(2, "web-1", "web-2", max_surge=2)
    world.evictable = {"web-1", "web-2"}
    break_pod(world, "web-3", problem)
    world.now += PATIENCE
    assert converge(world).given_up.keys() == {"web-1", "web-2"}
    assert set(world.pods) == {"web-1", "web-2", "web-4"}


def test_replacement_that_violates_topology_spread_is_removed_when_surge_gives_up():
    world = surging(2, "web-1")
    world.evictable = {"web-1"}
    world.spreads = (TopologySpread("zone", 1, {"web-1": "a", "web-2": "b", "web-3": "b"}),)
    assert converge(world).given_up
    assert set(world.pods) == {"web-1", "web-2"}


@pytest.mark.parametrize(("facts", "unready"), [(HELD, "web-1"), (REFUSED, "web-2")])
def test_surge_keeps_its_starting_replacement_while_a_policy_or_pdb_blocks_the_pod(facts, unready):
    world = surging(2, "web-1")
    world.turn_facts["web-1"] = facts
    break_pod(world, unready)
    assert not converge(world).given_up
    world.make_ready()
    world.turn_facts.clear()
    converge(world)
    assert (set(world.pods), world.surge) == ({"web-2", "web-3"}, None)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(200))
def test_surges_with_random_failures_all_end_and_leave_nothing_behind(seed):
    chance = random.Random(seed)
    replicas = chance.randint(1, 4)
    world = World(replicas, chance.randint(1, 3))
    world.ask(*chance.sample([*world.pods], chance.randint(1, replicas)))
    world.evictable = set(world.turns)
    bystanders = world.pods.keys() - world.turns.keys()
    for _ in range(60):
        for name in world.settle().given_up:
            del world.turns[name]
        world.fill()
        name, dice = chance.choice([*world.pods]), chance.random()
        if dice < 0.1:
            break_pod(world, name, chance.choice([UNREADY, CRASHING]))
        elif dice < 0.2:
            world.turns.pop(name, None)
        elif dice < 0.3:
            world.make_ready()
        elif dice < 0.6:
            world.now += PATIENCE
        elif name in world.evictable and name not in world.turns:
            del world.pods[name]
            world.fill()
    assert not world.turns
    world.evictable.clear()
    converge(world, ready=True)
    assert (world.replicas, world.surge) == (replicas, None)
    assert bystanders <= world.pods.keys()
    assert not any(pod.cost for pod in world.pods.values())
