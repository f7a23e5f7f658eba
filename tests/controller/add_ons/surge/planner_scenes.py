"""Surges at a known step, and their obstacles, for the tests of the planner."""

from datetime import timedelta

from controller.add_ons.surge.model import Autoscaler, FailureReason, ReplacementProblem
from tests.fakes.surge_deployment import START, UNREADY, World

MINUTE = timedelta(minutes=1)
REFUSED = {"refusing_pdb": "web", "refused_since": START - MINUTE}
HELD = {"hold": "a policy holds the pod"}
NO_ROOM = ReplacementProblem(FailureReason.UNSCHEDULABLE, "Insufficient cpu")
REVERTED = ReplacementProblem(FailureReason.AUTOSCALER, "gitops keeps reverting spec.replicas")


def break_pod(world, name, trouble=UNREADY):
    world.pods[name] = world.pods[name]._replace(is_available=False, trouble=trouble)


def surging(replicas, *pods, max_surge=1):
    world = World(replicas, max_surge)
    world.ask(*pods)
    world.settle()
    world.fill()
    return world


def converge(world, *, ready=False):
    for _ in range(12):
        world.settle()
        world.fill()
        if ready:
            world.make_ready()
    return world.settle()


def after_failed_replacement():
    """Return a world whose surge is undone, but stored until its next attempt."""
    world = World(1, autoscaler=Autoscaler(1, 3), turn_facts={"web-1": REFUSED})
    world.ask("web-1")
    converge(world)
    assert (world.replicas, world.autoscaler) == (2, Autoscaler(2, 3))
    world.facts["interference"] = REVERTED
    converge(world)
    del world.facts["interference"]
    assert (world.replicas, world.autoscaler) == (1, Autoscaler(1, 3))
    assert world.surge is not None
    return world
