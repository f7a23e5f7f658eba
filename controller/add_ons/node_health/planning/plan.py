"""Plans EvictionRequests for the pods of failed nodes, and their withdrawal on recovery.

Source: Kubernetes' documentation of nodes, "Rate limits on eviction", with EvictionRequests in
place of deletions.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from controller.add_ons.node_health.planning.outage import Outage, toleration_start, update_outage
from controller.add_ons.node_health.planning.pods import (
    GRACE,
    NodeHealthRequest,
    NodePod,
    PodIndex,
    needs_eviction,
    taint_eviction_time,
)
from controller.add_ons.node_health.planning.timers import deletion_time
from controller.add_ons.node_health.planning.token_bucket import WaitingNode, ZoneBucket
from controller.add_ons.node_health.planning.zones import (
    ClusterStatus,
    Node,
    Zone,
    ZoneRateLimits,
    ZoneState,
    assess_zones,
)
from drain.objects.key import Key
from rules.text.times import add_duration

REQUESTER: Final = "node-health.usher.dev/controller"
"""The default requester name."""
_NO_DELAY: Final = timedelta()


@dataclass(frozen=True, slots=True)
class NodeHealthSnapshot:
    nodes: Mapping[str, Node]
    """The nodes by name."""
    pods: PodIndex
    requests: Mapping[str, NodeHealthRequest] = field(default_factory=dict)
    """Node health's EvictionRequests by pod UID."""
    token_buckets: Mapping[Zone, ZoneBucket] = field(default_factory=dict)
    """The token buckets of the previous plan or leader."""
    elapsed: timedelta = timedelta.max
    """The monotonic time since the previous plan, which caps the refill after a clock jump."""
    outage: Outage | None = None
    """The last total outage known to the previous plan or leader."""
    timers: Mapping[str, datetime] = field(default_factory=dict)
    """By pod UID, when Kubernetes' timer for deleting the pod expires, if that was observed."""


@dataclass(frozen=True, slots=True)
class EvictionTiming:
    """How early to request a pod's eviction, and when to delete the pod instead."""

    lead: timedelta = timedelta()
    """How long before its toleration ends to request the eviction of a pod with responders."""
    deadline: timedelta | None = None
    """How long after the request to delete a pod on a failed node. None means never."""


TIMING: Final = EvictionTiming()


class PodBatch(NamedTuple):
    """The pods of one node whose eviction is requested together."""

    node: Node
    pods: tuple[NodePod, ...]


@dataclass(frozen=True, slots=True)
class NodeHealthPlan:
    """The EvictionRequests to create, withdraw and delete for failed and recovered nodes."""

    status: ClusterStatus
    turns: tuple[PodBatch, ...]
    """The batches of failed nodes, at most one per zone."""
    tainted: tuple[PodBatch, ...]
    """The batches caused by other NoExecute taints. They are not rate limited."""
    withdrawals: tuple[NodeHealthRequest, ...]
    deletions: tuple[Key, ...]
    """The finished requests to delete."""
    overdue: tuple[NodeHealthRequest, ...]
    """Requests whose pods are to be deleted, see :attr:`EvictionTiming.deadline`."""
    oldest: datetime | None
    """The creation time of the oldest request whose pod is not terminating yet."""
    queues: Mapping[Zone, tuple[WaitingNode, ...]]
    """Each zone's remaining nodes, in eviction order."""
    token_buckets: Mapping[Zone, ZoneBucket]
    """The updated buckets. Store them before sending the requests of :attr:`turns`."""
    outage: Outage | None
    """The updated outage record, which is stored with the buckets."""
    requeue_after: timedelta | None
    """When to plan again if nothing changes. None waits for a change."""


def plan_node_health(
    snapshot: NodeHealthSnapshot, now: datetime, limits: ZoneRateLimits, timing: EvictionTiming
) -> NodeHealthPlan:
    """Plan which pod evictions to request or withdraw at ``now``. Deterministic; never raises.

    ``now`` must be the API server's time, because it is compared with the timestamps of nodes and
    stored buckets.
    """
    return plan_nodes(snapshot, assess_zones(snapshot.nodes.values(), limits), now, timing)


def plan_nodes(
    snapshot: NodeHealthSnapshot, status: ClusterStatus, now: datetime, timing: EvictionTiming
) -> NodeHealthPlan:
    """Plan for the nodes of ``snapshot``, which may be fewer than ``status`` counts."""
    outage = update_outage(snapshot.outage, now, is_down=status.is_down)
    snapshot = replace(snapshot, outage=outage)
    tainted, next_tainted = _pods_to_evict_for_taints(snapshot, status, now, timing.lead)
    requested = {
        pod.uid: NodeHealthRequest(request_key(pod), pod.uid, "") for t in tainted for pod in t.pods
    }
    if requested:
        snapshot = replace(snapshot, requests={**snapshot.requests, **requested})
    due, next_due = _nodes_to_evict(snapshot, status, now, timing.lead)
    batches, queues, buckets = [], {}, {}
    for zone, zone_status in status.zones.items():
        waiting = due[zone]
        bucket = snapshot.token_buckets.get(zone, ZoneBucket(now)).prune_history(waiting)
        bucket = bucket.refill(zone_status.rate, now, snapshot.elapsed)
        queue = bucket.sort_nodes_by_wait(waiting)
        if queue and bucket.has_token:
            node = snapshot.nodes[queue.pop(0).node]
            batches.append(PodBatch(node, _pods_to_evict(node, snapshot, now, timing.lead)))
            bucket = bucket.spend_token(node.name)
        queues[zone], buckets[zone] = tuple(queue), bucket
    withdrawals, deletions = _obsolete_requests(snapshot, status, requested)
    outstanding = [
        each for each in snapshot.requests.values() if _is_request_outstanding(each, snapshot)
    ]
    overdue, next_overdue = _overdue_requests(outstanding, snapshot, status, now, timing.deadline)
    waits = [buckets[zone].time_until_token for zone, queue in queues.items() if queue]
    waits += next_due, next_tainted, next_overdue
    return NodeHealthPlan(
        status,
        tuple(batches),
        tainted,
        withdrawals,
        deletions,
        overdue,
        min((request.created for request in outstanding if request.created), default=None),
        queues,
        buckets,
        outage,
        min((wait for wait in waits if wait is not None), default=None),
    )


def request_key(pod: NodePod) -> Key:
    """Return the key of the pod's EvictionRequest. The UID keeps the name unique and short."""
    return Key(pod.key.namespace, request_name(pod.uid))


def request_name(pod_uid: str) -> str:
    return f"node-health-{pod_uid}"


def _nodes_to_evict(
    snapshot: NodeHealthSnapshot, status: ClusterStatus, now: datetime, lead_time: timedelta
) -> tuple[dict[Zone, list[WaitingNode]], timedelta | None]:
    """Return by zone the failed nodes with pods to evict, and the time until more pods are due."""
    due: dict[Zone, list[WaitingNode]] = {zone: [] for zone in status.zones}
    upcoming: list[datetime] = []
    for node in snapshot.nodes.values():
        times = [time for time, _ in failure_request_times(node, snapshot, status, lead_time)]
        upcoming += [time for time in times if time > now]
        if times and (first := min(times)) <= now:
            due[node.zone].append(WaitingNode(first, node.name))
    return due, min(upcoming) - now if upcoming else None


def failure_request_times(
    node: Node, snapshot: NodeHealthSnapshot, status: ClusterStatus, lead_time: timedelta
) -> Iterator[tuple[datetime, NodePod]]:
    """Yield when each pod is due because its node has failed.

    Tolerations start with the node's taint. Only in a partly disrupted zone, where Kubernetes
    hardly taints nodes, does the zone's rate apply to the other failed nodes too.
    """
    if node.awaits_taint and status.zones[node.zone].state is not ZoneState.PARTIAL:
        return iter(())
    return _request_times(node, snapshot, lead_time)


def _pods_to_evict(
    node: Node, snapshot: NodeHealthSnapshot, now: datetime, lead_time: timedelta
) -> tuple[NodePod, ...]:
    """Return the node's pods that are due for eviction and have no request."""
    return tuple(pod for time, pod in _request_times(node, snapshot, lead_time) if time <= now)


def _request_times(
    node: Node, snapshot: NodeHealthSnapshot, lead_time: timedelta
) -> Iterator[tuple[datetime, NodePod]]:
    """Yield when to request the eviction of each pod of a failed node.

    This is the planner's hot loop. Pods with a request are skipped whatever its intent: a withdrawn
    request is deleted first.
    """
    if node.is_healthy or node.since is None:
        return
    since, grace_of = toleration_start(node.since, snapshot.outage), GRACE[node.health]
    for pod in snapshot.pods.by_node.get(node.name, ()):
        if pod.uid in snapshot.requests or (grace := grace_of(pod)) is None:
            continue
        if pod.has_responders:
            grace = max(grace - lead_time, _NO_DELAY)
        time = add_duration(pod.tolerates_since(since), grace)
        yield _not_before_kubernetes(time, pod, node, snapshot, lead_time), pod


def _not_before_kubernetes(
    time: datetime, pod: NodePod, node: Node, snapshot: NodeHealthSnapshot, lead_time: timedelta
) -> datetime:
    """Delay the ``time`` of a request, so that it precedes the deletion by the lead at most."""
    deletion = snapshot.timers.get(pod.uid)
    if node.taints:  # Otherwise, the timestamps tell nothing that ``time`` does not include.
        deletion = deletion_time(pod, node, deletion)
    lead = lead_time if pod.has_responders else _NO_DELAY
    if deletion is None or deletion - time <= lead:
        return time
    return deletion - lead


def _pods_to_evict_for_taints(
    snapshot: NodeHealthSnapshot, status: ClusterStatus, now: datetime, lead_time: timedelta
) -> tuple[tuple[PodBatch, ...], timedelta | None]:
    """Return by node the pods to evict for custom NoExecute taints, and when more are due.

    They are not rate limited, because the client that taints the nodes sets the pace.
    """
    batches: list[PodBatch] = []
    times: list[datetime] = []
    for node in snapshot.nodes.values():
        if not node.taints or status.is_down:
            continue
        due = list(taint_request_times(node, snapshot, lead_time))
        times += [time for time, _ in due if time > now]
        pods = tuple(pod for time, pod in due if time <= now)
        if pods:
            batches.append(PodBatch(node, pods))
    return tuple(batches), min(times) - now if times else None


def taint_request_times(
    node: Node, snapshot: NodeHealthSnapshot, lead_time: timedelta
) -> Iterator[tuple[datetime, NodePod]]:
    """Yield when each pod without a request is due for its node's custom NoExecute taints."""
    for pod in snapshot.pods.by_node.get(node.name, ()) if node.taints else ():
        if pod.uid in snapshot.requests:
            continue
        if (time := taint_eviction_time(pod, node, lead_time)) is not None:
            yield _not_before_kubernetes(time, pod, node, snapshot, lead_time), pod


def _obsolete_requests(
    snapshot: NodeHealthSnapshot, status: ClusterStatus, requested: Collection[str]
) -> tuple[tuple[NodeHealthRequest, ...], tuple[Key, ...]]:
    """Return the requests to withdraw and to delete, skipping the newly ``requested`` pods."""
    nodes, pods, is_down = snapshot.nodes, snapshot.pods.by_uid, status.is_down
    withdrawals, deletions = [], []
    for request in snapshot.requests.values():
        pod = pods.get(request.pod_uid)
        if request.is_deleted or request.pod_uid in requested:
            continue
        if pod is None or request.is_evicted:
            deletions.append(request.key)
        elif not request.wants_eviction:
            if request.is_seen:
                deletions.append(request.key)
        elif is_down or (pod.node in nodes and not needs_eviction(pod, nodes[pod.node])):
            # An invalid request was kept until now, or it would have been recreated endlessly.
            if request.is_done:
                deletions.append(request.key)
            else:
                withdrawals.append(request)
    return tuple(withdrawals), tuple(deletions)


def _is_request_outstanding(request: NodeHealthRequest, snapshot: NodeHealthSnapshot) -> bool:
    """Whether the request is active and its pod is not terminating yet."""
    pod = snapshot.pods.by_uid.get(request.pod_uid)
    is_over = request.is_deleted or request.is_evicted
    return pod is not None and not pod.stays and request.wants_eviction and not is_over


def _overdue_requests(
    outstanding: Iterable[NodeHealthRequest],
    snapshot: NodeHealthSnapshot,
    status: ClusterStatus,
    now: datetime,
    deadline: timedelta | None,
) -> tuple[tuple[NodeHealthRequest, ...], timedelta | None]:
    """Return the requests that are past the deadline, and the time until another one will be.

    Only pods on failed nodes count, and only while their zone's evictions are not stopped.
    """
    if deadline is None:
        return (), None
    overdue: list[NodeHealthRequest] = []
    waits: list[timedelta] = []
    for request in outstanding:
        pod = snapshot.pods.by_uid[request.pod_uid]
        node = snapshot.nodes.get(pod.node)
        if node is None or request.created is None or GRACE[node.health](pod) is None:
            continue
        if status.zones[node.zone].rate <= 0:
            continue
        left = request.created + deadline - now
        if left <= _NO_DELAY:
            overdue.append(request)
        else:
            waits.append(left)
    return tuple(overdue), min(waits, default=None)
