"""What the reconciler adds to a plan: heartbeats, remembered failures and passing rejections."""

import asyncio
import json
import subprocess
import sys
from datetime import timedelta
from unittest.mock import AsyncMock

import msgspec
import pytest

from cluster.failures import Rejected
from cluster.resources import CONFIG_MAPS, DEPLOYMENTS
from controller.add_ons.surge.model import (
    FailureReason,
    Replacement,
    ReplacementProblem,
    ReplicaOverride,
    Surge,
)
from controller.add_ons.surge.store import SurgeStore
from drain.disruption.surge import DEFAULT_SURGE_TIMEOUT
from drain.hold.limits import WaitDecision
from drain.objects.key import Key
from rules.model.lifecycle.states import HEARTBEAT_DEADLINE
from tests.controller.add_ons.surge.reconciling import start_turn
from tests.fakes.surge_cluster import NAMESPACE, STATE_CONFIG_MAP, Leader, World
from tools.generate.chart_values import DEFAULTS

PROBLEM = ReplacementProblem(FailureReason.NOT_READY, "it is not ready")


async def test_surge_sends_heartbeats_while_a_policy_holds_the_pod():
    leader = Leader(world := World(web=1))
    leader.states.decide_for_turn = AsyncMock(return_value=WaitDecision("busy", world.now))
    turn = await start_turn(leader)
    await leader.work()
    assert leader.told["web-rs-1"] == ["busy"]
    world.now += HEARTBEAT_DEADLINE / 2
    await leader.work()
    assert leader.told["web-rs-1"] == ["busy", "busy"]
    assert (turn.done(), world.writes) == (False, 0)
    turn.cancel()


@pytest.mark.parametrize(
    ("message", "is_denial"),
    [
        ("is forbidden: exceeded quota: pods", True),
        ('admission webhook "a" denied the request', True),
        ('Internal error occurred: failed calling webhook "a"', False),
        ('pods is forbidden: User "replicaset-controller" cannot create resource', False),
        ('pods "web-" is forbidden: not yet ready to handle request', False),
        ("Unauthorized", False),
        ("etcdserver: request timed out", False),
    ],
)
async def test_surge_shows_why_a_replacement_is_rejected_and_gives_up_on_a_denial_after_a_minute(
    message, is_denial
):
    leader = Leader(world := World(web=1))
    condition = {"type": "ReplicaFailure", "status": "True", "message": message}
    world.stored[DEPLOYMENTS, Key(NAMESPACE, "web")]["status"] = {"conditions": [condition]}
    turn = await start_turn(leader)
    for seconds, has_ended in ((59, False), (1, is_denial)):
        world.now += timedelta(seconds=seconds)
        await leader.work()
        await asyncio.sleep(0)
        assert turn.done() == has_ended
    assert leader.told["web-rs-1"] == [f"waiting for a new pod: {message}"]
    turn.cancel()


async def loaded(world):
    store = SurgeStore(world, STATE_CONFIG_MAP)
    await store.load()
    return store


async def test_config_map_that_is_deleted_during_a_surge_is_recreated():
    leader = Leader(world := World(web=1))
    turn = await start_turn(leader)
    surges = list(await loaded(world))
    assert surges
    del world.stored[CONFIG_MAPS, STATE_CONFIG_MAP]
    world.now += timedelta(minutes=5)
    await leader.work()
    assert list(await loaded(world)) == surges
    turn.cancel()


async def test_timeout_of_a_replacement_starts_again_after_a_clock_jump():
    leader = Leader(world := World(web=1))
    world.is_ready = False
    turn = await start_turn(leader)
    world.now += timedelta(hours=1)
    world.time.last_correction = world.now
    for minutes, has_ended in ((9, False), (1, True)):
        world.now += timedelta(minutes=minutes)
        for _ in range(3):
            await leader.work()
            world.tick()
        assert turn.done() == has_ended
    assert "timed out after 10m" in turn.result().message


def surge_with_message(length):
    trouble = ReplacementProblem(FailureReason.NOT_READY, "x" * length)
    replacement = Replacement("uid", "web-0", World().now, trouble=trouble)
    return Surge(ReplicaOverride.from_replicas(1), (replacement,))


async def test_namespace_that_has_filled_its_share_stops_only_its_own_new_surges():
    store, large = await loaded(World()), surge_with_message(60_000)
    for name in ("a", "b"):
        await store.save(name, Key("tenant", name), large)
    with pytest.raises(Rejected, match="namespace tenant have filled its share"):
        await store.save("c", Key("tenant", "c"), large)
    await store.save("other", Key("other", "web"), large)
    await store.save("a", Key("tenant", "a"), None)
    await store.save("c", Key("tenant", "c"), large)
    assert {uid for uid, _ in store} == {"b", "c", "other"}


async def test_started_surge_may_outgrow_the_share_but_not_fill_the_config_map():
    store, key = await loaded(world := World()), Key("tenant", "web")
    for length in (1, 200_000):
        await store.save("web", key, surge_with_message(length))
    with pytest.raises(Rejected):
        await store.save("web", key, surge_with_message(1_000_000))
    assert (await loaded(world)).get_in("tenant", "web") == surge_with_message(200_000)


async def test_write_keeps_the_owners_of_the_config_map():
    """Under OwnerReferencesPermissionEnforcement, Usher's role may not remove them."""
    world = World()
    await (await loaded(world)).save_failure("web", "1", PROBLEM)
    owners = [{"apiVersion": "apps/v1", "kind": "Deployment", "name": "usher", "uid": "1"}]
    world.stored[CONFIG_MAPS, STATE_CONFIG_MAP]["metadata"]["ownerReferences"] = owners
    store = await loaded(world)
    for revision in ("2", "3"):
        await store.save_failure("web", revision, PROBLEM)
        assert world.stored[CONFIG_MAPS, STATE_CONFIG_MAP]["metadata"]["ownerReferences"] == owners


async def test_failed_surge_is_remembered_for_an_hour_and_only_for_the_same_revision():
    world = World()
    await (await loaded(world)).save_failure("web", "1", PROBLEM)
    store = await loaded(world)
    assert (store.last_failure("web", "1"), store.last_failure("web", "2")) == (PROBLEM, None)
    assert not list(store)
    world.now += timedelta(hours=1)
    assert store.last_failure("web", "1") is None
    await store.save("db", Key(NAMESPACE, "db"), None)
    assert "web" not in json.dumps(world.stored[CONFIG_MAPS, STATE_CONFIG_MAP])


async def test_stored_surge_failures_stay_within_the_annotation_size_limit():
    store = await loaded(world := World())
    for number in range(250):
        await store.save_failure(
            f"{number:036}", "1", ReplacementProblem(PROBLEM.reason, '"é' * 900)
        )
    annotations = world.stored[CONFIG_MAPS, STATE_CONFIG_MAP]["metadata"]["annotations"]
    assert sum(len(each.encode()) for each in annotations.values()) < 256 * 1024
    assert store.last_failure(f"{249:036}", "1")


async def test_invalid_failures_do_not_hide_the_replica_counts():
    world = World()
    surge = {"replicas": {"users": 1, "previous": 1, "wanted": 2}}
    entry = {"namespace": NAMESPACE, "name": "web", "surge": surge}
    metadata = {"resourceVersion": "1", "annotations": {"usher.dev/surge-failures": "["}}
    world.stored[CONFIG_MAPS, STATE_CONFIG_MAP] = {
        "metadata": metadata,
        "data": {"web": json.dumps(entry)},
    }
    assert json.loads(msgspec.json.encode((await loaded(world)).get_in(NAMESPACE, "web"))) == surge


def test_failure_reasons_are_all_known_to_earlier_releases():
    """After a rollback, an entry with another reason would be dropped with its replica count."""
    assert set(FailureReason) == {
        "Unsupported", "Rollout", "Autoscaler", "NotCreated", "Unschedulable", "NotReady",
    }  # fmt: skip


def test_surge_does_not_load_the_sdks_client():
    module = "controller.add_ons.surge.responder"
    code = f"import sys, {module}; sys.exit('kubernetes_asyncio' in sys.modules)"
    subprocess.run([sys.executable, "-c", code], check=True)


def test_charts_default_timeout_is_that_of_surge():
    assert timedelta(seconds=DEFAULTS["surge"]["timeout"]) == DEFAULT_SURGE_TIMEOUT
