"""Today's code takes over the drains in which 9c0103e5 took a virtual cluster for one workload.

The scenes are recordings of test_stored_workloads.py, edited as that release would have stored them
for vcluster's pods: the records name ``Service/tenant``, and also count five pods of another
Deployment there.
"""

import asyncio
import json
from contextlib import asynccontextmanager
from copy import deepcopy
from datetime import timedelta

import pytest

from drain.objects.virtual_clusters import NAMESPACE_LABEL, OWNERS_ANNOTATION
from rules.text.times import parse_time
from tests.compat.recorded_cluster import Snapshot, pod_of
from tests.compat.recorded_workloads import FORMAT_8, RETRY_SECONDS, Drain
from tests.controller.add_ons.cluster_autoscaler.simulated import in_virtual_time, usher

OTHER_PODS = 5


def move_to_virtual_cluster(pod, deployment):
    metadata = pod["metadata"]
    owners = [{"kind": "ReplicaSet", "name": f"{deployment}-5d4", "controller": True}]
    metadata["ownerReferences"] = [{"kind": "Service", "name": "tenant", "controller": True}]
    metadata["labels"] |= {NAMESPACE_LABEL: "default", "pod-template-hash": "5d4"}
    metadata["annotations"] = {OWNERS_ANNOTATION: json.dumps(owners)}


def copy_of(pod, name):
    copy = deepcopy(pod)
    copy["metadata"] |= {"name": name, "uid": f"uid-of-{name}"}
    copy["spec"]["nodeName"] = "spare"
    return copy


class VirtualSnapshot(Snapshot):
    def documents(self):
        documents = super().documents()
        for each in documents:
            if each["kind"] == "Pod":
                move_to_virtual_cluster(each, pod_of(each).partition("-")[0])
            elif each["kind"] == "EvictionHold" and (stored := each["status"].get("workload")):
                stored["name"] = "Service/tenant"
                stored |= {
                    key: stored[key] + OTHER_PODS for key in stored.keys() & {"size", "ready"}
                }
        model = next(e for e in documents if (e["kind"], pod_of(e)) == ("Pod", "missing-1"))
        others = [copy_of(model, f"spare-{number}") for number in range(OTHER_PODS)]
        for each in others:
            move_to_virtual_cluster(each, "spare")
        return documents + others


@asynccontextmanager
async def taken_over(workload):
    drain = Drain(VirtualSnapshot(*FORMAT_8), workload)
    async with usher(drain.world) as drain.gate:
        yield drain


@pytest.mark.slow
@pytest.mark.parametrize("workload", ["waiting", "missing"])
@in_virtual_time
async def test_pods_wait_for_a_replacement_until_their_stored_time_limit(workload):
    async with taken_over(workload) as drain:
        first, last = sorted(parse_time(drain.recorded[pod]["limitTime"]) for pod in drain.pods)
        await drain.expect_held(drain.pods, drain.now + timedelta(seconds=30))
        await drain.expect_held(drain.pods, first - timedelta(minutes=1), retry_seconds=50)
        await drain.sleep_until(last + timedelta(seconds=2))
        assert [await drain.admits(pod) for pod in drain.pods] == [True, True]


@in_virtual_time
async def test_one_held_pod_is_admitted_once_the_missing_replacement_is_ready():
    async with taken_over("missing") as drain:
        await drain.expect_held(drain.pods, drain.now + timedelta(seconds=30))
        with drain.world.change() as store:
            store.pods["missing-3"] = copy_of(store.pods["missing-1"], "missing-3")
        await asyncio.sleep(RETRY_SECONDS)
        assert sorted([await drain.admits(pod) for pod in drain.pods]) == [False, True]
        for pod in drain.pods:
            stored = drain.world.hold_status(drain.uids[pod])["workload"]
            assert stored["name"] == "VirtualDeployment/tenant/default/missing"
            assert stored["ready"] == 3


@in_virtual_time
async def test_pod_keeps_its_turn_and_the_other_replica_stays_held():
    async with taken_over("turn") as drain:
        (first,) = (pod for pod in drain.pods if "turnTime" in drain.recorded[pod]["workload"])
        (second,) = set(drain.pods) - {first}
        await drain.expect_held([second], drain.now + timedelta(seconds=10))
        assert await drain.admits(first)
        drain.world.end_pod(first, timedelta())
        await drain.expect_held([second], drain.now + timedelta(minutes=1))
