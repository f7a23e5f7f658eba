"""How far surge lowers ``replicas`` during a rollout, and what it says if it keeps a replica."""

import pytest

from controller.add_ons.surge.handover import STARTING
from controller.add_ons.surge.model import (
    Autoscaler,
    Deployment,
    FailureReason,
    ReplacementProblem,
    Replica,
    ReplicaSet,
)
from controller.add_ons.surge.rollouts import lowest_safe_replicas
from drain.objects.key import Key
from tests.controller.add_ons.surge.planner_scenes import REFUSED
from tests.fakes.surge_deployment import START, World

NO_NODE = ReplacementProblem(FailureReason.UNSCHEDULABLE, "no node has room")
TROUBLES = {"r": None, "s": STARTING, "p": NO_NODE}


def rollout(scene, replicas, original=0, **fields):
    """Each word is a ReplicaSet, whose pods are ready, starting, pending, or denied (-)."""
    pods, sets = [], []
    for revision, states in enumerate(scene.split()):
        own = {f"{revision}-{n}": TROUBLES[each] for n, each in enumerate(states) if each != "-"}
        pods += [Replica(uid, uid, START, not each, trouble=each) for uid, each in own.items()]
        sets.append(ReplicaSet(revision, len(states), frozenset(own), revision == original))
    return Deployment(replicas, fields.pop("max_surge", "25%"), pods, replica_sets=sets, **fields)


@pytest.mark.parametrize(
    ("scene", "replicas", "wanted", "lowest"),
    [
        ("rp p", 2, 1, 1),
        ("r rs", 2, 1, 1),
        ("r p p", 2, 1, 2),
        ("p p p", 2, 1, 2),
        ("- p p", 2, 1, 2),
        ("rrp p", 3, 2, 2),
        ("rr p p", 3, 2, 3),
        ("r r rp", 3, 2, 2),
        ("r r rs", 3, 2, 3),
        ("rrr pp", 4, 3, 4),
        ("rrrr ppp", 5, 4, 4),
        ("rrr pp", 4, 5, 5),
    ],
)
def test_scale_down_must_leave_the_minimum_of_the_strategy(scene, replicas, wanted, lowest):
    assert lowest_safe_replicas(rollout(scene, replicas), wanted) == lowest


def test_replica_set_without_pods_can_make_the_split_take_the_working_one():
    assert lowest_safe_replicas(rollout("r", 2, may_have_unknown_replica_sets=True), 1) == 2


def test_replica_sets_shrink_even_if_they_have_fewer_pods_than_the_lower_limit_allows():
    broken = rollout(f"{'r' * 9} {'p' * 12}", 12, max_surge="100%")
    assert lowest_safe_replicas(broken, 11) == 12


def test_strategy_that_allows_an_outage_keeps_no_replica():
    assert lowest_safe_replicas(rollout("r p p", 2, max_unavailable=1), 1) == 1


def test_replicas_stay_until_the_controller_has_seen_the_last_change():
    assert lowest_safe_replicas(rollout("rp p", 2, is_unobserved=True), 1) == 2


def surge_into_rollout(replicas, sizes, **fields):
    """Start a surge, and then a rollout whose new ReplicaSets have ``sizes`` pods without nodes."""
    world = World(replicas, **fields)
    world.ask("web-1")
    world.settle()
    original = frozenset(world.pods)
    world.facts = {"key": Key("shop", "web"), "max_unavailable": 0}
    sets = [ReplicaSet(1, replicas, original, is_original=True)]
    for revision, size in enumerate(sizes, start=2):
        names = [f"new-{revision}-{n}" for n in range(size)]
        created = world.now.replace(hour=13)
        world.pods |= {n: Replica(n, n, created, False, trouble=NO_NODE) for n in names}  # noqa: FBT003
        sets.append(ReplicaSet(revision, size, frozenset(names)))
    world.rollout, world.facts["replica_sets"] = "0 pods are new", sets
    return world


def test_replica_without_a_node_is_given_back_and_the_pod_awaits_the_rollout():
    world = surge_into_rollout(1, [2])
    planned = world.settle()
    assert world.replicas == 1
    assert not planned.given_up
    assert planned.progress["web-1"].startswith("waiting for the rollout")


def test_kept_replica_keeps_the_autoscalers_minimum_until_the_rollout_is_undone():
    world = surge_into_rollout(3, [2], autoscaler=Autoscaler(3, 9))
    world.turns.clear()
    assert world.settle().kept_replicas == 1
    assert (world.replicas, world.autoscaler.minimum) == (4, 4)

    world.rollout, world.facts = "", {}
    world.pods = {name: pod for name, pod in world.pods.items() if pod.is_ready}
    world.settle()
    assert (world.replicas, world.autoscaler.minimum, world.surge) == (3, 3, None)


def test_pod_whose_pdb_expects_the_kept_replica_names_it_and_the_way_out():
    world = surge_into_rollout(3, [2])
    world.turn_facts["web-1"] = REFUSED
    planned = world.settle()
    assert not planned.given_up
    assert "surge keeps an extra replica" in planned.progress["web-1"]
    assert planned.progress["web-1"].endswith("kubectl rollout undo -n shop deployment/web")
