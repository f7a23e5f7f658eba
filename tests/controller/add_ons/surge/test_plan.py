"""The surge planner, by example and under random users, pods, autoscalers and crashes."""

import random
from datetime import timedelta

import pytest

from controller.add_ons.surge.model import (
    FIRST_TO_GO,
    Autoscaler,
    FailureReason,
    ReplacementPhase,
    ReplacementProblem,
)
from tests.fakes.surge_deployment import PATIENCE, World


def test_single_replica_stays_available_during_its_replacement() -> None:
    world = World(replicas=1)
    world.ask("web-1")
    assert world.settle().progress["web-1"] == "waiting for a new pod"
    assert world.replicas == 2
    world.fill()
    assert world.settle().progress["web-1"] == "waiting for web-2 to become ready"
    world.make_ready()
    world.settle()
    assert (world.replicas, world.pods["web-1"].cost) == (1, FIRST_TO_GO)
    world.fill()
    world.settle()
    assert set(world.pods) == {"web-2"}
    assert (world.replicas, world.surge, world.made, world.least_available) == (1, None, 2, 1)


def test_concurrent_replacements_are_limited_by_max_surge() -> None:
    world = World(replicas=5, max_surge=2)
    world.ask("web-1", "web-2", "web-3")
    told = world.settle().progress
    assert world.replicas == 7
    assert told["web-3"] == "queued; pods before it: 2"
    while world.turns:
        world.fill()
        world.make_ready()
        world.settle()
    assert (world.replicas, world.surge, world.made, world.least_available) == (5, None, 8, 5)


def test_waiting_pod_counts_a_running_replacement_that_is_listed_after_it() -> None:
    """Turns that start in the same second are ordered by UID, not by their arrival."""
    world = World(replicas=2)
    world.ask("web-2")
    world.settle()
    world.turns = {"web-1": world.now, "web-2": world.now}
    assert world.settle().progress["web-1"] == "queued; pods before it: 1"


def test_waiting_pod_does_not_count_a_held_pod() -> None:
    world = World(replicas=3, turn_facts={"web-1": {"hold": "a policy holds the pod"}})
    world.ask("web-1", "web-2", "web-3")
    assert world.settle().progress["web-3"] == "queued; pods before it: 1"


@pytest.mark.parametrize("number", [1, 5])
def test_replica_count_that_a_user_sets_during_a_surge_is_kept(number: int) -> None:
    world = World(replicas=3)
    world.ask("web-1")
    world.settle()
    world.replicas = number
    while world.turns:
        world.settle()
        world.fill()
        world.make_ready()
    world.settle()
    assert (world.replicas, world.surge) == (number, None)


def test_timed_out_replacement_is_undone_and_reports_its_reason() -> None:
    world = World(replicas=1)
    world.ask("web-1")
    world.trouble = ReplacementProblem(
        reason=FailureReason.NOT_CREATED, message="exceeded quota: pods"
    )
    world.settle()
    world.now += PATIENCE
    planned = world.settle()
    assert planned.given_up == {"web-1": world.trouble}
    assert world.replicas == 1
    assert world.surge is not None
    world.turns.clear()
    world.settle()
    assert world.surge is None


def test_canceled_surge_restores_the_replica_count_and_the_pod_deletion_cost() -> None:
    world = World(replicas=2)
    world.pods["web-1"] = world.pods["web-1"]._replace(cost="7")
    world.ask("web-1")
    world.settle()
    world.fill()
    world.make_ready()
    while world.pods["web-1"].cost != FIRST_TO_GO:
        world.step()
    world.turns.clear()
    world.settle()
    assert (world.replicas, world.pods["web-1"].cost) == (2, "7")
    world.fill()
    world.settle()
    assert (set(world.pods), world.surge) == ({"web-1", "web-2"}, None)


def test_autoscaler_minimum_is_raised_during_a_surge_and_then_restored() -> None:
    world = World(replicas=1, autoscaler=Autoscaler(1, 3))
    world.ask("web-1")
    world.settle()
    assert (world.replicas, world.autoscaler) == (2, Autoscaler(2, 3))
    while world.turns:
        world.fill()
        world.make_ready()
        world.settle()
    assert (world.replicas, world.autoscaler, world.surge) == (1, Autoscaler(1, 3), None)


def test_surge_gives_up_if_the_autoscaler_is_at_its_maximum() -> None:
    world = World(replicas=3, autoscaler=Autoscaler(1, 3))
    world.ask("web-1")
    assert "no more than 3" in world.settle().given_up["web-1"].message
    assert world.replicas == 3


WAITS = "waiting for the rollout of its Deployment: 0 of 1 pods are new"


def test_surge_waits_for_a_running_rollout() -> None:
    world = World(replicas=1, rollout="0 of 1 pods are new")
    world.ask("web-1")
    planned = world.settle()
    assert planned.progress == {"web-1": WAITS}
    assert (world.replicas, world.surge) == (1, None)


def test_surge_gives_up_at_once_if_the_rollout_is_stuck() -> None:
    world = World(replicas=1, rollout="0 of 1 pods are new")
    world.obstacle = ReplacementProblem(
        reason=FailureReason.ROLLOUT, message="its rollout is stuck"
    )
    world.ask("web-1")
    assert world.settle().given_up == {"web-1": world.obstacle}
    assert world.replicas == 1


def test_deletion_cost_is_set_before_the_scale_up() -> None:
    world = World(replicas=1)
    world.ask("web-1")
    while world.replicas == 1:
        assert world.step().write is not None
    assert world.pods["web-1"].cost == FIRST_TO_GO


def test_surge_is_repeated_if_the_scale_down_removes_another_pod() -> None:
    world = World(replicas=2)
    world.ask("web-1")
    world.settle()
    world.fill()
    world.make_ready()
    world.settle()
    world.pods["web-2"] = world.pods["web-2"]._replace(is_available=False)
    world.fill()
    assert "web-1" in world.pods
    while world.turns:
        world.settle()
        world.fill()
        world.make_ready()
    world.settle()
    assert (world.replicas, world.surge, len(world.pods)) == (2, None, 2)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(300))
def test_users_replica_count_is_restored_after_random_events(seed: int) -> None:
    chance = random.Random(seed)
    number = chance.randint(1, 5)
    scaler = Autoscaler(1, 8) if chance.random() < 0.3 else None
    world = World(number, chance.randint(1, 3), scaler)
    users = [number]

    def scale() -> None:
        # If the user sets the current count, that cannot be told from surge's own write.
        standing = world.surge.replicas if world.surge else None
        ours = (standing.previous, standing.wanted) if standing else ()
        wanted = chance.choice([n for n in range(1, 7) if n not in ours])
        world.replicas = users[0] = wanted

    def give_up() -> None:
        world.turns.pop(chance.choice([*world.turns, ""]), None)

    happenings = [
        *[world.step] * 8,  # the planner is stateless, so a crash loses nothing
        *[world.fill] * 3,
        *[world.make_ready] * 2,
        lambda: world.ask(chance.choice([*world.pods])),
        scale,
        give_up,
        lambda: setattr(world, "now", world.now + timedelta(minutes=4)),
        lambda: setattr(world, "rollout", chance.choice(["", "", "1 of 2 pods are new"])),
    ]
    for _ in range(60):
        chance.choice(happenings)()
    world.rollout = ""
    for _ in range(40):
        world.settle()
        world.fill()
        world.make_ready()
        world.now += timedelta(seconds=30)
    world.turns.clear()
    world.settle()
    world.fill()
    assert world.replicas == users[0] == len(world.pods)
    assert world.surge is None
    assert world.autoscaler == scaler
    assert not [pod for pod in world.pods.values() if pod.cost]


@pytest.mark.parametrize("seed", range(100))
def test_available_pods_never_fall_below_the_users_replica_count(seed: int) -> None:
    chance = random.Random(seed)
    world = World(chance.randint(1, 5), chance.randint(1, 3))
    number = world.replicas
    world.ask(*chance.sample([*world.pods], chance.randint(1, number)))
    happenings = [world.step, world.step, world.fill, world.make_ready]
    for _ in range(400):
        chance.choice(happenings)()
    assert (world.turns, world.replicas, world.surge) == ({}, number, None)
    assert world.least_available == number


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(300))
def test_pod_whose_eviction_is_withdrawn_is_never_deleted(seed: int) -> None:
    """This holds even if the ReplicaSet deletes the oldest pods first, as it does here."""
    chance = random.Random(seed)
    world = World(chance.randint(1, 5), chance.randint(1, 3))
    world.ask(*chance.sample([*world.pods], chance.randint(1, world.replicas)))
    happenings = [world.step, world.step, world.fill, world.make_ready]
    for _ in range(chance.randint(0, 40)):
        chance.choice(happenings)()
    staying = set(chance.sample([*world.turns], chance.randint(0, len(world.turns))))
    for name in staying:
        del world.turns[name]
    world.settle()
    for _ in range(200):
        chance.choice(happenings)()
    assert staying <= world.pods.keys()
    assert (world.turns, world.surge) == ({}, None)


def test_stored_phase_names_are_stable() -> None:
    assert [str(phase) for phase in ReplacementPhase] == ["Adding", "Leaving", "GivenUp", "Surplus"]
