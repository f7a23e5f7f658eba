"""Nodes, pods and cluster snapshots for the planner of node health."""

from collections.abc import Iterable, Mapping
from datetime import UTC, datetime, timedelta
from typing import Any, Final

from controller.add_ons.node_health.planning.plan import (
    REQUESTER,
    NodeHealthPlan,
    NodeHealthSnapshot,
    request_key,
)
from controller.add_ons.node_health.planning.pods import NodeHealthRequest, NodePod, PodIndex
from controller.add_ons.node_health.planning.token_bucket import CAPACITY, ZoneBucket
from controller.add_ons.node_health.planning.zones import EVICTION_RATE, Health, Node, Zone
from controller.eviction.planning.writes import Write, request_write
from drain.objects.key import Key
from rules.model.api import Intent, PodReference

START: Final = datetime(2026, 7, 1, 12, tzinfo=UTC)
A, B, C = (Zone("eu-1", name) for name in "abc")
AT_ONCE: Final = timedelta()
SECOND: Final = timedelta(seconds=1)


def nodes(zone: Zone, total: int, unhealthy: int = 0, *, since: datetime = START) -> list[Node]:
    """``total`` nodes; the first ``unhealthy`` of them are unreachable."""
    return [
        Node(
            f"{zone.name or 'node'}-{number:03}",
            zone,
            Health.UNREACHABLE if number < unhealthy else Health.READY,
            since,
        )
        for number in range(total)
    ]


def pod(node: str, number: int = 0, grace: timedelta | None = AT_ONCE) -> NodePod:
    name = f"{node}-pod-{number}"
    return NodePod(Key("default", name), f"uid-of-{name}", node, grace, grace)


def request(of: NodePod, **state: Any) -> NodeHealthRequest:
    return NodeHealthRequest(Key("default", f"node-health-{of.uid}"), of.uid, of.key.name, **state)


def snapshot(
    nodes: Iterable[Node],
    pods: Iterable[NodePod] | None = None,
    requests: Iterable[NodeHealthRequest] = (),
    token_buckets: Mapping[Zone, ZoneBucket] | None = None,
) -> NodeHealthSnapshot:
    """By default, each node has one pod and each zone's token bucket is full."""
    listed = list(nodes)
    full = ZoneBucket(START, CAPACITY, EVICTION_RATE)
    return NodeHealthSnapshot(
        {node.name: node for node in listed},
        PodIndex.from_pods(pods if pods is not None else (pod(node.name) for node in listed)),
        {item.pod_uid: item for item in requests},
        token_buckets if token_buckets is not None else {node.zone: full for node in listed},
    )


def writes(plan: NodeHealthPlan, requester: str = REQUESTER) -> list[Write]:
    """Return the plan's writes: withdrawals first, then new requests."""
    withdrawn = [
        request_write(
            own.key, PodReference(name=own.pod_name, uid=own.pod_uid), requester, Intent.WITHDRAWN
        )
        for own in plan.withdrawals
    ]
    pods = [pod for turn in plan.turns for pod in turn.pods]
    return withdrawn + [
        request_write(
            request_key(pod),
            PodReference(name=pod.key.name, uid=pod.uid),
            requester,
            Intent.EVICTION,
        )
        for pod in pods
    ]
