"""Surge under KEDA in memory, with a crash at every write."""

import asyncio
import json
from contextlib import suppress

import pytest
from msgspec.structs import replace

from cluster.failures import Forbidden, Rejected
from cluster.resources import AUTOSCALERS, CONFIG_MAPS, DEPLOYMENTS
from controller.add_ons.surge.keda import SCALED_OBJECTS, ScaledObject
from controller.add_ons.surge.model import (
    Autoscaler,
    Deployment,
    FailureReason,
    PodToReplace,
    ReplicaOverride,
    SurgeInputs,
)
from controller.add_ons.surge.plan import plan
from tests.controller.add_ons.surge.planner_scenes import REFUSED, after_failed_replacement
from tests.controller.add_ons.surge.reconciling import assert_no_trace, start_turn
from tests.fakes.keda_cluster import HPA, WEB, KedaWorld, ManagedWorld, managed
from tests.fakes.programs import keda
from tests.fakes.surge_cluster import NAMESPACE, STATE_CONFIG_MAP, CrashError, Leader
from tests.fakes.surge_deployment import PATIENCE, START

POD = "web-rs-1"
WRITES = 10
"""State, deletion cost and three counts; state and three counts; state."""


async def crash_during_the_surge(world):
    """Leave the world with all counts raised, and a replacement that is not ready."""
    world.crash_at, world.is_ready = (world.writes + 5, True), False
    with pytest.raises(CrashError):
        await Leader(world).lead([POD])
    world.crash_at = None
    world.tick()
    assert (
        world.scaled["spec"]["minReplicaCount"] == world.replicas("web") == world.users["web"] + 1
    )
    world.is_ready = True


def pod_names(world):
    return [pod["metadata"]["name"] for pod in world.pods("web")]


@pytest.mark.slow
@pytest.mark.parametrize("is_withdrawn", [False, True], ids=["finished", "withdrawn"])
@pytest.mark.parametrize("is_made", [False, True], ids=["before", "after"])
@pytest.mark.parametrize("number", range(1, WRITES + 2))
@pytest.mark.parametrize("spec", [{}, {"minReplicaCount": 0}, {"minReplicaCount": 1}], ids=str)
async def test_scaled_object_is_restored_after_a_crash(spec, number, is_made, is_withdrawn):
    world = KedaWorld(**spec)
    world.crash_at = number, is_made
    with suppress(CrashError):
        await Leader(world).lead([POD])
        assert number > WRITES
    world.crash_at = None
    world.tick()
    await Leader(world).lead([] if is_withdrawn else [POD])
    assert_no_trace(world)
    assert world.scaled["spec"] == world.original
    assert is_withdrawn or POD not in pod_names(world)


async def test_surge_finishes_while_keda_is_down():
    world = KedaWorld()
    await crash_during_the_surge(world)
    world.is_keda_running = False
    await Leader(world).lead([POD])
    assert_no_trace(world)
    assert (world.scaled["spec"], world.hpa["spec"]["minReplicas"]) == (world.original, 1)


async def test_outdated_minimum_that_keda_writes_to_its_hpa_is_not_restored():
    world = KedaWorld()
    await crash_during_the_surge(world)
    world.is_keda_running = False
    world.hpa["spec"]["minReplicas"] = 3
    await Leader(world).lead([POD])
    assert_no_trace(world)
    assert world.hpa["spec"]["minReplicas"] == 1


@pytest.mark.parametrize(("edited", "replicas"), [(0, 1), (4, 4)])
async def test_minimum_that_a_user_sets_during_the_surge_is_kept(edited, replicas):
    world = KedaWorld(minReplicaCount=1)
    await crash_during_the_surge(world)
    world.edit(minReplicaCount=edited, pollingInterval=5)
    await Leader(world).lead([POD])
    assert world.scaled["spec"] == world.original | {
        "minReplicaCount": edited,
        "pollingInterval": 5,
    }
    assert (world.replicas("web"), world.least["web"], world.left()) == (replicas, 1, [])
    assert POD not in pod_names(world)


def test_raised_minimum_that_a_user_sets_after_the_scale_down_is_kept():
    planner = after_failed_replacement()
    deployment = Deployment(1, 1, [*planner.pods.values()], autoscaler=Autoscaler(1, 3))
    turns = [PodToReplace("web-1", START, **REFUSED)]
    lowered = ReplicaOverride(users=1, previous=2, wanted=1)
    surge = replace(planner.surge, scaled_object="web", min_replica_count=lowered)
    for minimum in (1, 2):
        scaled = ScaledObject("web", "", minimum, 3, owns_autoscaler=True)
        deployment = deployment._replace(scaled_object=scaled)
        surge = plan(SurgeInputs(surge, deployment, turns, START, PATIENCE)).write.surge
    assert surge.min_replica_count == ReplicaOverride.from_replicas(2)


async def test_scaled_object_that_is_paused_during_the_surge_is_restored():
    world = KedaWorld()
    await crash_during_the_surge(world)
    world.edit({keda.PAUSED: "true"})
    world.tick()
    assert world.hpa is None
    await Leader(world).lead([POD])
    assert_no_trace(world)
    assert world.scaled["spec"] == world.original


@pytest.mark.parametrize("annotations", [{keda.PAUSED: "true"}, {keda.PAUSED_REPLICAS: "1"}])
async def test_paused_scaled_object_is_not_written(annotations):
    world = KedaWorld(annotations=annotations)
    before = world.scaled
    await Leader(world).lead([POD])
    assert_no_trace(world)
    assert (world.scaled, pod_names(world)) == (before, ["web-rs-2"])


@pytest.mark.parametrize("spec", [{}, {"minReplicaCount": 1, "idleReplicaCount": 0}], ids=str)
async def test_inactive_workload_scales_to_zero_after_the_surge(spec):
    world = KedaWorld(**spec)
    await crash_during_the_surge(world)
    world.is_active = False
    world.tick()
    await Leader(world).lead([POD])
    assert (world.scaled["spec"], world.replicas("web"), world.left()) == (world.original, 0, [])


async def test_scaled_object_and_hpa_are_restored_after_their_deployment_is_deleted():
    world = KedaWorld()
    await crash_during_the_surge(world)
    del world.stored[DEPLOYMENTS, WEB]
    world.is_keda_running = False
    await Leader(world).lead([])
    assert (world.scaled["spec"], world.hpa["spec"]["minReplicas"]) == (world.original, 1)
    assert not world.stored[CONFIG_MAPS, STATE_CONFIG_MAP]["data"]


async def test_surge_finishes_after_the_scaled_object_is_deleted():
    world = KedaWorld()
    await crash_during_the_surge(world)
    world.is_keda_running = False
    del world.stored[SCALED_OBJECTS, WEB], world.stored[AUTOSCALERS, HPA]
    await Leader(world).lead([POD])
    assert_no_trace(world)


async def handover_message(world):
    leader = Leader(world)
    await leader.lead([POD])
    problem = leader.turns[POD].result()
    assert problem.reason is FailureReason.AUTOSCALER
    assert (world.scaled["spec"], world.left()) == (world.original, [])
    return problem.message


async def test_surge_gives_up_at_max_replica_count():
    world = KedaWorld(maxReplicaCount=1)
    assert "no more than 1 replicas" in await handover_message(world)
    assert world.writes == 0


async def test_minimum_stays_within_a_maximum_that_keda_has_not_copied_to_its_hpa():
    world = KedaWorld(maxReplicaCount=5)
    world.is_keda_running = False
    world.edit(maxReplicaCount=1)
    before = world.scaled
    await Leader(world).lead([POD])
    assert_no_trace(world)
    assert (world.scaled, pod_names(world)) == (before, ["web-rs-2"])


async def test_surge_gives_up_if_it_cannot_read_the_scaled_object():
    world = KedaWorld()
    world.denials["get"] = Forbidden("no", "get scaledobjects")
    assert "permission to get scaledobjects is missing" in await handover_message(world)
    assert world.made == 1


@pytest.mark.parametrize("error", [Forbidden("no", "patch them"), Rejected("denied")], ids=repr)
@pytest.mark.parametrize("spec", [{}, {"minReplicaCount": 1}], ids=str)
async def test_surge_goes_on_and_has_nothing_to_restore_if_the_minimum_is_rejected(spec, error):
    world = KedaWorld(**spec)
    world.has_metrics, world.denials["patch"] = False, error
    before, leader, events = world.scaled, Leader(world), []
    leader.reconciler._scaler._record = lambda event, _: events.append(event.reason)
    await leader.lead([POD])
    assert leader.turns[POD].result() is None
    assert_no_trace(world)
    assert (world.scaled, world.hpa["spec"]["minReplicas"]) == (before, 1)
    assert pod_names(world) == ["web-rs-2"]
    assert "MinimumNotRestored" not in events


@pytest.mark.parametrize(
    ("error", "words"),
    [
        (Forbidden("no", "patch them"), "the permission to patch them is missing"),
        (Rejected("denied"), "denied"),
    ],
)
async def test_surge_gives_up_if_the_minimum_is_rejected_and_the_hpa_scales_down(error, words):
    world = KedaWorld()
    world.denials["patch"] = error
    cause = f"reverting spec.replicas; cannot set minReplicaCount of ScaledObject web: {words}"
    assert cause in await handover_message(world)
    assert (pod_names(world), world.replicas("web")) == ([POD], 1)


@pytest.mark.parametrize(
    "owner", [{"kind": "Rollout"}, {"apiVersion": "acme.io/v1"}], ids=["kind", "group"]
)
async def test_surge_gives_up_if_another_controller_owns_the_hpa(owner):
    world = KedaWorld()
    world.is_keda_running = False
    world.hpa["metadata"]["ownerReferences"][0] |= owner
    assert "HorizontalPodAutoscaler keda-hpa-web is controlled by" in await handover_message(world)
    assert world.writes == 0


async def test_client_that_keeps_reverting_the_scaled_object_ends_the_surge():
    class GitOpsWorld(KedaWorld):
        def tick(self):
            if self.is_keda_running:
                self.edit(minReplicaCount=1)
            super().tick()

    world = GitOpsWorld(minReplicaCount=1)
    assert "keeps reverting minReplicaCount of ScaledObject web" in await handover_message(world)


@pytest.mark.parametrize("verb", ["get", "patch"])
async def test_scaled_object_minimum_is_restored_once_a_lost_rbac_permission_is_back(verb):
    world = KedaWorld()
    await crash_during_the_surge(world)
    world.denials[verb] = Forbidden("no", f"{verb} scaledobjects")
    world.tick()
    leader = Leader(world)
    turn = await start_turn(leader)
    await leader.work()
    assert "scaledobjects is missing" in leader.told[POD][-1]
    turn.cancel()
    await asyncio.gather(turn, return_exceptions=True)
    world.denials.clear()
    await Leader(world).lead([POD])
    assert_no_trace(world)
    assert world.scaled["spec"] == world.original


class StrictWorld(KedaWorld):
    """Admission rejects a ScaledObject that may scale to zero."""

    async def merge(self, resource, key, changes):
        if not changes["spec"]["minReplicaCount"]:
            raise Rejected("a cpu trigger needs a minimum")
        return await super().merge(resource, key, changes)


@pytest.mark.parametrize("is_withdrawn", [False, True], ids=["finished", "withdrawn"])
@pytest.mark.parametrize("spec", [{}, {"minReplicaCount": 0}], ids=str)
async def test_min_replica_count_is_set_to_one_with_a_warning_if_the_original_is_rejected(
    spec, is_withdrawn
):
    world = StrictWorld(**spec)
    await crash_during_the_surge(world)
    leader, events = Leader(world), []
    leader.reconciler._scaler._record = lambda event, _: events.append(event)
    await leader.lead([] if is_withdrawn else [POD])
    assert_no_trace(world)
    assert world.scaled["spec"] == world.original | {"minReplicaCount": 1}
    (warning,) = (each for each in events if each.reason == "MinimumNotRestored")
    assert warning.message.endswith("a cpu trigger needs a minimum")


@pytest.mark.parametrize("is_withdrawn", [False, True], ids=["finished", "withdrawn"])
@pytest.mark.parametrize("spec", [{}, {"minReplicaCount": 1}], ids=str)
async def test_surge_ends_if_every_write_of_the_scaled_object_is_rejected(spec, is_withdrawn):
    world = KedaWorld(**spec)
    await crash_during_the_surge(world)
    world.denials["patch"] = Rejected("changes are frozen")
    (warning,) = await warnings_until_the_surge_ends(world, [] if is_withdrawn else [POD])
    assert "ScaledObject web stays at 2" in warning
    assert f"was {spec.get('minReplicaCount', 'unset')}" in warning
    assert warning.endswith("changes are frozen")


async def test_surge_ends_if_every_write_of_a_plain_hpa_is_rejected():
    class FrozenWorld(KedaWorld):
        is_frozen = False

        async def replace(self, resource, *arguments, **options):
            if resource is AUTOSCALERS and self.is_frozen:
                raise Rejected("changes are frozen")
            return await super().replace(resource, *arguments, **options)

    world = FrozenWorld()
    world.is_keda_running = False
    del world.hpa["metadata"]["ownerReferences"]
    world.crash_at, world.is_ready = (world.writes + 4, True), False
    with pytest.raises(CrashError):
        await Leader(world).lead([POD])
    world.crash_at, world.is_ready, world.is_frozen = None, True, True
    (warning,) = await warnings_until_the_surge_ends(world, [POD])
    assert "HorizontalPodAutoscaler stays at 2, and was 1" in warning


async def test_minimum_is_restored_after_a_brief_rejection():
    world = KedaWorld(minReplicaCount=1)
    await crash_during_the_surge(world)
    world.denials["patch"] = Rejected("changes are frozen")
    leader = Leader(world)
    await leader.reconciler.run_responder()
    for _ in range(6):
        await leader.work()
        world.tick()
    world.denials.clear()
    await leader.lead([])
    assert world.scaled["spec"] == world.original


async def warnings_until_the_surge_ends(world, pods):
    leader, events = Leader(world), []
    leader.reconciler._scaler._record = lambda event, _: events.append(event)
    await leader.lead(pods)
    assert not world.stored[CONFIG_MAPS, STATE_CONFIG_MAP].get("data")
    assert all(leader.turns[pod].result() for pod in pods), "the next responder takes over"
    assert pod_names(world) == [POD, "web-rs-2"], "the replacement stays"
    return [each.message for each in events if each.reason == "MinimumNotRestored"]


async def test_minimum_returns_to_its_field_managers_after_a_crash():
    world = ManagedWorld(minReplicaCount=1)
    owners = [managed("helm", "triggers", "minReplicaCount"), managed("flux", "minReplicaCount")]
    world.set_owners(*owners)
    await crash_during_the_surge(world)
    await Leader(world).lead([POD])
    assert_no_trace(world)
    assert world.scaled["metadata"]["managedFields"] == owners


async def test_minimum_that_a_user_sets_during_the_surge_stays_with_that_user():
    world = ManagedWorld(minReplicaCount=1)
    world.set_owners(managed("helm", "triggers", "minReplicaCount"))
    await crash_during_the_surge(world)
    world.edit(minReplicaCount=0)
    owners = [managed("helm", "triggers"), managed("edit", "minReplicaCount", operation="Update")]
    world.set_owners(*owners)
    await Leader(world).lead([POD])
    assert world.scaled["metadata"]["managedFields"] == owners


@pytest.mark.parametrize("is_withdrawn", [False, True], ids=["finished", "withdrawn"])
@pytest.mark.parametrize("spec", [{}, {"minReplicaCount": 0}, {"minReplicaCount": 1}], ids=str)
async def test_raised_minimum_that_a_user_applies_during_the_surge_is_kept(spec, is_withdrawn):
    world = ManagedWorld(**spec)
    world.set_owners(managed("helm", "triggers", *spec))
    await crash_during_the_surge(world)
    owner = managed("helm", "triggers", "minReplicaCount")
    world.set_owners(owner, managed("usher-controller", "minReplicaCount", operation="Update"))
    leader = Leader(world)
    await leader.lead([] if is_withdrawn else [POD])
    assert world.scaled["spec"] == world.original | {"minReplicaCount": 2}
    assert world.scaled["metadata"]["managedFields"] == [owner]
    assert (world.replicas("web"), world.least["web"], world.left()) == (2, 1, [])
    assert (POD in pod_names(world)) == is_withdrawn


async def test_raised_minimum_that_argo_cd_applies_again_is_restored():
    world = ManagedWorld(minReplicaCount=0)
    owner = managed("argocd-controller", "triggers", "minReplicaCount")
    world.set_owners(owner)
    await crash_during_the_surge(world)
    world.set_owners(owner, managed("usher-controller", "minReplicaCount", operation="Update"))
    await Leader(world).lead([POD])
    assert_no_trace(world)


async def test_surge_that_an_earlier_release_stored_is_finished():
    world = KedaWorld()
    raised = {"users": 1, "previous": 1, "wanted": 2}
    replacement = {"pod": POD, "name": POD, "since": "2026-07-01T12:00:00Z"}
    surge = {"replicas": raised, "minimum": raised, "replacements": [replacement]}
    entry = json.dumps({"namespace": NAMESPACE, "name": "web", "surge": surge})
    world._store(CONFIG_MAPS, STATE_CONFIG_MAP, {"metadata": {}, "data": {"web": entry}})
    await Leader(world).lead([POD])
    assert_no_trace(world)
    assert (world.scaled["spec"], pod_names(world)) == (world.original, ["web-rs-2"])
