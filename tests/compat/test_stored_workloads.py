"""Today's code takes over the ``keepAvailable`` drains of a20ca2d8, which stores format 7.

Format 7 is format 6 plus ``keepAvailable``, the holds' ``status.workload`` and surge's field
owners. The webhook and controller of a20ca2d8 wrote workloads.jsonl on a real API server, and the
surges are in objects.jsonl. Each workload was healthy, on a node of its own, when its drain began:

- ``waiting``: one of three pods was evicted, and its replacement is not ready. The others wait.
- ``missing``: the same without a replacement, so only the evicted pod's record has the size.
- ``turn``: the replacement is ready. One pod has a turn that no call has used, and one waits.
- ``surged``, ``autoscaled``, ``web``: a single pod waits for surge, without an autoscaler, under
  an HPA and under KEDA.
- ``budgeted``, ``single``: the gate admitted a call, which a PDB then refused. The workloads are a
  Deployment with two pods and a StatefulSet with one.
"""

import asyncio
import json
from contextlib import asynccontextmanager
from datetime import timedelta

import pytest

from cluster.key import Key
from cluster.resources import AUTOSCALERS, CONFIG_MAPS
from controller.surge._field_owners import FieldOwner, field_owners
from controller.surge.reconciler import SurgeSettings
from rules.policies import SURGE_RESPONDER
from rules.times import parse_time
from tests.autoscaler.test_add_on import in_virtual_time, usher
from tests.compat.test_stored_data import stored
from tests.compat.test_stored_drains import CALLER, RecordedCluster, Snapshot, pod_of
from tests.controller.program import states
from tests.surge.test_keda import ManagedWorld
from tests.surge.world import MEMORY, NAMESPACE, Leader, World

RELEASE = "a20ca2d8"
SNAPSHOT = Snapshot(f"{RELEASE}/workloads.jsonl", "crd-1-30-4", parse_time("2026-12-28T04:10:08Z"))
RETRY_SECONDS = 5


class Drain(RecordedCluster):
    """The simulated cluster with one recorded workload."""

    def __init__(self, workload):
        owners = ("", "spare", workload)  # replacements run on the node "spare"
        documents = [
            each for each in SNAPSHOT.documents() if pod_of(each).partition("-")[0] in owners
        ]
        holds = [each for each in documents if each["kind"] == "EvictionHold"]
        self.uids = {pod_of(each): each["spec"]["pod"]["uid"] for each in holds}
        self.recorded = {pod_of(each): each["status"] for each in holds}
        self.pods = [pod for pod, status in self.recorded.items() if status["phase"] != "Gone"]
        super().__init__(documents, SNAPSHOT.time)
        self.world.store.stored[CONFIG_MAPS.name] = {}

    async def admits(self, pod):
        return await self.gate.admit(CALLER, pod, self.uids[pod]) == 200

    async def expect_held(self, pods, until):
        """Retry as kubectl does. Every call must be denied, and no limit may move."""
        while self.now < until:
            for pod in pods:
                assert not await self.admits(pod), f"{pod} was admitted at {self.now}"
                status = self.world.hold_status(self.uids[pod])
                for field in ("phase", "limitTime"):
                    assert status[field] == self.recorded[pod][field]
            await asyncio.sleep(RETRY_SECONDS)


@asynccontextmanager
async def taken_over(workload):
    async def keep_waiting(*_):
        """Stand in for the surge responder, because the simulation has no Deployments."""
        await asyncio.Event().wait()

    drain = Drain(workload)
    async with usher(drain.world, surges=SurgeSettings(MEMORY, keep_waiting)) as drain.gate:
        yield drain


@pytest.mark.parametrize("workload", ["waiting", "missing"])
@in_virtual_time
async def test_pods_wait_for_the_replacement_until_the_recorded_limit(workload):
    async with taken_over(workload) as drain:
        first, last = sorted(parse_time(drain.recorded[pod]["limitTime"]) for pod in drain.pods)
        await drain.expect_held(drain.pods, first - timedelta(seconds=3))
        await drain.sleep_until(last + timedelta(seconds=2))
        assert [await drain.admits(pod) for pod in drain.pods] == [True, True]


@in_virtual_time
async def test_one_waiting_pod_goes_when_the_replacement_is_ready():
    async with taken_over("waiting") as drain:
        await drain.expect_held(drain.pods, drain.now + timedelta(minutes=1))
        (replacement,) = drain.world.store.pods.keys() - drain.pods
        drain.world.set_ready(drain.world.store.pods[replacement], "True")
        await asyncio.sleep(RETRY_SECONDS)
        assert sorted([await drain.admits(pod) for pod in drain.pods]) == [False, True]


@in_virtual_time
async def test_pod_keeps_its_turn_and_the_other_pod_keeps_waiting():
    async with taken_over("turn") as drain:
        (first,) = (pod for pod in drain.pods if "turnTime" in drain.recorded[pod]["workload"])
        (second,) = set(drain.pods) - {first}
        await drain.expect_held([second], drain.now + timedelta(seconds=10))
        assert await drain.admits(first)
        drain.world.end_pod(first, timedelta())
        await drain.expect_held([second], drain.now + timedelta(minutes=2))


@pytest.mark.parametrize("workload", ["surged", "autoscaled", "web"])
@in_virtual_time
async def test_single_pod_keeps_waiting_for_surge(workload):
    async with taken_over(workload) as drain:
        (pod,) = drain.pods
        await drain.expect_held([pod], drain.now + timedelta(minutes=2))
        assert drain.world.hold_status(drain.uids[pod])["workload"]["protection"] == "Surge"
        assert states(drain.world.store.evictions[f"pod-1-{pod}"])[SURGE_RESPONDER] == "Active"


@pytest.mark.parametrize("workload", ["budgeted", "single"])
@in_virtual_time
async def test_released_pod_stays_released(workload):
    async with taken_over(workload) as drain:
        (pod,) = drain.pods
        assert await drain.admits(pod)


async def undo_surge(world, deployment):
    """Have a new leader undo the stored surge of a Deployment."""
    (config_map,) = stored(RELEASE, "ConfigMap")
    entries = map(json.loads, config_map["data"].values())
    (entry,) = (each for each in entries if each["name"] == deployment)
    data = {deployment: json.dumps(entry | {"namespace": NAMESPACE})}
    world._store(CONFIG_MAPS, MEMORY, {"metadata": {}, "data": data})
    await Leader(world).lead([])
    assert (world.replicas(deployment), world.left()) == (1, [])


async def test_minimum_of_a_scaled_object_returns_to_its_stored_field_owner():
    (scaled,) = stored(RELEASE, "ScaledObject")
    assert (scaled["spec"]["minReplicaCount"], field_owners(scaled, "minReplicaCount")) == (2, ())
    world = ManagedWorld(**scaled["spec"])
    await undo_surge(world, "web")
    assert world.scaled["spec"]["minReplicaCount"] == 1
    assert field_owners(world.scaled, "minReplicaCount") == (FieldOwner("gitops", "Apply"),)


async def test_minimum_of_an_hpa_returns_to_its_stored_field_owner():
    (hpa,) = stored(RELEASE, "HorizontalPodAutoscaler", "autoscaled")
    assert (hpa["spec"]["minReplicas"], field_owners(hpa, "minReplicas")) == (2, ())
    world, key = World(autoscaled=2), Key(NAMESPACE, "autoscaled")
    hpa["metadata"]["namespace"] = NAMESPACE
    world._store(AUTOSCALERS, key, hpa)
    await undo_surge(world, "autoscaled")
    restored = world.stored[AUTOSCALERS, key]
    assert restored["spec"]["minReplicas"] == 1
    assert field_owners(restored, "minReplicas") == (FieldOwner("helm", "Apply"),)
