"""The planner proceeds or hands over without waiting for the timeout, and deletes no bystander."""

import random
from datetime import timedelta

import pytest

from controller.add_ons.surge.model import FailureReason, ReplacementProblem, TopologySpread
from controller.add_ons.surge.store import StoredSurge
from rules.model.decode import read
from tests.controller.add_ons.surge.planner_scenes import break_pod, converge, surging
from tests.fakes.surge_deployment import World


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(200))
def test_overlapping_drains_finish_without_losing_availability(seed):
    chance = random.Random(seed)
    replicas = chance.randint(1, 5)
    world = World(replicas, chance.randint(1, 3))
    untouched = set(world.pods)
    for _ in range(100):
        if chance.random() < 0.1:
            world.ask(name := chance.choice([*world.pods]))
            untouched.discard(name)
        chance.choice([world.step, world.step, world.step, world.fill, world.make_ready])()
    converge(world, ready=True)
    assert (world.turns, world.surge, world.replicas) == ({}, None, replicas)
    assert world.least_available == replicas
    assert untouched <= world.pods.keys()


def test_unready_replacement_whose_eviction_is_requested_is_replaced_too():
    world = surging(1, "web-1")
    world.ask("web-2")
    converge(world)
    world.make_ready()
    break_pod(world, "web-2")
    converge(world)
    assert (set(world.pods), world.surge) == ({"web-3"}, None)


def test_surge_gives_up_without_scaling_if_another_replica_is_unready():
    world = World(4)
    break_pod(world, "web-4")
    world.ask("web-1")
    assert "web-4 is not ready" in converge(world).given_up["web-1"].message
    assert (world.replicas, world.made) == (4, 4)


@pytest.mark.parametrize("replacement_is_ready", [False, True])
@pytest.mark.parametrize("is_evicted", [False, True])
def test_sibling_that_fails_during_a_surge_survives(replacement_is_ready, is_evicted):
    world = surging(3, "web-1")
    if replacement_is_ready:
        world.make_ready()
    break_pod(world, "web-2")
    assert "web-2 is not ready" in converge(world).given_up["web-1"].message
    world.turns.clear()
    converge(world)
    if is_evicted:
        del world.pods["web-1"]
        world.fill()
    converge(world, ready=not is_evicted)
    assert {"web-2", "web-3"} <= world.pods.keys()
    assert ("web-1" in world.pods) != is_evicted
    assert (world.replicas, world.surge) == (3, None)
    assert not any(pod.cost for pod in world.pods.values())


def test_only_the_unschedulable_replacement_is_given_up():
    world = surging(2, "web-1", "web-2", max_surge=2)
    message = "1 node(s) didn't match pod anti-affinity rules"
    break_pod(world, "web-3", ReplacementProblem(FailureReason.UNSCHEDULABLE, message))
    given_up = converge(world).given_up
    assert list(given_up) == ["web-2"]
    assert message in given_up["web-2"].message
    converge(world, ready=True)
    assert set(world.pods) == {"web-2", "web-4"}


def test_surge_reports_an_unschedulable_replacement_and_keeps_waiting_for_capacity():
    world = surging(1, "web-1")
    break_pod(world, "web-2", ReplacementProblem(FailureReason.UNSCHEDULABLE, "Insufficient cpu"))
    planned = converge(world)
    assert planned.progress == {"web-1": "waiting for web-2 to be scheduled: Insufficient cpu"}
    assert not planned.given_up


def test_quota_for_one_of_two_replacements_gives_up_only_the_second():
    world = surging(2, "web-1", "web-2", max_surge=2)
    del world.pods["web-4"]
    world.trouble = ReplacementProblem(FailureReason.NOT_CREATED, "exceeded quota")
    assert not converge(world, ready=True).given_up
    world.now += timedelta(minutes=1)
    assert converge(world).given_up == {"web-2": world.trouble}
    assert set(world.pods) == {"web-2", "web-3"}


@pytest.mark.parametrize(
    ("zone", "max_skew", "survivor"),
    [("a", 1, "web-3"), ("c", 1, "web-3"), ("b", 2, "web-3"), ("b", 1, "web-1")],
)
def test_surge_deletes_a_replacement_that_violates_topology_spread_before_giving_up(
    zone, max_skew, survivor
):
    world = surging(2, "web-1")
    world.make_ready()
    world.spreads = (TopologySpread("zone", max_skew, {"web-1": "a", "web-2": "b", "web-3": zone}),)
    assert not world.settle().given_up
    assert bool(converge(world).given_up) == (survivor == "web-1")
    assert set(world.pods) == {survivor, "web-2"}


@pytest.mark.parametrize("is_requested", [False, True])
def test_surge_stored_by_a_release_without_the_baseline_field_is_resumed(is_requested):
    stored = (
        b'{"namespace":"shop","name":"web","surge":{"replicas":{"users":1,"previous":1,"wanted":2},'
        b'"replacements":[{"pod":"web-1","name":"web-1","since":"2026-07-01T12:00:00Z"}]}}'
    )
    world = surging(1, "web-1")
    world.surge = read(StoredSurge, stored).surge
    if not is_requested:
        world.turns.clear()
    converge(world, ready=True)
    assert (set(world.pods), world.surge) == ({"web-2" if is_requested else "web-1"}, None)
