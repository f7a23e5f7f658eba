"""The planner under refusing PDBs, wait holds, autoscalers and remembered failures."""

import random
from datetime import timedelta

import pytest

from controller.add_ons.surge.causes import find_expired_limit, time_to_limit
from controller.add_ons.surge.model import (
    FIRST_TO_GO,
    Autoscaler,
    Deployment,
    FailureReason,
    PodToReplace,
    ReplacementProblem,
    Replica,
    SetReplicas,
    TopologySpread,
)
from controller.add_ons.surge.pdbs import without_surge
from drain.hold.limits import WaitDecision
from drain.objects.pdb import Pdb
from rules.model.decode import decode_model
from tests.controller.add_ons.surge.planner_scenes import (
    HELD,
    MINUTE,
    NO_ROOM,
    REFUSED,
    REVERTED,
    after_failed_replacement,
    break_pod,
    converge,
    surging,
)
from tests.fakes.surge_deployment import PATIENCE, START, UNREADY, World

QUOTA = ReplacementProblem(FailureReason.NOT_CREATED, "exceeded quota")
ROLLOUT = "1 of 2 pods are new"
CONFLICTS = (
    "node(s) didn't match pod anti-affinity rules",
    "node(s) didn't satisfy existing pods anti-affinity rules",
    "node(s) didn't match pod affinity rules",
    "node(s) didn't match pod topology spread constraints",
    "node(s) didn't have free ports for the requested pod ports",
    "node(s) had no available disk",
    "node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode",
    "resourceclaim in use",
    "resourceclaim not available on the node",
)


@pytest.mark.parametrize("words", CONFLICTS)
@pytest.mark.parametrize("is_refused", [False, True])
def test_surge_of_several_replicas_gives_up_on_a_conflict_unless_the_pdb_refuses_the_eviction(
    words, is_refused
):
    world = surging(2, "web-1")
    world.turn_facts["web-1"] = REFUSED if is_refused else {}
    break_pod(world, "web-3", ReplacementProblem(FailureReason.UNSCHEDULABLE, words))
    assert bool(converge(world).given_up) != is_refused
    assert world.replicas == 2 + is_refused


@pytest.mark.parametrize("words", [*CONFLICTS, NO_ROOM.message])
@pytest.mark.parametrize("last_failure", [None, NO_ROOM, UNREADY], ids=["first", "room", "start"])
@pytest.mark.parametrize("gets_node", [False, True])
def test_only_pod_waits_for_a_new_node_until_the_timeout(words, last_failure, gets_node):
    world = surging(1, "web-1")
    world.facts["last_failure"] = last_failure
    break_pod(world, "web-2", ReplacementProblem(FailureReason.UNSCHEDULABLE, words))
    world.now += PATIENCE - timedelta(seconds=1)
    assert converge(world).progress == {"web-1": f"waiting for web-2 to be scheduled: {words}"}
    if gets_node:
        assert not converge(world, ready=True).given_up
        assert (set(world.pods), world.least_available) == ({"web-2"}, 1)
    else:
        world.now += timedelta(seconds=1)
        assert converge(world).given_up["web-1"].message == f"timed out after 10m: web-2: {words}"
    assert world.replicas == 1


def test_replacement_of_an_only_pod_stays_where_the_scheduler_has_put_it():
    world = surging(1, "web-1")
    world.spreads = (TopologySpread("zone", 1, {"web-1": "a", "web-2": "b", "neighbor": "b"}),)
    assert not converge(world).given_up
    converge(world, ready=True)
    assert (set(world.pods), world.least_available) == ({"web-2"}, 1)


@pytest.mark.parametrize("count", [2, 3])
def test_surge_gives_up_after_kubelets_reject_three_replacements(count):
    world = surging(1, "web-1")
    old = Replica("old", "old", START - MINUTE, is_available=False, trouble=NO_ROOM)
    world.facts["failed_pods"] = [old, *[old._replace(created=START)] * count]
    assert bool(converge(world).given_up) == (count == 3)


@pytest.mark.parametrize("max_surge", [1, 2])
@pytest.mark.parametrize("problem", [NO_ROOM, UNREADY, QUOTA], ids=lambda each: each.reason)
def test_surge_gives_up_on_all_pods_of_a_failing_deployment_after_a_single_timeout(
    problem, max_surge
):
    world = World(4, max_surge)
    world.trouble = problem if problem is QUOTA else None
    originals = list(world.pods)
    world.ask(*originals)
    while len(world.settle().given_up) < 4:
        assert world.now <= START + PATIENCE + MINUTE
        world.now += timedelta(seconds=5)
        world.fill()
        for name in world.pods.keys() - originals:
            break_pod(world, name, problem)
    assert (list(world.pods), world.replicas) == (originals, 4)


def test_surge_is_tried_again_despite_an_earlier_timeout_for_lack_of_room():
    world = World(1, facts={"last_failure": NO_ROOM})
    world.ask("web-1")
    converge(world)
    converge(world, ready=True)
    assert set(world.pods) == {"web-2"}


@pytest.mark.parametrize("last_failure", [None, QUOTA])
@pytest.mark.parametrize(
    "error",
    [
        'Internal error occurred: failed calling webhook "a.acme.io": connection refused',
        'Internal error occurred: failed calling webhook "a.acme.io": forbidden: access denied',
        "etcdserver: request timed out",
    ],
)
def test_error_that_keeps_the_replacement_from_being_created_is_waited_out(error, last_failure):
    world = World(1, facts={"last_failure": last_failure})
    world.trouble = ReplacementProblem(FailureReason.NOT_CREATED, error)
    world.ask("web-1")
    converge(world)
    world.now += PATIENCE - timedelta(seconds=1)
    assert not converge(world).given_up
    world.now += timedelta(seconds=1)
    assert converge(world).given_up["web-1"].message.endswith(error)


def test_min_ready_seconds_may_exceed_the_timeout():
    world = surging(1, "web-1")
    break_pod(world, "web-2", None)
    world.now += 2 * PATIENCE
    assert not converge(world).given_up


@pytest.mark.parametrize(
    ("replicas", "problem", "wait"),
    [(2, "free ports", MINUTE), (1, "free ports", PATIENCE), (2, "crashing", PATIENCE)],
)
def test_rollout_without_a_progress_deadline_is_not_waited_for_forever(replicas, problem, wait):
    world = surging(replicas)
    world.pods["new"] = Replica("new", "new", START, is_available=False)
    break_pod(world, "new", ReplacementProblem(FailureReason.UNSCHEDULABLE, problem))
    world.rollout = ROLLOUT
    world.ask("web-1")
    world.now += wait - timedelta(seconds=1)
    assert not world.settle().given_up
    world.now += timedelta(seconds=1)
    assert world.settle().given_up["web-1"].reason is FailureReason.ROLLOUT


def test_earlier_stuck_rollout_does_not_prevent_a_surge_once_it_has_ended():
    world = World(1, facts={"last_failure": ReplacementProblem(FailureReason.ROLLOUT, "stuck")})
    world.ask("web-1")
    assert not converge(world, ready=True).given_up
    assert set(world.pods) == {"web-2"}


@pytest.mark.parametrize("rollout", ["", ROLLOUT])
def test_pausing_the_deployment_ends_a_surge_only_during_a_rollout(rollout):
    world = surging(1, "web-1")
    world.obstacle = ReplacementProblem(FailureReason.UNSUPPORTED, "it is paused")
    world.rollout = rollout
    assert bool(converge(world).given_up) == bool(rollout)


@pytest.mark.parametrize(("replicas", "last_failure"), [(2, UNREADY), (2, REVERTED), (1, REVERTED)])
def test_surge_that_is_likely_to_fail_is_tried_if_the_pdb_keeps_refusing(replicas, last_failure):
    world = World(replicas, facts={"last_failure": last_failure})
    world.ask("web-1")
    assert converge(world).given_up
    world.turn_facts["web-1"] = REFUSED | {"refused_since": world.now}
    assert not converge(world).given_up
    assert world.made == replicas
    world.now += MINUTE
    converge(world, ready=True)
    assert ("web-1" in world.pods, world.available) == (False, replicas)


def test_failure_under_a_refusing_pdb_is_retried_with_backoff():
    world = World(1, turn_facts={"web-1": REFUSED})
    world.ask("web-1")
    starts = []
    for minute in range(40):
        world.now = START + minute * MINUTE
        planned = converge(world)
        if world.replicas == 2:
            starts.append(minute)
            world.facts["interference"] = REVERTED
            planned = converge(world)
            del world.facts["interference"]
        assert not planned.given_up
        assert planned.progress["web-1"].endswith(f"will try again: {REVERTED.message}")
    assert starts == [0, 1, 2, 4, 8, 16, 26, 36]


@pytest.mark.parametrize("is_ready", [False, True])
def test_surge_is_tried_only_once_for_a_pod_that_a_responder_took_out_of_service(is_ready):
    facts = REFUSED | {"refused_since": START, "is_out_of_service": True}
    world = World(1, turn_facts={"web-1": facts})
    break_pod(world, "web-1")
    world.ask("web-1")
    assert not converge(world).given_up
    if is_ready:
        world.pods["web-2"] = world.pods["web-2"]._replace(is_available=True, trouble=None)
        world.turn_facts.clear()  # the PDB now allows the eviction
    world.now += PATIENCE
    assert bool(converge(world).given_up) != is_ready
    assert set(world.pods) == {"web-2" if is_ready else "web-1"}


@pytest.mark.parametrize("minimum", [1, 2], ids=["replicas", "minReplicas"])
def test_replica_count_that_a_user_sets_after_a_surge_is_kept_even_if_it_equals_the_surges(minimum):
    world = after_failed_replacement()
    world.replicas, world.autoscaler = 2, Autoscaler(minimum, 3)
    converge(world, ready=True)
    assert (world.replicas, world.autoscaler) == (2, Autoscaler(minimum, 3))
    world.turns.clear()
    converge(world)
    assert (world.replicas, world.autoscaler, world.surge) == (2, Autoscaler(minimum, 3), None)


def test_scale_down_is_repeated_if_it_is_reverted_before_the_old_pod_is_deleted():
    world = surging(1, "web-1")
    world.make_ready()
    world.settle()
    assert (world.replicas, len(world.pods)) == (1, 2)
    world.replicas = 2
    converge(world)
    assert (set(world.pods), world.replicas, world.surge) == ({"web-2"}, 1, None)


def test_surge_finishes_if_the_autoscaler_leaves_room_for_one_of_two_replacements():
    world = World(2, 2, Autoscaler(1, 6))
    world.ask("web-1", "web-2")
    converge(world)
    world.replicas = 5
    assert not converge(world).given_up
    assert (world.replicas, world.autoscaler) == (6, Autoscaler(6, 6))
    converge(world, ready=True)
    assert (world.turns, world.replicas, world.autoscaler) == ({}, 5, Autoscaler(1, 6))


@pytest.mark.parametrize("has_room", [False, True])
def test_surge_gives_up_once_a_new_pod_is_ready_if_the_hpa_has_scaled_to_its_maximum(has_room):
    world = World(1, 1, Autoscaler(1, 3))
    world.ask("web-1")
    converge(world)
    world.replicas = 3
    world.fill()
    for name in () if has_room else ("web-2", "web-3"):
        break_pod(world, name, NO_ROOM)
    assert bool(converge(world).given_up) != has_room
    assert world.replicas == 3
    assert converge(world, ready=True).given_up["web-1"].reason is FailureReason.AUTOSCALER
    assert (world.replicas, world.autoscaler, world.surge) == (3, Autoscaler(1, 3), None)
    assert (world.made, world.pods["web-1"].cost) == (3, None)


def test_surge_timeout_is_suspended_while_a_policy_holds_the_pod():
    world = surging(1, "web-1")
    world.now += PATIENCE - MINUTE
    world.turn_facts["web-1"] = HELD
    world.settle()
    world.now += timedelta(hours=5)
    assert converge(world).progress == {"web-1": HELD["hold"]}
    world.turn_facts.clear()
    assert not converge(world).given_up
    world.now += MINUTE
    assert converge(world).given_up


def test_surge_keeps_the_old_pod_if_a_policy_holds_it_just_before_the_scale_down():
    world = surging(1, "web-1")
    world.make_ready()
    while world.look().write != SetReplicas(1):
        world.step()
    world.turn_facts["web-1"] = HELD
    converge(world)
    assert set(world.pods) == {"web-1", "web-2"}
    assert world.pods["web-1"].cost != FIRST_TO_GO
    world.turn_facts.clear()
    converge(world)
    assert (set(world.pods), world.surge) == ({"web-2"}, None)


def test_replacement_of_a_held_pod_is_used_for_another_pod_that_is_being_evicted():
    world = surging(2, "web-1", "web-2")
    world.make_ready()
    world.turn_facts["web-1"] = HELD
    converge(world)
    assert (set(world.pods), world.surge) == ({"web-1", "web-3"}, None)
    assert world.pods["web-1"].cost is None


@pytest.mark.parametrize("seed", range(100))
def test_held_pods_stay_and_replica_counts_are_restored_under_random_events(seed):
    chance = random.Random(seed)
    replicas = chance.randint(1, 4)
    autoscaler = chance.choice([None, Autoscaler(1, replicas + chance.randint(1, 2))])
    world = World(replicas, chance.randint(1, 3), autoscaler)
    originals = list(world.pods)
    world.ask(*originals)
    for _ in range(60):
        chance.choice([world.step, world.step, world.step, world.make_ready])()
        world.fill()
        assert {name for name, facts in world.turn_facts.items() if facts is HELD} <= {*world.pods}
        if world.turns and chance.random() < 0.3:
            world.turn_facts[chance.choice([*world.turns])] = chance.choice([HELD, REFUSED, {}])
    world.turn_facts.clear()
    converge(world, ready=True)
    assert (world.turns, world.surge, world.autoscaler) == ({}, None, autoscaler)
    assert world.replicas == world.least_available == replicas
    assert not any(pod.cost for pod in world.pods.values())


@pytest.mark.parametrize("expected", [3, 4], ids=["stale", "current"])
@pytest.mark.parametrize("ready", [3, 4])
@pytest.mark.parametrize(
    ("spec", "allowed"),
    [
        ({"maxUnavailable": 1}, 1),
        ({"maxUnavailable": "34%"}, 2),
        ({"maxUnavailable": 0}, 0),
        ({"minAvailable": 2}, 1),
        ({"minAvailable": 3}, 0),
        ({"minAvailable": "66%"}, 1),
        ({"minAvailable": "100%"}, 0),
    ],
)
def test_allowed_disruptions_are_computed_without_the_added_replica(spec, allowed, ready, expected):
    status = {"expectedPods": expected, "currentHealthy": ready}
    pods = [Replica("", "", START, is_available=True)] * ready
    pdbs = [decode_model(Pdb, {"spec": spec, "status": status})]
    (pdb,) = without_surge(pdbs, Deployment(4, 1, pods), original=3)
    assert pdb.status.disruptions_allowed == allowed


EXPIRED = WaitDecision("stopped waiting at the limit", limit=START, reason="keepAvailable")
RUNNING = WaitDecision("asks for a replacement", surge_until=START + MINUTE)


@pytest.mark.parametrize(
    ("decision", "changes", "is_expired", "seconds"),
    [
        (EXPIRED, {}, True, None),
        (EXPIRED, REFUSED, False, None),
        (EXPIRED._replace(until=START + MINUTE), {}, False, None),
        (WaitDecision("no policy holds the pod"), {}, False, None),
        (RUNNING, {}, False, 60),
        (RUNNING, REFUSED, False, None),
        (RUNNING._replace(goes_last=True), {}, False, 2),
    ],
)
def test_surge_gives_up_at_the_hold_time_limit_unless_a_pdb_or_policy_keeps_the_pod(
    decision, changes, is_expired, seconds
):
    turn = PodToReplace("web-1", START - MINUTE, **changes)
    problem = ReplacementProblem(FailureReason.NOT_READY, decision.message)
    assert find_expired_limit(turn, decision, last_reason="") == (problem if is_expired else None)
    assert time_to_limit(turn, decision, START) == (seconds and timedelta(seconds=seconds))


@pytest.mark.parametrize("may_recover", [True, False])
def test_surge_goes_on_for_a_pod_that_has_turned_unready_during_the_drain(may_recover):
    world = surging(1, "web-1")
    world.pods["web-1"] = world.pods["web-1"]._replace(is_available=False, trouble=UNREADY)
    world.turn_facts["web-1"] = {"may_recover": may_recover}
    assert bool(converge(world).given_up) is not may_recover
    assert (world.replicas == 2) is may_recover


@pytest.mark.parametrize("rollout", ["", ROLLOUT])
@pytest.mark.parametrize("has_policy_limit", [True, False])
def test_timeout_does_not_end_a_surge_that_a_policy_limits(has_policy_limit, rollout):
    world = surging(1, "web-1")
    world.turn_facts["web-1"] = {"has_policy_limit": has_policy_limit}
    world.rollout = rollout
    world.now += 25 * MINUTE
    assert bool(converge(world).given_up) is not has_policy_limit
