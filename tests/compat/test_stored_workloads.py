"""Today's code takes over the ``keepAvailable`` drains of a20ca2d8 and later (formats 7 to 16).

Format 7 is format 6 plus ``keepAvailable``, the holds' ``status.workload`` and surge's field
owners. Format 8 adds the holds' last place and count of ready pods, and surge's scale-up delay.
Format 9 adds surge's mark for Karpenter. Format 10 adds tied pods, the workloads of virtual
clusters, and the controller's failure condition. Format 11 adds the common labels, and surge's
handover of a pod that it may not remove. Format 12 adds the gate's record of ``--then-evict``.
Format 15 adds the ReplicaSet that had all pods when a surge began.

Each release's webhook and controller wrote workloads.jsonl on a real API server, and
test_stored_surges.py takes over its surges. Each workload was healthy, on a node of its own, when
its drain began:

- ``waiting``: one of three pods was evicted, and its replacement is not ready. The others wait.
- ``missing``: the same without a replacement, so only the evicted pod's record has the size.
- ``turn``: the replacement is ready. One pod has a turn that no call has used, and one waits.
- ``surged``, ``autoscaled``, ``web``: a single pod waits for surge, without an autoscaler, under
  an HPA and under KEDA.
- ``budgeted``, ``single``: the gate admitted a call, which a PDB then refused. The workloads are a
  Deployment with two pods and a StatefulSet with one.

Format 8 and later also have these:

- ``last``: a StatefulSet's only pod goes last, after the pod ``last-job`` that a policy holds.
- ``late``: a single pod waits for surge, and goes last after ``late-job`` if that fails.
- ``arriving``: a StatefulSet's only pod waits for the other first calls of its drain.
- ``delayed``: a pod with its own deletion cost and scale-up delay waits for surge.
- ``starting``: surge has timed out, and keeps the replacement that is starting.

Format 9 and later also have these:

- ``marked``, ``guarded``: a single pod on a node of Karpenter waits for surge. The second had its
  own ``do-not-disrupt``.

Format 10 and later also have these:

- ``tied``: one of a StatefulSet's two pods on local volumes goes last, after ``tied-job``.
- ``virtual``: like ``waiting``, but the pods were created with vcluster's owner and annotations.
- ``failing``, in failure.jsonl: a ResourceQuota forbids the Eviction of a pod with a responder.

Format 11 and later also have this one:

- ``banned``: the replacement is ready, but an admission policy denies surge's dry-run eviction.

Format 12 and later also have this one:

- ``forced``, in forced.jsonl: ``--then-evict`` has skipped a responder, and a PDB blocks the pod.
"""

import asyncio
from contextlib import asynccontextmanager
from copy import deepcopy
from datetime import timedelta

import pytest

from controller.add_ons.surge.reconciler import SurgeSettings
from controller.eviction.planning.writes import status_write
from drain.objects.key import Key
from rules.model.api import EvictionRequest
from rules.model.decode import decode_model
from rules.model.lifecycle.controller_failure import FAILURE_CONDITION, controller_failure
from rules.model.lifecycle.request_metadata import THEN_EVICT_CALL_ANNOTATION
from rules.model.policies import SURGE_RESPONDER
from rules.text.times import parse_time
from tests.compat import LAST_RELEASE
from tests.compat.recorded_cluster import Snapshot
from tests.compat.recorded_objects import assert_nothing_lost
from tests.compat.recorded_workloads import (
    FORMAT_8,
    FORMAT_9,
    FORMAT_10,
    FORMAT_11,
    FORMAT_12,
    FORMAT_13,
    OF_LAST_RELEASE,
    RETRY_SECONDS,
    Drain,
    since_format_8,
)
from tests.controller.add_ons.cluster_autoscaler.simulated import in_virtual_time, usher
from tests.controller.program import states
from tests.fakes.api_server import PODS
from tests.fakes.surge_cluster import STATE_CONFIG_MAP

FORMAT_7 = Snapshot("a20ca2d8/workloads.jsonl", "crd-1-30-4", parse_time("2026-12-28T04:10:08Z"))
FAILURES = (
    Snapshot("29065d37/failure.jsonl", "crd-1-30-3", parse_time("2026-12-31T11:28:30Z")),
    Snapshot.load("6dac9bea/failure.jsonl"),
    Snapshot.load("cb082fc9/failure.jsonl"),
    Snapshot.load("18b351e7/failure.jsonl"),
    Snapshot.load(f"{LAST_RELEASE}/failure.jsonl"),
)

every_format = pytest.mark.parametrize(
    "snapshot",
    [
        FORMAT_7,
        FORMAT_8,
        FORMAT_9,
        FORMAT_10,
        FORMAT_11,
        FORMAT_12,
        FORMAT_13,
        OF_LAST_RELEASE,
    ],
    ids=lambda each: each.release,
)
since_format_10 = pytest.mark.parametrize(
    "snapshot",
    [
        FORMAT_10,
        FORMAT_11,
        FORMAT_12,
        FORMAT_13,
        OF_LAST_RELEASE,
    ],
    ids=lambda each: each.release,
)
every_failure = pytest.mark.parametrize("snapshot", FAILURES, ids=lambda each: each.release)


@asynccontextmanager
async def taken_over(snapshot, workload):
    async def keep_waiting(*_):
        """Stand in for the surge responder, because the simulation has no Deployments."""
        await asyncio.Event().wait()

    drain = Drain(snapshot, workload)
    async with usher(
        drain.world, surges=SurgeSettings(STATE_CONFIG_MAP, keep_waiting)
    ) as drain.gate:
        yield drain


@pytest.mark.slow
@pytest.mark.parametrize("workload", ["waiting", "missing"])
@every_format
@in_virtual_time
async def test_pods_wait_for_a_replacement_until_their_stored_time_limit_after_an_upgrade(
    snapshot, workload
):
    async with taken_over(snapshot, workload) as drain:
        first, last = sorted(parse_time(drain.recorded[pod]["limitTime"]) for pod in drain.pods)
        await drain.expect_held(drain.pods, first - timedelta(seconds=3))
        await drain.sleep_until(last + timedelta(seconds=2))
        assert [await drain.admits(pod) for pod in drain.pods] == [True, True]


@since_format_10
@in_virtual_time
async def test_stored_place_is_freed_after_an_upgrade_if_the_workload_was_scaled_down(snapshot):
    async with taken_over(snapshot, "missing") as drain:
        (gone,) = drain.recorded.keys() - drain.pods
        kind, name = drain.recorded[gone]["workload"]["name"].lower().split("/")
        drain.world.serve(f"{kind}s")
        size = {"replicas": len(drain.pods)}
        drain.world.put(f"{kind}s", name, spec=size, status=size)
        await asyncio.sleep(2 * RETRY_SECONDS)
        assert sorted([await drain.admits(pod) for pod in drain.pods]) == [False, True]

        # The evicted pod had the lowest ordinal, so its record ends only when it has returned.
        assert drain.world.hold_status(drain.uids[gone])["workload"]["size"] == 3
        kept, surplus = sorted(drain.pods)
        drain.world.end_pod(surplus, timedelta())
        with drain.world.change(PODS, gone) as store:
            store.pods[gone] = deepcopy(store.pods[kept])
            store.pods[gone]["metadata"] |= {"name": gone, "uid": "replacement"}
        await asyncio.sleep(2 * RETRY_SECONDS)
        assert not drain.world.hold_status(drain.uids[gone])["workload"].get("size")


@every_format
@in_virtual_time
async def test_one_held_pod_is_admitted_after_an_upgrade_once_the_replacement_is_ready(snapshot):
    async with taken_over(snapshot, "waiting") as drain:
        await drain.expect_held(drain.pods, drain.now + timedelta(minutes=1))
        (replacement,) = drain.world.store.pods.keys() - drain.pods
        drain.world.set_ready(drain.world.store.pods[replacement], "True")
        await asyncio.sleep(RETRY_SECONDS)
        assert sorted([await drain.admits(pod) for pod in drain.pods]) == [False, True]


@every_format
@in_virtual_time
async def test_pod_keeps_its_turn_after_an_upgrade_and_the_other_replica_stays_held(snapshot):
    async with taken_over(snapshot, "turn") as drain:
        (first,) = (pod for pod in drain.pods if "turnTime" in drain.recorded[pod]["workload"])
        (second,) = set(drain.pods) - {first}
        await drain.expect_held([second], drain.now + timedelta(seconds=10))
        assert await drain.admits(first)
        drain.world.end_pod(first, timedelta())
        await drain.expect_held([second], drain.now + timedelta(minutes=2))


@pytest.mark.slow
@pytest.mark.parametrize("workload", ["surged", "autoscaled", "web"])
@every_format
@in_virtual_time
async def test_single_replica_keeps_waiting_for_surge_after_an_upgrade(snapshot, workload):
    async with taken_over(snapshot, workload) as drain:
        (pod,) = drain.pods
        await drain.expect_held([pod], drain.now + timedelta(minutes=2))
        assert drain.world.hold_status(drain.uids[pod])["workload"]["protection"] == "Surge"
        assert states(drain.world.store.evictions[f"pod-1-{pod}"])[SURGE_RESPONDER] == "Active"


@pytest.mark.parametrize("workload", ["budgeted", "single"])
@every_format
@in_virtual_time
async def test_released_pod_stays_released_after_an_upgrade(snapshot, workload):
    async with taken_over(snapshot, workload) as drain:
        (pod,) = drain.pods
        assert await drain.admits(pod)


@pytest.mark.slow
@pytest.mark.parametrize("workload", ["last", "late"])
@since_format_8
@in_virtual_time
async def test_pod_evicted_last_stays_held_past_its_own_time_limit_after_an_upgrade(
    snapshot, workload
):
    async with taken_over(snapshot, workload) as drain:
        (pod,) = set(drain.pods) - {f"{workload}-job"}
        await drain.expect_held(drain.pods, drain.now + timedelta(minutes=11), retry_seconds=60)
        place = drain.world.hold_status(drain.uids[pod])["workload"]["last"]
        assert place == drain.recorded[pod]["workload"]["last"]


@since_format_8
@in_virtual_time
async def test_pod_evicted_last_is_admitted_after_an_upgrade_once_the_other_held_pod_is_gone(
    snapshot,
):
    async with taken_over(snapshot, "last") as drain:
        await drain.expect_held(drain.pods, drain.now + timedelta(minutes=1))
        drain.world.end_pod("last-job", timedelta())
        await asyncio.sleep(RETRY_SECONDS)
        assert await drain.admits("last-0")


@pytest.mark.slow
@since_format_8
@in_virtual_time
async def test_pod_evicted_last_is_admitted_at_the_stored_time_limit_of_the_pod_it_waits_for(
    snapshot,
):
    async with taken_over(snapshot, "last") as drain:
        limit = parse_time(drain.recorded["last-0"]["workload"]["last"]["limitTime"])
        await drain.expect_held(drain.pods, limit - timedelta(minutes=2), retry_seconds=60)
        await drain.expect_held(drain.pods, limit - timedelta(seconds=RETRY_SECONDS))
        await drain.sleep_until(limit + timedelta(seconds=2))
        assert [await drain.admits(pod) for pod in ("last-job", "last-0")] == [True, True]


@since_format_8
@in_virtual_time
async def test_pod_that_waited_for_other_eviction_calls_is_admitted_early_if_none_came(snapshot):
    async with taken_over(snapshot, "arriving") as drain:
        limit = parse_time(drain.recorded["arriving-0"]["limitTime"])
        await drain.sleep_until(limit - timedelta(seconds=30))
        assert await drain.admits("arriving-0")


@since_format_10
@in_virtual_time
async def test_tied_pod_stays_held_after_an_upgrade_until_the_other_held_pod_is_gone(snapshot):
    async with taken_over(snapshot, "tied") as drain:
        recorded = drain.recorded["tied-0"]["workload"]
        assert recorded["protection"] == "GoesLast"
        await drain.expect_held(drain.pods, drain.now + timedelta(minutes=11), retry_seconds=60)
        assert drain.world.hold_status(drain.uids["tied-0"])["workload"] == recorded
        drain.world.end_pod("tied-job", timedelta())
        await asyncio.sleep(RETRY_SECONDS)
        assert await drain.admits("tied-0")


@since_format_10
@in_virtual_time
async def test_pods_of_a_virtual_workload_keep_taking_turns_after_an_upgrade(snapshot):
    async with taken_over(snapshot, "virtual") as drain:
        await drain.expect_held(drain.pods, drain.now + timedelta(minutes=1))
        for pod in drain.pods:
            workload = drain.world.hold_status(drain.uids[pod])["workload"]
            assert workload == drain.recorded[pod]["workload"]
            assert workload["name"] == "VirtualDeployment/tenant/default/virtual"
        drain.world.set_ready(drain.world.store.pods["virtual-3"], "True")
        await asyncio.sleep(RETRY_SECONDS)
        assert sorted([await drain.admits(pod) for pod in drain.pods]) == [False, True]


@in_virtual_time
async def test_pod_that_surge_handed_over_is_admitted_after_an_upgrade():
    async with taken_over(FORMAT_11, "banned") as drain:
        (pod,) = drain.pods
        await asyncio.sleep(RETRY_SECONDS)
        assert await drain.admits(pod)


@in_virtual_time
async def test_common_labels_stay_on_the_objects_of_a_running_drain_after_an_upgrade():
    async with taken_over(FORMAT_11, "surged") as drain:
        await drain.expect_held(drain.pods, drain.now + timedelta(minutes=2))
        for resource in ("evictionholds", "evictionrequests", "evictions"):
            (document,) = drain.world.store.stored[resource].values()
            assert document["metadata"]["labels"]["cost-center"] == "platform", resource


@every_failure
def test_failure_condition_decodes_in_full(snapshot):
    (document,) = (each for each in snapshot.documents() if each["kind"] == "EvictionRequest")
    request = decode_model(EvictionRequest, document)
    assert_nothing_lost(document, request)
    assert "exceeded quota: objects" in controller_failure([request])


@every_failure
@in_virtual_time
async def test_failure_condition_is_removed_after_an_upgrade_if_the_quota_is_gone(snapshot):
    drain = Drain(snapshot, "failing")
    store = drain.world.store
    ((name, request),) = store.requests.items()
    # Only its field manager can remove the condition, so give it that of the release.
    key = Key(request["metadata"]["namespace"], name)
    write = status_write("evictionrequests", key, request["status"])
    drain.world.apply(write, "usher-controller-failures")
    assert FAILURE_CONDITION in str(store.requests[name])
    async with usher(drain.world) as drain.gate:
        await asyncio.sleep(RETRY_SECONDS)
        assert not await drain.admits("failing")
        assert states(store.evictions["pod-1-failing"])["db.acme.io/failover"] == "Active"
        assert FAILURE_CONDITION not in str(store.requests[name])


@in_virtual_time
@pytest.mark.parametrize("release", ["cb082fc9", "18b351e7", LAST_RELEASE])
async def test_responder_that_then_evict_has_skipped_does_not_start_after_an_upgrade(release):
    drain = Drain(Snapshot.load(f"{release}/forced.jsonl"), "forced")
    store = drain.world.store
    assert THEN_EVICT_CALL_ANNOTATION in str(store.requests)
    with drain.world.change():
        store.stored["poddisruptionbudgets"].clear()
    async with usher(drain.world) as drain.gate:
        await asyncio.sleep(RETRY_SECONDS)
        # A request of the gate that is younger than the first Eviction gets one that fails at once.
        turns = {state for each in store.evictions.values() for state in states(each).values()}
        assert turns == {"Inactive"}
        assert await drain.admits("forced")
