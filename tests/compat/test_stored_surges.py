"""A new leader takes over the surges that test_stored_workloads.py describes."""

import json
from unittest.mock import AsyncMock

import pytest

from cluster.resources import AUTOSCALERS, CONFIG_MAPS, PODS
from controller.add_ons.surge.field_owners import FieldOwner, field_owners
from controller.add_ons.surge.store import SurgeStore
from drain.objects.key import Key
from rules.policy.conditions.annotations import DO_NOT_DISRUPT, KARPENTER_MARK
from tests.compat import RELEASES
from tests.compat.recorded_objects import stored
from tests.compat.recorded_workloads import (
    FORMAT_9,
    FORMAT_10,
    FORMAT_11,
    FORMAT_12,
    FORMAT_13,
    OF_LAST_RELEASE,
    since_format_8,
)
from tests.fakes.keda_cluster import ManagedWorld
from tests.fakes.surge_cluster import NAMESPACE, STATE_CONFIG_MAP, Leader, World

COST = "controller.kubernetes.io/pod-deletion-cost"
DELAY = "cluster-autoscaler.kubernetes.io/pod-scale-up-delay"


def stored_entry(release, deployment):
    """Return a Deployment's entry in surge's ConfigMap, moved to the simulated namespace."""
    (config_map,) = stored(release, "ConfigMap")
    entries = map(json.loads, config_map["data"].values())
    (entry,) = (each for each in entries if each["name"] == deployment)
    return json.dumps(entry | {"namespace": NAMESPACE})


async def undo_surge(release, world, deployment):
    """Have a new leader undo the stored surge of a Deployment."""
    entry = stored_entry(release, deployment)
    world._store(CONFIG_MAPS, STATE_CONFIG_MAP, {"metadata": {}, "data": {deployment: entry}})
    await Leader(world).lead([])
    assert (world.replicas(deployment), world.left()) == (1, [])


@pytest.mark.parametrize("release", RELEASES[6:])
async def test_minimum_of_a_scaled_object_returns_to_its_stored_field_owner(release):
    (scaled,) = stored(release, "ScaledObject")
    assert (scaled["spec"]["minReplicaCount"], field_owners(scaled, "minReplicaCount")) == (2, ())
    world = ManagedWorld(**scaled["spec"])
    await undo_surge(release, world, "web")
    assert world.scaled["spec"]["minReplicaCount"] == 1
    assert field_owners(world.scaled, "minReplicaCount") == (FieldOwner("gitops", "Apply"),)


@pytest.mark.parametrize("release", RELEASES[6:])
async def test_minimum_of_an_hpa_returns_to_its_stored_field_owner(release):
    (hpa,) = stored(release, "HorizontalPodAutoscaler", "autoscaled")
    assert (hpa["spec"]["minReplicas"], field_owners(hpa, "minReplicas")) == (2, ())
    world, key = World(autoscaled=2), Key(NAMESPACE, "autoscaled")
    hpa["metadata"]["namespace"] = NAMESPACE
    world._store(AUTOSCALERS, key, hpa)
    await undo_surge(release, world, "autoscaled")
    restored = world.stored[AUTOSCALERS, key]
    assert restored["spec"]["minReplicas"] == 1
    assert field_owners(restored, "minReplicas") == (FieldOwner("helm", "Apply"),)


class RecordedSurge(World):
    """A recorded surge, whose old pod has its recorded marks and whose new pod is not ready."""

    def __init__(self, snapshot, deployment):
        super().__init__(**{deployment: 2})
        self.now, self.is_ready = snapshot.time, False
        self.least[deployment] = 1
        entry = stored_entry(snapshot.release, deployment)
        (replaced,) = json.loads(entry)["surge"]["replacements"]
        pods = [each["metadata"] for each in snapshot.documents() if each["kind"] == "Pod"]
        (old,) = (each for each in pods if each["uid"] == replaced["pod"])
        (new,) = (e for e in pods if e["labels"].get("app") == deployment and e is not old)
        self._owned = {
            each["manager"]: {
                key.removeprefix("f:") for key in each["fieldsV1"]["f:metadata"]["f:annotations"]
            }
            for each in old["managedFields"]
        }

        self.old, self.new = (each["metadata"]["name"] for each in self.pods(deployment))
        for name, recorded in ((self.old, old), (self.new, new)):
            self.pod(name)["metadata"]["creationTimestamp"] = recorded["creationTimestamp"]
        self.pod(self.old)["metadata"]["annotations"] = {
            key: old["annotations"][key] for keys in self._owned.values() for key in keys
        }
        self.pod(self.new)["status"]["conditions"] = []
        entry = entry.replace(old["uid"], self.old).replace(old["name"], self.old)
        self._store(CONFIG_MAPS, STATE_CONFIG_MAP, {"metadata": {}, "data": {deployment: entry}})

    def pod(self, name):
        return self.stored[PODS, Key(NAMESPACE, name)]

    def pod_names(self, deployment):
        return [each["metadata"]["name"] for each in self.pods(deployment)]

    async def apply(self, resource, key, document, **options):
        if resource is PODS:
            # Only its owner can remove an annotation.
            owned = self._owned[options["manager"]]
            stored = self.stored[PODS, key]["metadata"]["annotations"]
            kept = {name: value for name, value in stored.items() if name not in owned}
            document = {"metadata": {"annotations": kept | document["metadata"]["annotations"]}}
        return await super().apply(resource, key, document, **options)


@pytest.mark.parametrize(
    ("deployment", "own"),
    [("surged", {}), ("starting", {}), ("delayed", {COST: "7", DELAY: "9s"})],
)
@since_format_8
async def test_canceled_stored_surge_restores_the_pods_deletion_cost_and_scale_up_delay(
    snapshot, deployment, own
):
    world = RecordedSurge(snapshot, deployment)
    assert world.pod(world.old)["metadata"]["annotations"][DELAY].startswith("876543h")
    await Leader(world).lead([])
    assert (world.replicas(deployment), world.pod_names(deployment)) == (1, [world.old])
    assert world.pod(world.old)["metadata"]["annotations"] == own
    assert not world.stored[CONFIG_MAPS, STATE_CONFIG_MAP]["data"]


@pytest.mark.parametrize("deployment", ["surged", "delayed", "starting"])
@since_format_8
async def test_surge_finishes_with_the_replacement_that_an_earlier_release_started(
    snapshot, deployment
):
    world = RecordedSurge(snapshot, deployment)
    world.is_ready = True
    await Leader(world).lead([world.old])
    assert (world.replicas(deployment), world.pod_names(deployment)) == (1, [world.new])
    assert (world.least[deployment], world.made, world.left()) == (1, 2, [])


@pytest.mark.parametrize(
    ("deployment", "own"), [("marked", {}), ("guarded", {DO_NOT_DISRUPT: "1s"})]
)
@pytest.mark.parametrize(
    "snapshot",
    [
        FORMAT_9,
        FORMAT_10,
        FORMAT_11,
        FORMAT_12,
        FORMAT_13,
        OF_LAST_RELEASE,
    ],
    ids=lambda each: each.release,
)
async def test_canceled_stored_surge_removes_its_mark_for_karpenter(snapshot, deployment, own):
    world = RecordedSurge(snapshot, deployment)
    assert KARPENTER_MARK in world.pod(world.old)["metadata"]["annotations"]
    await Leader(world).lead([])
    assert (world.replicas(deployment), world.pod_names(deployment)) == (1, [world.old])
    assert world.pod(world.old)["metadata"]["annotations"] == own


async def test_stored_surge_keeps_the_name_of_its_replica_set():
    (config_map,) = stored("de5e5ba7", "ConfigMap")
    memory = SurgeStore(AsyncMock(get=AsyncMock(return_value=config_map)), STATE_CONFIG_MAP)
    await memory.load()
    surges = [entry.surge for _, entry in memory]
    assert surges
    for surge in surges:
        assert surge.replica_set == surge.replacements[0].name.rpartition("-")[0]


def handed_over_surge():
    """Return the surge whose ready replacement waits for the eviction of the old pod."""
    world = RecordedSurge(FORMAT_11, "banned")
    world.is_ready = True
    world.tick()
    return world


async def test_stored_handover_leaves_its_pod_to_an_eviction():
    world = handed_over_surge()
    memory = SurgeStore(world, STATE_CONFIG_MAP)
    await memory.load()
    ((_, entry),) = memory
    assert entry.surge.pods_left_to_eviction == {world.old}
    assert "the cluster's own rule forbids this" in entry.surge.replacements[0].trouble.message


async def test_stored_handover_ends_with_its_replacement_once_the_pod_is_evicted():
    world = handed_over_surge()
    del world.stored[PODS, Key(NAMESPACE, world.old)]
    await Leader(world).lead([])
    assert (world.replicas("banned"), world.pod_names("banned")) == (1, [world.new])
    assert (world.least["banned"], world.left()) == (1, [])


async def test_canceled_stored_handover_keeps_the_old_pod():
    world = handed_over_surge()
    await Leader(world).lead([])
    assert (world.replicas("banned"), world.pod_names("banned")) == (1, [world.old])
    assert world.left() == []
