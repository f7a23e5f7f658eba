"""Indexes nodes, their pods and node health's requests for the planner. Pure.

The indexes are updated incrementally: rebuilding them for each plan is too slow in a large cluster.
"""

from collections import defaultdict
from collections.abc import Mapping
from datetime import datetime, timedelta

from msgspec.structs import replace

from cluster.caches.store import Change, Entry, Store
from cluster.event import ObjectReference, object_reference
from cluster.key import PodId
from controller.add_ons.node_health.planning.outage import Outage
from controller.add_ons.node_health.planning.plan import NodeHealthSnapshot, request_name
from controller.add_ons.node_health.planning.pods import (
    NodeHealthRequest,
    NodePod,
    PodIndex,
    needs_eviction,
)
from controller.add_ons.node_health.planning.timers import PodOnNode, updated_timer
from controller.add_ons.node_health.planning.token_bucket import ZoneBucket
from controller.add_ons.node_health.planning.zones import Node, Zone
from controller.eviction.caches import PodCacheEntry
from drain.objects.key import Key
from drain.objects.node import Node as NodeObject
from drain.objects.pod import Pod
from rules.model.api import EvictionRequest
from rules.model.decode import Encoded, decode
from rules.rule_parts.mutation import ApiMode


class NodeHealthIndex:
    """Indexes nodes, pods and requests. Each update method returns whether to reconcile."""

    def __init__(self, requester: str) -> None:
        self._requester = requester
        self.store: Store[Node] = Store()
        """The node informer's cache."""
        self.nodes: dict[str, Node] = {}
        self._pods: dict[str, NodePod] = {}
        self._by_node: defaultdict[str, dict[NodePod, None]] = defaultdict(dict)
        self._requests: dict[Key, NodeHealthRequest] = {}
        self._requested_pods: set[PodId] = set()
        """The namespaces and UIDs of the pods that have a request."""
        self._timers: dict[str, datetime] = {}
        """By pod UID, when Kubernetes' timer for deleting the pod expires."""

    def update_node(self, change: Change[Node], now: datetime) -> bool:
        """Apply a node change that was observed at ``now``."""
        old, new = change
        if new is not None:
            before = self.nodes.get(new.key.name) if old and old.uid == new.uid else None
            node = self.nodes[new.key.name] = new.value.with_timestamps_from(before, now)
            if before is not None:
                for pod in self._by_node.get(node.name, ()):
                    self._update_timer(PodOnNode(pod, before), PodOnNode(pod, node), now)
        elif old is not None:
            del self.nodes[old.key.name]
        return True

    def update_pod(self, change: Change[PodCacheEntry]) -> bool:
        old, new = (entry.value.place if entry else None for entry in change)
        if old == new:
            return False
        if old is not None:
            del self._pods[old.uid]
            pods = self._by_node[old.node]
            del pods[old]
            if not pods:
                del self._by_node[old.node]
        if new is not None:
            self._pods[new.uid] = new
            self._by_node[new.node][new] = None
        return any(map(self._affects_plan, filter(None, (old, new))))

    def follow_pod_timer(self, change: Change[PodCacheEntry], now: datetime) -> None:
        """Start, keep or stop the timer of a pod whose change was observed at ``now``."""
        old, new = (entry.value.place if entry else None for entry in change)
        if old and new and old.uid == new.uid:
            before, after = (PodOnNode(pod, self.nodes.get(pod.node)) for pod in (old, new))
            self._update_timer(before, after, now)
        elif old:
            self._timers.pop(old.uid, None)

    def _update_timer(self, before: PodOnNode, after: PodOnNode, now: datetime) -> None:
        uid = after.pod.uid
        if timer := updated_timer(self._timers.pop(uid, None), before, after, now):
            self._timers[uid] = timer

    def update_request(self, change: Change[EvictionRequest]) -> bool:
        old, new = (
            as_node_health_request(entry, self._requester) if entry else None for entry in change
        )
        if old is not None:
            del self._requests[old.key]
            self._requested_pods.discard(PodId(old.key.namespace, old.pod_uid))
        if new is not None:
            self._requests[new.key] = new
            self._requested_pods.add(PodId(new.key.namespace, new.pod_uid))
        return old != new

    def node_reference(self, name: str) -> ObjectReference | None:
        entry = self.store.get(Key("", name))
        return object_reference("v1", "Node", entry.key, entry.uid) if entry else None

    def node_of_pod(self, uid: str) -> Node | None:
        pod = self._pods.get(uid)
        return self.nodes.get(pod.node) if pod is not None else None

    def pod_by_uid(self, uid: str) -> NodePod | None:
        return self._pods.get(uid)

    def pod_needs_eviction(self, uid: str) -> bool:
        """Whether the pod's node has a failure or taint that the pod does not tolerate forever."""
        pod, node = self.pod_by_uid(uid), self.node_of_pod(uid)
        return pod is not None and node is not None and needs_eviction(pod, node)

    def requests(self) -> dict[str, NodeHealthRequest]:
        """Return node health's requests by pod UID."""
        return PodIndex(self._pods, self._by_node).requests_by_uid(self._requests.values())

    def snapshot(
        self,
        requests: Mapping[str, NodeHealthRequest],
        token_buckets: Mapping[Zone, ZoneBucket],
        elapsed: timedelta,
        outage: Outage | None,
    ) -> NodeHealthSnapshot:
        """Return the nodes, pods and rate limits to plan from, valid until the caches change."""
        pods = PodIndex(self._pods, self._by_node)
        return NodeHealthSnapshot(
            self.nodes, pods, requests, token_buckets, elapsed, outage, self._timers
        )

    def _affects_plan(self, pod: NodePod) -> bool:
        node = self.nodes.get(pod.node)
        return PodId(pod.key.namespace, pod.uid) in self._requested_pods or (
            node is not None and (not node.is_healthy or bool(node.taints))
        )


def as_node_health_request(
    entry: Entry[EvictionRequest], requester: str
) -> NodeHealthRequest | None:
    """Summarize an EvictionRequest if node health created it.

    The object name must match too, because other clients may use the same requester name.
    """
    spec = entry.value.spec
    pod = spec.target.pod
    if pod is None or spec.requester != requester or entry.key.name != request_name(pod.uid):
        return None
    return NodeHealthRequest.from_request(entry.value)


def with_node_and_tolerations(
    pod: PodCacheEntry, document: Encoded, mode: ApiMode
) -> PodCacheEntry:
    """Add the pod's node and tolerations to its cache entry. Raises DecodeError."""
    return replace(pod, place=NodePod.from_pod(decode(Pod, document), mode))


def read_node(document: Encoded) -> Node:
    """Decode a node's cache entry. Raises DecodeError."""
    return Node.from_api_object(decode(NodeObject, document))
