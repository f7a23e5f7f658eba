"""A pod changes after each scale-down, because a PDB does not count again for replicas alone."""

import pytest

from controller.add_ons.surge.model import (
    FIRST_TO_GO,
    Autoscaler,
    FailureReason,
    ReplacementProblem,
    SetDeletionCost,
    SetReplicas,
)
from tests.controller.add_ons.surge.planner_scenes import REFUSED, REVERTED, converge
from tests.fakes.surge_deployment import PATIENCE, World

QUOTA = ReplacementProblem(FailureReason.NOT_CREATED, "pods is forbidden: exceeded quota: pods")
STUCK = ReplacementProblem(FailureReason.ROLLOUT, "it is stuck in a rollout")


def time_out(world):
    world.now += PATIENCE


def withdraw(world):
    world.turns.clear()


def fail_under_a_refusing_pdb(world):
    world.turn_facts["web-1"] = REFUSED
    world.facts["interference"] = REVERTED


def start_a_stuck_rollout(world):
    world.rollout, world.obstacle = "0 of 2 pods are new", STUCK


def delete_the_pod(world):
    del world.pods["web-1"], world.turns["web-1"]


def denied_surge(autoscaler=None):
    world = World(3, autoscaler=autoscaler)
    world.pods = {name: pod._replace(cost="7") for name, pod in world.pods.items()}
    world.trouble = QUOTA
    world.ask("web-1")
    converge(world)
    assert (world.replicas, len(world.pods)) == (4, 3)
    return world


def writes_until_settled(world):
    return list(iter(lambda: world.step().write, None))


@pytest.mark.parametrize("autoscaler", [None, Autoscaler(3, 5)], ids=["no HPA", "HPA"])
@pytest.mark.parametrize(
    "end", [time_out, withdraw, fail_under_a_refusing_pdb, start_a_stuck_rollout, delete_the_pod]
)
def test_pod_gets_its_cost_back_after_a_scale_down_that_deletes_none(end, autoscaler):
    world = denied_surge(autoscaler)
    end(world)
    writes = writes_until_settled(world)
    later = writes[writes.index(SetReplicas(3)) :]
    assert [each.cost for each in later if isinstance(each, SetDeletionCost)] == ["7"]
    assert {pod.cost for pod in world.pods.values()} == {"7"}
    assert world.autoscaler == autoscaler


def test_scale_down_cannot_choose_the_pod_that_stays():
    world = denied_surge()
    withdraw(world)
    while world.look().write != SetReplicas(3):
        world.step()
    assert FIRST_TO_GO not in {pod.cost for pod in world.pods.values()}


@pytest.mark.parametrize("steps", range(1, 5))
def test_pod_that_is_requested_again_during_the_scale_down_is_replaced(steps):
    world = denied_surge()
    withdraw(world)
    for _ in range(steps):
        world.step()
    world.trouble = None
    world.ask("web-1")
    converge(world, ready=True)
    assert (set(world.pods), world.surge) == ({"web-2", "web-3", "web-4"}, None)


@pytest.mark.parametrize("steps", range(1, 4))
def test_withdrawn_pod_stays_with_its_own_cost_if_the_replacement_appears_meanwhile(steps):
    world = denied_surge()
    withdraw(world)
    for _ in range(steps):
        world.step()
    world.trouble = None
    world.fill()
    converge(world, ready=True)
    costs = {name: pod.cost for name, pod in world.pods.items()}
    assert (costs, world.surge) == (dict.fromkeys(("web-1", "web-2", "web-3"), "7"), None)
