"""The real gate and controller in virtual time: which holds pause a scale-down, and how long."""

import asyncio
import random
from datetime import timedelta

import pytest

from rules.rule_parts.installation import Installation
from tests.builders.served_objects import NAMESPACE
from tests.controller.add_ons.cluster_autoscaler.pool import CANDIDATE, PAUSED
from tests.controller.add_ons.cluster_autoscaler.simulated import (
    JOB,
    MARKS,
    RUNNER,
    in_virtual_time,
    marks,
    usher,
)
from tests.fakes.gate_cluster import FAILOVER
from tests.fakes.hold_cluster import DISABLED, TO_BE_DELETED, HoldWorld

OTHER_TAINT = {"key": "acme.io/team", "value": "a", "effect": "NoSchedule"}


async def attempt(world, gate, name):
    """Drain the pod's node as cluster-autoscaler does, and return the gate's answer."""
    world.mark_for_deletion(name)
    await asyncio.sleep(5)
    code = await gate.admit("autoscaler", name, "")
    await asyncio.sleep(10)
    world.mark_for_deletion(name, is_marked=False)
    return code


def warnings(world):
    return [each["message"] for each in world.recorded if each["reason"] == "ScaleDownDelayed"]


@pytest.fixture
def world():
    return HoldWorld(random.Random(1))


@in_virtual_time
async def test_denied_autoscaler_eviction_pauses_the_scale_down_until_the_hold_time_limit(world):
    uid = world.add_pod("job", [JOB])
    world.patch_node("job", {"spec": {"taints": [OTHER_TAINT]}})
    async with usher(world) as gate:
        assert await attempt(world, gate, "job") == 429
        await asyncio.sleep(580)
        assert marks(world, "job") == (MARKS, [OTHER_TAINT, PAUSED])
        assert world.hold_status(uid)["phase"] == "Waiting"
        await asyncio.sleep(30)
        assert world.annotations("job") == {}
        await asyncio.sleep(600)
        assert marks(world, "job") == ({}, [OTHER_TAINT])
        assert await attempt(world, gate, "job") == 200
    assert warnings(world) == []


@in_virtual_time
async def test_autoscaler_taint_without_an_eviction_call_starts_no_hold(world):
    uid = world.add_pod("job", [JOB])
    async with usher(world):
        world.mark_for_deletion("job")
        await asyncio.sleep(60)
        assert (marks(world, "job"), world.hold_status(uid)) == (({}, [TO_BE_DELETED]), {})


@pytest.mark.parametrize(("soft_taints", "seconds"), [([CANDIDATE], 11), ([], 62)])
@in_virtual_time
async def test_scale_down_pause_ends_when_the_held_pod_is_deleted(world, soft_taints, seconds):
    """Usher's taint stays until the autoscaler's own is back, and for two minutes at most."""
    world.add_pod("job", [JOB])
    async with usher(world) as gate:
        await attempt(world, gate, "job")
        world.delete_pod("job")
        await asyncio.sleep(60)
        assert marks(world, "job") == ({}, [PAUSED])
        world.patch_node("job", {"spec": {"taints": [PAUSED, *soft_taints]}})
        await asyncio.sleep(seconds)
        assert marks(world, "job") == ({}, soft_taints)


def add_neighbor(world, name, waits):
    """Run another pod on the node ``job``."""
    uid = world.add_pod(name, waits)
    with world.change() as store:
        store.pods[name]["spec"]["nodeName"] = "job"
    return uid


async def attempt_for_all(world, gate):
    """Drain the node ``job`` with two rounds of calls, and return the pods that were evicted."""
    world.mark_for_deletion("job")
    evicted = []
    for _ in range(2):
        await asyncio.sleep(10)
        for name in sorted(world.store.pods):
            if await gate.admit("autoscaler", name, "") == 200:
                evicted.append(name)
                world.end_pod(name, timedelta())
    await asyncio.sleep(15)
    world.mark_for_deletion("job", is_marked=False)
    return evicted


@in_virtual_time
async def test_each_pod_of_a_paused_scale_down_is_evicted_at_its_own_hold_time_limit(world):
    world.add_pod("job", [JOB])
    uid = add_neighbor(world, "long", [{"atMost": "150m"}])
    async with usher(world) as gate:
        assert await attempt_for_all(world, gate) == []
        limit = world.hold_status(uid)["limitTime"]
        for name, seconds in (("job", 600), ("long", 8400)):
            assert world.annotations("job") == MARKS
            await asyncio.sleep(seconds)
            assert (world.annotations("job"), world.hold_status(uid)["limitTime"]) == ({}, limit)
            assert await attempt_for_all(world, gate) == [name]


@in_virtual_time
async def test_scale_down_is_paused_only_after_the_pod_held_by_a_busy_label_has_left(world):
    world.add_pod("job", [JOB])
    add_neighbor(world, "runner", [RUNNER])
    async with usher(world) as gate:
        assert (await attempt_for_all(world, gate), world.annotations("job")) == ([], {})
        world.set_busy("runner", is_busy=False)
        assert (await attempt_for_all(world, gate), world.annotations("job")) == (["runner"], MARKS)


@in_virtual_time
async def test_scale_down_is_not_paused_while_a_responder_handles_the_autoscalers_eviction(world):
    world.add_pod("job", [JOB])
    add_neighbor(world, "db", [])
    with world.change() as store:
        store.pods["db"]["spec"]["evictionResponders"] = [{"name": FAILOVER, "priority": 9000}]
    async with usher(world) as gate:
        assert await attempt_for_all(world, gate) == []
        await asyncio.sleep(60)
        assert world.annotations("job") == {}
        world.delete_pod("db")
        await asyncio.sleep(20)
        assert world.annotations("job") == MARKS


@in_virtual_time
async def test_taint_patch_keeps_a_taint_that_was_added_after_the_read(world):
    world.add_pod("job", [JOB])
    patch_node, added = world.patch_node, []

    def patch_after_another_writer(name, patch):
        if PAUSED in (patch.get("spec", {}).get("taints") or ()) and not added:
            added.append(patch_node(name, {"spec": {"taints": [TO_BE_DELETED, OTHER_TAINT]}}))
        return patch_node(name, patch)

    world.patch_node = patch_after_another_writer
    async with usher(world) as gate:
        await attempt(world, gate, "job")
    assert marks(world, "job") == (MARKS, [OTHER_TAINT, PAUSED])


@pytest.mark.parametrize("is_enabled", [True, False])
@in_virtual_time
async def test_hold_by_a_busy_label_does_not_pause_the_scale_down_and_its_event_gives_advice(
    world, is_enabled
):
    world.add_pod("runner", [RUNNER])
    async with usher(world, annotate_held_nodes=is_enabled) as gate:
        assert await attempt(world, gate, "runner") == 429
    assert marks(world, "runner") == ({}, [])
    (message,) = warnings(world)
    assert "--max-drain-parallelism" in message


@in_virtual_time
async def test_held_daemon_set_pod_does_not_pause_a_scale_down(world):
    owner = {"apiVersion": "apps/v1", "kind": "DaemonSet", "name": "agent", "controller": True}
    world.add_pod("agent", [JOB], ownerReferences=[owner])
    async with usher(world) as gate:
        assert await attempt(world, gate, "agent") == 429
    assert (marks(world, "agent"), warnings(world)) == (({}, []), [])


@pytest.mark.parametrize(
    ("installation", "is_paused"),
    [
        (Installation(), True),
        (Installation(excluded_namespaces=(NAMESPACE,)), False),
        (Installation(gate="warn"), False),
    ],
    ids=["control", "excluded namespace", "gate warns"],
)
@in_virtual_time
async def test_next_leader_keeps_a_scale_down_paused_only_if_the_gate_still_holds_the_pod(
    world, installation, is_paused
):
    uid = world.add_pod("job", [JOB])
    async with usher(world) as gate:
        await attempt(world, gate, "job")
    async with usher(world, installation=installation):
        await asyncio.sleep(130)
    assert marks(world, "job") == ((MARKS, [PAUSED]) if is_paused else ({}, []))
    assert world.hold_status(uid).get("deferred", False) is is_paused


@pytest.mark.parametrize(
    ("annotations", "kept"),
    [(MARKS, {}), ({}, {}), ({DISABLED: "true"}, {DISABLED: "true"})],
    ids=["both", "only the taint", "annotated by an administrator"],
)
@in_virtual_time
async def test_new_leader_removes_node_annotations_and_taints_that_no_hold_needs(
    world, annotations, kept
):
    world.add_pod("job", [JOB])
    patch = {"metadata": {"annotations": annotations}, "spec": {"taints": [PAUSED, OTHER_TAINT]}}
    world.patch_node("job", patch)
    async with usher(world):
        assert world.annotations("job") == kept
        await asyncio.sleep(120 if annotations == MARKS else 0)
        assert world.taints("job") == [OTHER_TAINT]
