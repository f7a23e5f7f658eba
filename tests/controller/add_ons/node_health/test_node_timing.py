"""Pods with responders are requested early, and pods that stay are deleted at the deadline."""

import asyncio
from dataclasses import replace
from datetime import timedelta
from typing import Any, Final

import pytest

from cluster.failures import Forbidden, Unreachable
from controller.add_ons.node_health.planning.plan import (
    EvictionTiming,
    NodeHealthPlan,
    plan_node_health,
)
from controller.add_ons.node_health.planning.pods import NodeHealthRequest, NodePod
from controller.add_ons.node_health.planning.zones import DEFAULTS, CustomTaint, Health, Node
from controller.add_ons.node_health.reconciler import NodeHealthSettings
from drain.objects.pod import Pod
from rules.model.api import RESPONDERS_ANNOTATION
from rules.model.decode import decode_model
from rules.rule_parts.mutation import ApiMode
from tests.builders.node_health import AT_ONCE, SECOND, START, A, B, nodes, pod, request, snapshot
from tests.fakes.node_health_cluster import PODS_OF_A_NODE, Leader, World, virtual_clocks

GRACE: Final = 300 * SECOND
LEAD: Final = EvictionTiming(lead=240 * SECOND)
HOUR: Final = timedelta(hours=1)
DEADLINE: Final = EvictionTiming(deadline=HOUR)
NAME: Final = "a-000"


def plan(
    pods: list[NodePod], after: timedelta, timing: EvictionTiming, **more: Any
) -> NodeHealthPlan:
    listed = more.pop("listed", nodes(A, 9, 1))
    return plan_node_health(
        snapshot(listed, pods, **more), START + after, timing=timing, limits=DEFAULTS
    )


# --- the lead time ------------------------------------------------------------------------------


@pytest.mark.parametrize("has_responders", [False, True])
@pytest.mark.parametrize("grace", [AT_ONCE, 100 * SECOND, GRACE])
def test_only_pods_with_responders_are_requested_early(
    grace: timedelta, *, has_responders: bool
) -> None:
    only = replace(pod(NAME, 0, grace), has_responders=has_responders)
    lead = LEAD.lead if has_responders else AT_ONCE
    wanted = max(grace - lead, AT_ONCE)
    if wanted:
        early = plan([only], wanted - SECOND, LEAD)
        assert (early.turns, early.requeue_after) == ((), SECOND)
    (turn,) = plan([only], wanted, LEAD).turns
    assert turn.pods == (only,)


def test_pod_with_an_unlimited_toleration_is_not_requested() -> None:
    only = replace(pod(NAME, 0, None), has_responders=True)
    assert plan([only], GRACE, LEAD).turns == ()


def test_pods_without_responders_on_the_same_node_are_not_requested_early() -> None:
    early, late = replace(pod(NAME, 0, GRACE), has_responders=True), pod(NAME, 1, GRACE)
    (turn,) = plan([early, late], 60 * SECOND, LEAD).turns
    assert turn.pods == (early,)


def test_lead_time_applies_to_custom_taints() -> None:
    tolerations = [{"operator": "Exists", "tolerationSeconds": 300}]
    document = {
        "metadata": {"name": "p", "namespace": "d", "uid": "u"},
        "spec": {
            "nodeName": NAME,
            "tolerations": tolerations,
            "evictionResponders": [{"name": "a.io/b", "priority": 1}],
        },
    }
    only = NodePod.from_pod(decode_model(Pod, document))
    first, *others = nodes(A, 9)
    listed = [replace(first, taints=(CustomTaint("a.io/b", "", START),)), *others]
    assert plan([only], 59 * SECOND, LEAD, listed=listed).tainted == ()
    assert len(plan([only], 60 * SECOND, LEAD, listed=listed).tainted) == 1


@pytest.mark.parametrize(
    ("mode", "field", "annotation"),
    [(ApiMode.AUTO, True, True), (ApiMode.NATIVE, True, False), (ApiMode.CRD, False, True)],
)
def test_api_mode_decides_whether_field_or_annotation_declares_responders(
    mode: ApiMode, *, field: bool, annotation: bool
) -> None:
    responders = [{"name": "a.io/b", "priority": 1}]
    for spec, annotations, wanted in (
        ({"evictionResponders": responders}, {}, field),
        ({}, {RESPONDERS_ANNOTATION: '[{"name": "a.io/b"}]'}, annotation),
        ({"evictionResponders": []}, {RESPONDERS_ANNOTATION: "[]"}, False),
    ):
        document = {"metadata": {"annotations": annotations}, "spec": spec}
        found = NodePod.from_pod(decode_model(Pod, document), mode)
        assert found.has_responders == wanted


# --- the deadline -------------------------------------------------------------------------------

POD: Final = pod(NAME, 0)


def asked(**state: Any) -> NodeHealthRequest:
    return request(POD, created=START, **state)


def overdue(
    own: NodeHealthRequest, after: timedelta = HOUR, only: NodePod = POD, **more: Any
) -> bool:
    return bool(plan([only], after, DEADLINE, requests=[own], **more).overdue)


def test_pod_that_is_still_there_at_the_deadline_is_overdue() -> None:
    early = plan([POD], HOUR - SECOND, DEADLINE, requests=[asked()])
    assert (early.overdue, early.requeue_after) == ((), SECOND)
    assert overdue(asked())
    assert overdue(asked(is_done=True))  # its eviction has failed


def test_without_a_deadline_nothing_is_overdue() -> None:
    found = plan([POD], 1000 * HOUR, EvictionTiming(), requests=[asked()])
    assert (found.overdue, found.oldest) == ((), START)


@pytest.mark.parametrize(
    "own",
    [asked(wants_eviction=False), asked(is_deleted=True), asked(is_evicted=True, is_done=True)],
)
def test_withdrawn_deleted_or_finished_request_is_not_overdue(own: NodeHealthRequest) -> None:
    assert not overdue(own)


def test_terminating_pod_is_not_overdue() -> None:
    leaving = replace(POD, not_ready=None, unreachable=None, stays=True)
    found = plan([leaving], HOUR, DEADLINE, requests=[asked()])
    assert (found.overdue, found.oldest) == ((), None)


@pytest.mark.parametrize(
    "listed",
    [
        nodes(A, 9),
        nodes(A, 9, 9),
        nodes(A, 9, 6),
        [replace(nodes(A, 9)[0], taints=(CustomTaint("a.io/b", "", START),)), *nodes(A, 9)[1:]],
        nodes(B, 9),
    ],
    ids=["healthy", "outage", "stopped", "tainted", "gone"],
)
def test_pod_is_overdue_only_on_a_failed_node_in_a_zone_that_evicts(listed: list[Node]) -> None:
    assert not overdue(asked(), listed=listed)


def test_oldest_request_ignores_requests_of_deleted_pods() -> None:
    others = [pod(NAME, 1), pod(NAME, 2)]
    gone = replace(request(pod(NAME, 3)), created=START - HOUR)
    requests = [asked(), *(replace(request(each), created=START + HOUR) for each in others), gone]
    assert plan([POD, *others], HOUR, EvictionTiming(), requests=requests).oldest == START


# --- the reconciler -----------------------------------------------------------------------------

SETTINGS: Final = NodeHealthSettings(timing=EvictionTiming(deadline=60 * SECOND))


def names(node: str) -> list[str]:
    return [f"{node}-pod-{place}" for place in range(PODS_OF_A_NODE)]


def test_overdue_pods_are_deleted_once() -> None:
    world = World()
    world.turn(Health.UNREACHABLE, "n0")
    with virtual_clocks(world):
        leader = Leader(world, SETTINGS)
        asyncio.run(leader.run(69))
        assert leader.deleted == []
        asyncio.run(leader.run(60))
    assert set(leader.deleted) == set(names("n0"))
    assert leader.reconciler.counters.overdue.labels(*A)._value.get() == len(leader.deleted)
    assert leader.events.count("DeletedOverdue") == len(leader.deleted)


def test_no_pod_of_a_recovered_node_is_deleted_when_the_watch_is_stale() -> None:
    world = World()
    world.turn(Health.UNREACHABLE, "n0")
    with virtual_clocks(world):
        leader = Leader(world, SETTINGS)
        asyncio.run(leader.run(30))
        leader.is_watching = False
        world.turn(Health.READY, "n0")
        asyncio.run(leader.run(60))
    assert leader.deleted == []
    assert world.wanted() == set()


def test_no_pod_is_deleted_while_nodes_cannot_be_read() -> None:
    world = World()
    world.turn(Health.UNREACHABLE, "n0")
    with virtual_clocks(world):
        leader = Leader(world, SETTINGS)
        asyncio.run(leader.run(30))

        async def away(*_: Any) -> Any:
            raise Unreachable("no answer")

        get, leader.get = leader.get, away  # type: ignore[method-assign]
        asyncio.run(leader.run(60))
        assert leader.deleted == []
        leader.get = get  # type: ignore[method-assign]
        asyncio.run(leader.run(120))
    assert set(leader.deleted) == set(names("n0"))


def test_missing_delete_permission_does_not_block_requests() -> None:
    world = World()
    world.turn(Health.UNREACHABLE, "n0")
    with virtual_clocks(world):
        leader = Leader(world, SETTINGS)
        delete = leader.delete

        async def refusing(resource: Any, *more: Any) -> None:
            if resource.name == "pods":
                raise Forbidden("no", "delete pods")
            await delete(resource, *more)

        leader.delete = refusing  # type: ignore[method-assign]
        asyncio.run(leader.run(90))
        world.turn(Health.UNREACHABLE, "n2")
        asyncio.run(leader.run(30))
    assert (leader.deleted, world.wanted()) == ([], {"n0", "n2"})


def test_a_dry_run_deletes_nothing() -> None:
    world = World()
    world.turn(Health.UNREACHABLE, "n0")
    with virtual_clocks(world):
        leader = Leader(world, replace(SETTINGS, dry_run=True))
        asyncio.run(leader.run(200))
    assert leader.deleted == []
