"""Pods leave for every NoExecute taint that they do not tolerate, on healthy nodes, too."""

import asyncio
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any, Final

import pytest

from cluster.failures import TooManyRequests
from controller.add_ons.node_health.planning.plan import TIMING, NodeHealthPlan, plan_node_health
from controller.add_ons.node_health.planning.pods import CompactToleration, NodePod
from controller.add_ons.node_health.planning.simulation import NodeChange, simulate
from controller.add_ons.node_health.planning.zones import DEFAULTS, CustomTaint, Health, Node
from controller.add_ons.node_health.reconciler import NodeHealthSettings
from drain.objects.key import Key
from drain.objects.pod import Pod
from drain.objects.tolerations import tolerates
from rules.model.decode import decode_model
from tests.builders.node_health import AT_ONCE, SECOND, START, A, nodes, pod, request, snapshot
from tests.fakes.node_health_cluster import NODES, PODS_OF_A_NODE, Leader, World, virtual_clocks

KEY: Final = "a.io/maintenance"
TAINT: Final = CustomTaint(KEY, "soon", START)
OTHER: Final = CustomTaint("a.io/other", "", START + 100 * SECOND)


def tainted(*taints: CustomTaint, of: Node | None = None) -> Node:
    return replace(of or Node("n", A, since=START), taints=taints)


def served(*tolerations: dict[str, Any], **more: Any) -> NodePod:
    document = {
        "metadata": {"name": "p", "namespace": "default", "uid": "u", **more},
        "spec": {"nodeName": "n", "tolerations": list(tolerations)},
    }
    return NodePod.from_pod(decode_model(Pod, document))


def plan(node: Node, only: NodePod, now: datetime = START, **more: Any) -> NodeHealthPlan:
    return plan_node_health(snapshot([node, *nodes(A, 2)], [only], **more), now, DEFAULTS, TIMING)


def due(node: Node, only: NodePod) -> timedelta | None:
    """Return the delay until the eviction of ``only`` is requested, or None for never."""
    first = plan(node, only)
    if first.tainted:
        return AT_ONCE
    if first.requeue_after is None:
        return None
    found = plan(node, only, START + first.requeue_after)
    assert [turn.pods for turn in found.tainted] == [(only,)]
    return first.requeue_after


@pytest.mark.parametrize(
    ("tolerations", "seconds"),
    [
        ([], 0),
        ([{"operator": "Exists"}], None),
        ([{"operator": "Exists", "tolerationSeconds": 60}], 60),
        ([{"key": KEY, "operator": "Exists", "effect": "NoExecute"}], None),
        ([{"key": KEY, "operator": "Exists", "effect": "NoSchedule"}], 0),
        ([{"key": KEY, "value": "soon"}], None),
        ([{"key": KEY, "operator": "Equal", "value": "soon", "tolerationSeconds": 9}], 9),
        ([{"key": KEY, "value": "late"}], 0),
        ([{"key": KEY}], 0),
        ([{"key": "node.kubernetes.io/unreachable", "operator": "Exists"}], 0),
        ([{"key": KEY, "value": "late"}, {"key": KEY, "operator": "Exists"}], None),
        ([{"key": KEY, "operator": "Exists", "tolerationSeconds": -5}], 0),
    ],
)
def test_toleration_sets_when_a_pod_on_a_tainted_node_is_due(
    tolerations: list[Any], seconds: int | None
) -> None:
    wanted = None if seconds is None else seconds * SECOND
    assert due(tainted(TAINT), served(*tolerations)) == wanted


@pytest.mark.parametrize(
    ("operator", "value", "matches"),
    [
        ("Gt", "5", True),
        ("Gt", "7", False),
        ("Lt", "7", False),
        ("Lt", "8", True),
        ("Gt", "x", False),
    ],
)
def test_gt_and_lt_tolerations_compare_numbers(operator: str, value: str, *, matches: bool) -> None:
    """The taint has 7."""
    assert tolerates(CompactToleration(KEY, operator, value, None), KEY, "7") == matches


def test_earliest_expiring_of_several_taints_applies() -> None:
    only = served({"key": KEY, "operator": "Exists", "tolerationSeconds": 300})
    assert due(tainted(TAINT), only) == 300 * SECOND
    assert due(tainted(TAINT, OTHER), only) == 100 * SECOND


@pytest.mark.parametrize(
    "metadata",
    [
        {"deletionTimestamp": "2026-07-01T12:00:00Z"},
        {"annotations": {"kubernetes.io/config.mirror": "x"}},
        {
            "ownerReferences": [
                {
                    "apiVersion": "apps/v1",
                    "kind": "DaemonSet",
                    "name": "d",
                    "uid": "d",
                    "controller": True,
                }
            ]
        },
    ],
)
def test_terminating_mirror_and_daemon_pods_are_not_evicted(metadata: dict[str, Any]) -> None:
    assert due(tainted(TAINT), served(**metadata)) is None


def test_taint_evictions_are_not_rate_limited() -> None:
    """The user who sets the taints chooses the pace. Zone rates apply only to unhealthy nodes."""
    listed = [tainted(TAINT, of=node) for node in nodes(A, 20, 5)]
    seen = snapshot(listed, token_buckets={})
    found = plan_node_health(seen, START, DEFAULTS, TIMING)
    assert len(found.tainted) == 20
    assert (found.turns, found.token_buckets[A].tokens) == ((), 0)


def test_tainted_and_unhealthy_node_is_evicted_once() -> None:
    failed = tainted(TAINT, of=nodes(A, 1, 1)[0])
    found = plan_node_health(snapshot([failed, *nodes(A, 9)[1:]]), START, DEFAULTS, TIMING)
    assert [turn.node.name for turn in found.tainted] == ["a-000"]
    assert found.turns == ()


def test_taint_evictions_are_withdrawn_in_a_total_outage() -> None:
    listed = [tainted(TAINT, of=node) for node in nodes(A, 3, 3)]
    asked = request(pod("a-000"))
    found = plan_node_health(snapshot(listed, requests=[asked]), START, DEFAULTS, TIMING)
    assert (found.tainted, found.withdrawals) == ((), (asked,))


# --- withdrawal ---------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("node", "kept"),
    [
        (tainted(TAINT), True),
        (tainted(), False),
        (tainted(OTHER), False),
        (tainted(of=Node("n", A, Health.UNREACHABLE, START)), True),
    ],
)
def test_request_is_withdrawn_only_when_neither_a_taint_nor_node_failure_requires_it(
    node: Node, *, kept: bool
) -> None:
    only = served({"key": OTHER.key, "operator": "Exists"})
    found = plan(node, only, requests=[request(only)])
    assert bool(found.withdrawals) != kept


def test_request_is_withdrawn_with_the_custom_taint_if_the_pod_tolerates_the_failed_node() -> None:
    only = served({"key": "node.kubernetes.io/unreachable", "operator": "Exists"})
    failed = Node("n", A, Health.UNREACHABLE, START)
    assert plan(tainted(TAINT, of=failed), only, requests=[request(only)]).withdrawals == ()
    assert len(plan(failed, only, requests=[request(only)]).withdrawals) == 1


def test_request_of_a_terminating_pod_on_a_tainted_node_is_kept() -> None:
    leaving = served(deletionTimestamp="2026-07-01T12:00:00Z")
    assert plan(tainted(TAINT), leaving, requests=[request(leaving)]).withdrawals == ()


def test_simulation_includes_tainted_nodes() -> None:
    listed = [tainted(TAINT, of=node) if node.name == "a-003" else node for node in nodes(A, 9)]
    failure = NodeChange(START + 5 * SECOND, ("a-001",), Health.UNREACHABLE)
    found = simulate(
        snapshot(listed, token_buckets={}),
        [failure],
        START,
        timedelta(hours=1),
        DEFAULTS,
        TIMING,
        watch=lambda _: None,
    )
    assert [each.node for each in found.departures] == ["a-003", "a-001"]


# --- the reconciler -----------------------------------------------------------------------------


def test_tainted_nodes_are_evicted_at_once_without_spending_rate_limit_tokens() -> None:
    world = World()
    for name in ("n0", "n2", "n4"):
        world.nodes[name] = tainted(TAINT, of=world.nodes[name])
    world.turn(Health.UNREACHABLE, "n6")
    with virtual_clocks(world):
        leader = Leader(world, NodeHealthSettings())
        asyncio.run(leader.run(5))
        assert world.wanted() == {"n0", "n2", "n4"}
        asyncio.run(leader.run(6))
    assert world.wanted() == {"n0", "n2", "n4", "n6"}
    assert leader.reconciler.counters.turns.labels(*NODES["n0"])._value.get() == 1
    assert leader.reconciler.counters.asked.labels(*NODES["n0"])._value.get() == 4 * PODS_OF_A_NODE
    assert leader.events == ["EvictingPods"] * 4


def test_throttled_requests_are_retried_with_a_single_event() -> None:
    world = World()
    world.nodes["n0"] = tainted(TAINT, of=world.nodes["n0"])
    with virtual_clocks(world):
        leader = Leader(world, NodeHealthSettings())
        apply, left = leader.apply, 5

        async def busy(*args: Any, **more: Any) -> Any:
            nonlocal left
            left -= 1
            if left >= 0:
                raise TooManyRequests("later")
            return await apply(*args, **more)

        leader.apply = busy  # type: ignore[method-assign]
        asyncio.run(leader.run(60))
    assert len(world.requests) == PODS_OF_A_NODE
    assert leader.events == ["EvictingPods"]


def test_removing_the_taint_withdraws_the_requests() -> None:
    world = World()
    world.nodes["n0"] = tainted(TAINT, of=world.nodes["n0"])
    with virtual_clocks(world):
        leader = Leader(world, NodeHealthSettings())
        asyncio.run(leader.run(2))
        world.nodes["n0"] = tainted(of=world.nodes["n0"])
        asyncio.run(leader.run(2))
    assert world.wanted() == set()
    assert leader.events == ["EvictingPods", "EvictionsWithdrawn"]


def test_removed_taint_causes_no_request_when_the_watch_is_stale() -> None:
    world = World()
    healthy = world.nodes["n0"]
    world.nodes["n0"] = tainted(TAINT, of=healthy)
    with virtual_clocks(world):
        leader = Leader(world, NodeHealthSettings())
        leader.is_watching = False
        world.nodes["n0"] = healthy
        asyncio.run(leader.run(10))
    assert world.arrivals == []


def test_dry_run_counts_tainted_pods_once() -> None:
    world = World()
    world.nodes["n0"] = tainted(TAINT, of=world.nodes["n0"])
    with virtual_clocks(world):
        leader = Leader(world, NodeHealthSettings(dry_run=True))
        asyncio.run(leader.run(60))
    assert leader.reconciler.counters.asked.labels(*NODES["n0"])._value.get() == PODS_OF_A_NODE
    assert world.requests == {}


def test_default_tolerations_are_not_stored_per_pod() -> None:
    """They concern the not-ready and unreachable taints, which are handled separately."""
    one = served({"key": "node.kubernetes.io/unreachable", "operator": "Exists"})
    assert (one.tolerances, one.key) == ((), Key("default", "p"))


def test_taint_added_in_the_year_9999_does_not_stop_planning():
    future = CustomTaint("a.io/other", "", datetime.max.replace(tzinfo=START.tzinfo))
    tolerant = served({"operator": "Exists", "tolerationSeconds": 60})
    assert due(tainted(future, TAINT), tolerant) == 60 * SECOND
