"""The mark that tells Karpenter to plan no room for a pod that has a replacement."""

import asyncio
from copy import deepcopy
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import pytest

from cluster.failures import Conflict, Rejected
from cluster.resources import NODES, PODS
from controller.add_ons.surge.karpenter.plan import HANDOVER_TIME, LIFETIME, Need, plan_mark
from drain.objects.key import Key
from rules.model.api import EvictionRequest, ObjectMeta
from rules.model.lifecycle.request_metadata import CALL_TIME_ANNOTATION
from rules.policy.conditions.annotations import DO_NOT_DISRUPT, KARPENTER_MARK
from rules.text.times import format_time
from tests.controller.add_ons.surge.reconciling import start_turn
from tests.fakes.surge_cluster import NAMESPACE, CrashError, Leader, World

START = datetime(2026, 7, 1, 11, tzinfo=UTC)
NOW = START + timedelta(hours=1)
MINUTE = timedelta(minutes=1)
POD = Key(NAMESPACE, "web-rs-1")
NODE = Key("", "node-1")


def own_annotations(value):
    return {} if value is None else {DO_NOT_DISRUPT: value}


def end_of(annotations):
    """Return when Karpenter, which knows nothing of Usher, stops honoring the annotation."""
    return START + timedelta(seconds=int(annotations[DO_NOT_DISRUPT].removesuffix("s")))


def test_do_not_disrupt_duration_counts_from_the_start_of_the_pod():
    assert end_of(plan_mark({}, START, Need.RENEWED, NOW)) == NOW + LIFETIME


def test_surge_renews_its_do_not_disrupt_annotation_only_when_it_is_about_to_expire():
    mark = plan_mark({}, START, Need.RENEWED, NOW)
    assert plan_mark(mark, START, Need.RENEWED, NOW + 2 * MINUTE) is None
    later = NOW + 3 * MINUTE
    assert end_of(plan_mark(mark, START, Need.RENEWED, later)) == later + LIFETIME


def test_pod_without_a_start_time_gets_no_do_not_disrupt_annotation():
    assert plan_mark({}, None, Need.RENEWED, NOW) is None


@pytest.mark.parametrize("own", ["true", "2h"])
def test_pod_whose_own_do_not_disrupt_lasts_long_enough_is_not_marked(own):
    assert plan_mark(own_annotations(own), START, Need.RENEWED, NOW) is None


@pytest.mark.parametrize("own", [None, "", "false", "30m", "61m", "not a duration"])
def test_pod_that_stays_gets_its_own_do_not_disrupt_value_back(own):
    mark = plan_mark(own_annotations(own), START, Need.RENEWED, NOW)
    renewed = plan_mark(mark, START, Need.RENEWED, NOW + 4 * MINUTE)
    assert plan_mark(renewed, START, Need.NONE, NOW) == own_annotations(own)


@pytest.mark.parametrize("value", ["true", "3h"])
def test_do_not_disrupt_value_that_a_user_sets_during_a_surge_is_kept(value):
    changed = plan_mark({}, START, Need.RENEWED, NOW) | {DO_NOT_DISRUPT: value}
    assert plan_mark(changed, START, Need.NONE, NOW) == {DO_NOT_DISRUPT: value}


def test_do_not_disrupt_annotation_expires_soon_after_surge_gives_up_and_is_not_renewed():
    ending = plan_mark(plan_mark({}, START, Need.RENEWED, NOW), START, Need.ENDING, NOW)
    assert end_of(ending) == NOW + HANDOVER_TIME
    assert plan_mark(ending, START, Need.ENDING, NOW + MINUTE) is None


def test_surge_that_gives_up_does_not_shorten_the_pods_own_do_not_disrupt_duration():
    mark = plan_mark(own_annotations("61m"), START, Need.RENEWED, NOW)
    assert end_of(plan_mark(mark, START, Need.ENDING, NOW)) == NOW + MINUTE


class KarpenterWorld(World):
    """One pod on a node, and server-side apply with a set of annotations for each manager."""

    def __init__(self, labels=None):
        super().__init__(web=1)
        labels = {"karpenter.sh/nodepool": "default"} if labels is None else labels
        self._store(NODES, NODE, {"metadata": {"labels": labels}})
        pod = self.stored[PODS, POD]
        pod["spec"] = {"nodeName": NODE.name}
        pod["status"]["startTime"] = format_time(START)
        self.applied, self.marks_at_scaling, self.mark_failure = {}, [], None

    @property
    def annotations(self):
        return self.stored[PODS, POD]["metadata"]["annotations"]

    async def replace(self, resource, key, document, *, subresource=""):
        if subresource == "scale":
            self.marks_at_scaling.append(KARPENTER_MARK in self.annotations)
        return await super().replace(resource, key, document, subresource=subresource)

    async def apply(self, resource, key, document, *, manager, **options):
        if resource is not PODS:
            return await super().apply(resource, key, document, **options)
        stored, wanted = self.stored[PODS, key]["metadata"], document["metadata"]
        if wanted.get("resourceVersion", stored["resourceVersion"]) != stored["resourceVersion"]:
            raise Conflict("it has changed")
        if KARPENTER_MARK in wanted["annotations"] and self.mark_failure:
            raise self.mark_failure
        owned = self.applied.get((key, manager), ())
        kept = {name: value for name, value in stored["annotations"].items() if name not in owned}
        merged = {"metadata": {"annotations": kept | wanted["annotations"]}}
        self.applied[key, manager] = {*owned, *wanted["annotations"]}
        return await super().apply(resource, key, merged)


async def test_pod_gets_the_do_not_disrupt_annotation_before_its_replacement_exists():
    world = KarpenterWorld()
    await Leader(world).lead([POD.name])
    assert world.marks_at_scaling == [True, True]
    assert (world.least["web"], world.left()) == (1, [])


async def test_pod_on_a_node_without_karpenter_gets_no_do_not_disrupt_annotation():
    world = KarpenterWorld(labels={})
    await Leader(world).lead([POD.name])
    assert world.marks_at_scaling == [False, False]


async def test_surge_continues_if_its_do_not_disrupt_annotation_is_rejected():
    world = KarpenterWorld()
    world.mark_failure = Rejected("a policy forbids this annotation")
    await Leader(world).lead([POD.name])
    assert (PODS, POD) not in world.stored
    assert world.least["web"] == 1


@pytest.mark.parametrize("is_made", [False, True])
@pytest.mark.parametrize("crash_at", range(1, 5))
async def test_next_leader_restores_the_annotations_of_a_pod_whose_eviction_was_withdrawn(
    crash_at, is_made
):
    world = KarpenterWorld()
    world.annotations[DO_NOT_DISRUPT] = "30m"
    before = deepcopy(world.annotations)
    world.is_ready, world.crash_at = False, (crash_at, is_made)
    with pytest.raises(CrashError):
        await Leader(world).lead([POD.name])
    await Leader(world).lead([])
    assert world.annotations == before


class GateRequest:
    """Stands for the controller's cache of the pod's request."""

    def __init__(self, called):
        self.called = called

    def gate_request(self, _namespace, _uid):
        annotations = {CALL_TIME_ANNOTATION: format_time(self.called)}
        return EvictionRequest(metadata=ObjectMeta(annotations=annotations))

    async def record_call(self, _request, time):
        self.called = time


async def wait_without_calls(world, minutes):
    """Let a surge wait for its replacement. Return the longest silence on the pod's request."""
    leader, request = Leader(world, patience=timedelta(hours=1)), GateRequest(world.now)
    leader.states.gate_request = request.gate_request
    leader.states.record_call = request.record_call
    world.is_ready = False
    turn, longest, writes = await start_turn(leader), timedelta(), world.writes
    for _ in range(minutes * 12):
        world.tick()
        longest = max(longest, world.now - request.called)
        await leader.work()
        assert end_of(world.annotations) > world.now + MINUTE
    turn.cancel()
    await asyncio.gather(turn, return_exceptions=True)
    return SimpleNamespace(silence=longest, pod_writes=world.writes - writes)


async def test_drain_is_not_abandoned_while_surges_annotation_stops_karpenters_retries():
    world = KarpenterWorld()
    world.stored[NODES, NODE]["metadata"]["deletionTimestamp"] = format_time(world.now)
    waited = await wait_without_calls(world, minutes=10)
    assert waited.silence < MINUTE
    assert waited.pod_writes == 3


async def test_drain_idle_time_keeps_counting_if_karpenter_is_not_removing_the_node():
    assert (await wait_without_calls(KarpenterWorld(), minutes=10)).silence == 10 * MINUTE
