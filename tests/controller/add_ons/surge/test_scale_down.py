"""A scale-down respects PDBs and held replacements, and abandoned nodes get no replacement."""

import asyncio
import random
from datetime import timedelta
from unittest.mock import AsyncMock, Mock

import pytest

from cluster.failures import ServerFailure
from cluster.resources import DISRUPTION_BUDGETS, NODES, PODS
from controller.add_ons.surge.model import Autoscaler, SetReplicas
from drain.hold.limits import WaitDecision
from drain.objects.key import Key
from rules.text.times import parse_time
from tests.controller.add_ons.surge.planner_scenes import break_pod, converge, surging
from tests.controller.add_ons.surge.reconciling import start_turn
from tests.fakes import surge_cluster as api
from tests.fakes.surge_deployment import PATIENCE, World


def test_old_pod_stays_without_a_timeout_while_the_pdb_needs_it():
    world = surging(2, "web-1")
    world.pdb = (4, 1)
    converge(world, ready=True)
    world.now += 2 * PATIENCE
    planned = converge(world)
    assert "PodDisruptionBudget shop needs more healthy pods" in planned.progress["web-1"]
    assert (len(world.pods), planned.given_up) == (3, {})
    world.pdb = (4, 2)
    converge(world)
    assert (set(world.pods), world.surge) == ({"web-2", "web-3"}, None)


@pytest.mark.parametrize("is_withdrawn", [False, True])
def test_pdb_is_checked_again_just_before_the_scale_down(is_withdrawn):
    world = surging(1, "web-1")
    world.pdb = (2, 1)
    world.make_ready()
    if is_withdrawn:
        world.turns.clear()
    while world.look().write != SetReplicas(1):
        world.step()
    world.pdb = (2, 0)
    converge(world)
    assert len(world.pods) == 2
    world.pdb = (2, 1)
    converge(world)
    assert (set(world.pods), world.surge) == ({"web-1" if is_withdrawn else "web-2"}, None)


def test_unready_pod_leaves_although_the_pdb_is_violated():
    world = surging(2, "web-1", "web-2", max_surge=2)
    world.pdb = (5, 0)
    world.make_ready()
    break_pod(world, "web-2")
    converge(world)
    assert set(world.pods) == {"web-1", "web-3", "web-4"}


@pytest.mark.parametrize("is_ready", [False, True])
def test_canceled_surge_keeps_its_replacement_and_raised_hpa_minimum_while_a_policy_holds_it(
    is_ready,
):
    world = World(1, autoscaler=Autoscaler(1, 3), held={"web-2"})
    world.ask("web-1")
    world.settle()
    world.fill()
    world.turns.clear()
    converge(world, ready=is_ready)
    assert (set(world.pods), world.autoscaler) == ({"web-1", "web-2"}, Autoscaler(2, 3))
    world.held.clear()
    converge(world)
    assert (set(world.pods), world.autoscaler, world.surge) == ({"web-1"}, Autoscaler(1, 3), None)


def test_next_drain_reuses_the_replacement_left_by_a_canceled_surge():
    world = surging(1, "web-1")
    world.held = {"web-2"}
    world.turns.clear()
    converge(world, ready=True)
    world.ask("web-1")
    converge(world)
    assert (set(world.pods), world.surge, world.made) == ({"web-2"}, None, 2)


def test_canceled_surge_removes_the_replacement_that_no_policy_holds():
    world = surging(2, "web-1", "web-2", max_surge=2)
    world.held = {"web-4"}
    world.make_ready()
    del world.turns["web-2"]
    converge(world)
    assert (set(world.pods), world.surge) == ({"web-2", "web-4"}, None)


def test_canceled_surge_keeps_the_old_pod_if_the_replacement_is_held_after_the_scale_down():
    world = surging(1, "web-1")
    world.make_ready()
    world.turns.clear()
    world.settle()
    world.held = {"web-2"}
    converge(world)
    assert (set(world.pods), world.surge) == ({"web-1"}, None)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(200))
def test_no_scale_down_deletes_a_held_pod_or_violates_the_pdb(seed):
    chance = random.Random(seed)
    replicas = chance.randint(1, 4)
    world = World(replicas, chance.randint(1, 3), pdb=(replicas + 1, 1))
    originals = set(world.pods)
    for _ in range(150):
        name = chance.choice(sorted(world.pods))
        match chance.randrange(12):
            case 0 if name in originals:
                world.ask(name)
            case 1:
                world.turns.pop(name, None)
            case 2 if name not in originals:
                world.held ^= {name}
            case 3:
                world.pdb = (replicas + 1, chance.randint(0, 1))
            case 4:
                world.make_ready()
        available = world.available
        world.step()
        world.fill()
        assert world.held <= world.pods.keys()
        assert world.available >= min(available, world.pdb[0] - world.pdb[1])
    world.held, world.pdb = set(), None
    converge(world, ready=True)
    assert (world.turns, world.surge, len(world.pods)) == ({}, None, replicas)
    assert not any(pod.cost for pod in world.pods.values())


def protect(world, spec, **status):
    document = {"metadata": {}, "spec": spec | {"selector": {}}, "status": status}
    world._store(DISRUPTION_BUDGETS, Key(api.NAMESPACE, "shop"), document)


def pod(world, name):
    return world.stored[PODS, Key(api.NAMESPACE, name)]


async def work(leader, rounds=4):
    """Reconcile all Deployments at the same time. Pods that are unready now stay so."""
    world = leader.world
    broken = [each for (kind, _), each in world.stored.items() if kind is PODS]
    broken = [each for each in broken if not each["status"]["conditions"]]
    for _ in range(rounds):
        for _ in range(10):
            await asyncio.sleep(0)
        leader.watch()
        await asyncio.gather(*map(leader.reconciler.run, sorted(leader.reconciler._items)))
        world.tick()
        for each in broken:
            each["status"]["conditions"] = []


@pytest.mark.parametrize(
    ("spec", "removed"),
    [
        ({"minAvailable": 3}, 2),
        ({"minAvailable": 4}, 1),
        ({"minAvailable": 5}, 0),
        ({"minAvailable": "60%"}, 2),
        ({"minAvailable": "75%"}, 1),
        ({"minAvailable": "100%"}, 0),
        ({"maxUnavailable": 2}, 2),
        ({"maxUnavailable": 1}, 1),
        ({"maxUnavailable": "20%"}, 1),
        ({"maxUnavailable": 0}, 0),
    ],
)
@pytest.mark.parametrize("expected", [5, 7], ids=["stale", "current"])
async def test_two_surges_share_one_pdb(spec, removed, expected):
    """Two of five pods are unready, so both replacements bring the PDB back to five."""
    leader = api.Leader(world := api.World(a=1, b=1, c=3))
    protect(world, spec, expectedPods=expected)
    for name in ("c-rs-3", "c-rs-4"):
        pod(world, name)["status"]["conditions"] = []
    leader._wanted = ("a-rs-1", "b-rs-2")
    await leader.reconciler.run_responder()
    await work(leader)
    assert world.ready("a") + world.ready("b") == 4 - removed
    world.tick()
    await work(leader)
    assert (world.replicas("a"), world.replicas("b"), world.left()) == (1, 1, [])


@pytest.mark.parametrize("cause", ["slot", "admitted eviction", "missing StatefulSet pod", None])
async def test_scale_down_counts_pending_disruptions_and_missing_pods_against_the_pdb(cause):
    leader = api.Leader(world := api.World(web=1, db=1))
    slots = {"web-rs-1", "db-rs-2"} if cause == "slot" else {"web-rs-1"}
    leader.states.has_slot = lambda _namespace, uid: uid in slots
    pod(world, "db-rs-2")["metadata"]["ownerReferences"][0]["kind"] = "StatefulSet"
    protect(
        world,
        {"maxUnavailable": 0},
        expectedPods=4 if cause == "missing StatefulSet pod" else 3,
        disruptedPods={"db-rs-2": ""} if cause == "admitted eviction" else {},
    )
    turn = await start_turn(leader)
    await work(leader)
    assert world.replicas("web") == (2 if cause else 1)
    turn.cancel()


@pytest.mark.parametrize("then", ["the autoscaler returns", "another client calls"])
async def test_no_replacement_starts_after_the_autoscaler_gave_up(then):
    leader = api.Leader(world := api.World(web=2))
    leader.states.last_autoscaler_call = last_call = Mock(return_value=world.now)
    tainted = {"metadata": {}, "spec": {"taints": [{"key": "ToBeDeletedByClusterAutoscaler"}]}}
    node = Key("", "node-1")
    for pod in world.pods("web"):
        key = Key(api.NAMESPACE, pod["metadata"]["name"])
        world._store(PODS, key, pod | {"spec": {"nodeName": node.name}})
    world._store(NODES, node, tainted)
    leader._wanted = ("web-rs-1", "web-rs-2")
    await leader.reconciler.run_responder()
    await work(leader, 1)
    world._store(NODES, node, {"metadata": {}})
    await work(leader)
    assert (world.made, world.replicas("web")) == (3, 2)
    assert "cluster-autoscaler has given up" in leader.told["web-rs-2"][-1]
    if then == "the autoscaler returns":
        world._store(NODES, node, tainted)
    else:
        last_call.return_value = world.now + timedelta(seconds=1)
    await work(leader)
    assert (world.made, world.replicas("web"), world.left()) == (4, 2, [])


@pytest.mark.parametrize(
    ("dry_run_failure", "wanted"),
    [
        (None, "web-rs-2: 0/3 nodes are available"),
        (ServerFailure("no endpoints"), "last error: no endpoints"),
    ],
)
async def test_surge_that_a_policys_limit_ends_names_its_last_reason(dry_run_failure, wanted):
    world = api.World(web=1)
    world.is_ready, world.eviction_failure = bool(dry_run_failure), dry_run_failure
    leader = api.Leader(world)
    turn = await start_turn(leader)
    world.tick()
    if not world.is_ready:
        pending = {"type": "PodScheduled", "status": "False", "message": "0/3 nodes are available"}
        pod(world, "web-rs-2")["status"]["conditions"] = [pending]
    await leader.work()
    expired = WaitDecision("stopped waiting", limit=world.now, reason="keepAvailable")
    leader.states.policy_limit = AsyncMock(return_value=expired)
    await leader.work()
    assert (await turn).message == f"stopped waiting; {wanted}"


@pytest.mark.parametrize("request_name", ["replace", "evict"], ids=["scale", "dry run"])
async def test_policys_limit_alone_ends_a_surge_while_a_webhook_is_unreachable(request_name):
    world, timeout = api.World(web=1), timedelta(minutes=2)
    send, failure = getattr(world, request_name), ServerFailure('failed calling webhook "a"')

    async def failing(*arguments, **options):
        if options.get("subresource") or options.get("dry_run"):
            raise failure
        return await send(*arguments, **options)

    setattr(world, request_name, failing)
    leader = api.Leader(world, timeout)
    limit = WaitDecision("", surge_until=world.now + timedelta(minutes=25))
    leader.states.policy_limit = leader.states.decide_for_turn = AsyncMock(return_value=limit)
    turn = await start_turn(leader)
    while world.now < limit.surge_until:
        world.tick()
        await leader.work()
        await asyncio.sleep(0)
        assert not turn.done()
    errors = [each for each in leader.told["web-rs-1"] if str(failure) in each]
    assert len(errors) >= 5  # without these heartbeats, the turn would end after 20 minutes
    shown = errors[-1].partition("; waiting until ")[2].removesuffix(" at most")
    assert parse_time(shown) == limit.surge_until

    expired = WaitDecision("stopped waiting", reason="no replacement is ready")
    leader.states.policy_limit.return_value = expired
    world.tick()
    await leader.work()
    assert (await turn).message.startswith("stopped waiting")
