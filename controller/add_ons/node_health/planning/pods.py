"""The pods of nodes: which of them have to leave a failed or tainted node, and after how long.

Source: ``core/v1 Toleration``, and Kubernetes' documentation of taints and tolerations.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime, timedelta
from functools import lru_cache
from operator import attrgetter
from typing import Final, NamedTuple

from controller.add_ons.node_health.planning.zones import HEALTH_TAINTS, NO_EXECUTE, Health, Node
from drain.objects.key import Key
from drain.objects.pod import Pod
from drain.objects.tolerations import Toleration, tolerates
from rules.model.api import (
    RESPONDERS_ANNOTATION,
    ConditionType,
    EvictionRequest,
    EvictionResponder,
    Intent,
)
from rules.model.decode import DecodeError, decode_responders
from rules.model.lifecycle.request_metadata import is_done
from rules.model.lifecycle.states import condition_of, is_condition_true
from rules.model.policies import WAIT_RESPONDER
from rules.rule_parts.mutation import ApiMode
from rules.text.times import add_duration

_NO_DELAY: Final = timedelta()
_MAX_TOLERATION_SECONDS: Final = 100 * 365 * 24 * 3600
"""Longer tolerations count as unlimited, because they could overflow a timedelta."""


class CompactToleration(NamedTuple):
    """A toleration of NoExecute taints, cut down so that many pods can share it."""

    key: str
    operator: str
    value: str
    grace: timedelta | None
    """None means unlimited."""


@dataclass(frozen=True, slots=True)
class NodePod:
    """A pod's node and tolerations, precomputed because each plan reads many pods."""

    key: Key
    uid: str
    node: str
    not_ready: timedelta | None = _NO_DELAY
    """How long the pod tolerates a not-ready node. None means forever."""
    unreachable: timedelta | None = _NO_DELAY
    """How long the pod tolerates an unreachable node. None means forever."""
    stays: bool = False
    """Whether node health never evicts the pod; see :func:`_is_exempt_from_eviction`."""
    tolerances: tuple[CompactToleration, ...] = ()
    """The pod's tolerations of all other NoExecute taints. Those of 0 seconds for the two above are
    here too, because Kubernetes tells them from a missing toleration."""
    has_responders: bool = False
    arrival: datetime | None = None
    """When the pod got its node."""

    @classmethod
    def from_pod(cls, pod: Pod, mode: ApiMode = ApiMode.AUTO) -> NodePod:
        """Extract a pod's node and tolerations. ``mode`` says where its responders are listed."""
        is_exempt = _is_exempt_from_eviction(pod)
        tolerations = _compact_tolerations(pod.spec.tolerations)
        others = (
            each for each in tolerations if each.key not in HEALTH_TAINTS or each.grace == _NO_DELAY
        )
        return cls(
            pod.key,
            pod.metadata.uid,
            pod.spec.node_name,
            None if is_exempt else tolerated_duration(tolerations, Health.NOT_READY.taint),
            None if is_exempt else tolerated_duration(tolerations, Health.UNREACHABLE.taint),
            is_exempt,
            _intern_tolerations(tuple(others)),
            _has_responders(pod, mode),
            _arrival(pod),
        )

    def tolerates_since(self, tainted: datetime) -> datetime:
        """Return when tolerationSeconds start for a taint that was added at ``tainted``."""
        return self.arrival if self.arrival and self.arrival > tainted else tainted


@dataclass(frozen=True, slots=True)
class PodIndex:
    by_uid: Mapping[str, NodePod]
    by_node: Mapping[str, Iterable[NodePod]]

    @classmethod
    def from_pods(cls, pods: Iterable[NodePod]) -> PodIndex:
        by_node = defaultdict(list)
        by_uid = {}
        for pod in pods:
            by_uid[pod.uid] = pod
            by_node[pod.node].append(pod)
        return cls(by_uid, dict(by_node))

    def requests_by_uid(
        self, requests: Iterable[NodeHealthRequest]
    ) -> dict[str, NodeHealthRequest]:
        """Return node health's requests by pod UID, so that no copy masks the real one.

        A request outside its pod's namespace is ignored. If the pod is gone, any request that has
        yet to be deleted takes precedence.
        """
        pods = self.by_uid
        return {
            own.pod_uid: own
            for own in sorted(requests, key=lambda each: not each.is_deleted)
            if own.pod_uid not in pods or pods[own.pod_uid].key.namespace == own.key.namespace
        }


@dataclass(frozen=True, slots=True)
class NodeHealthRequest:
    """The summary of an EvictionRequest that node health created."""

    key: Key
    pod_uid: str
    pod_name: str
    wants_eviction: bool = True
    is_seen: bool = False
    """Whether the status reflects the current generation."""
    is_evicted: bool = False
    """Whether the request ended with TargetEvicted."""
    is_done: bool = False
    """Whether the request ended as evicted or invalid."""
    is_deleted: bool = False
    """Whether the request is terminating."""
    created: datetime | None = None

    @classmethod
    def from_request(cls, request: EvictionRequest) -> NodeHealthRequest:
        metadata, status, pod = request.metadata, request.status, request.spec.target.pod
        is_over = is_done(request)
        return cls(
            Key(metadata.namespace, metadata.name),
            pod.uid if pod is not None else "",
            pod.name if pod is not None else "",
            wants_eviction=request.spec.intent == Intent.EVICTION,
            is_seen=status.observed_generation == metadata.generation,
            is_evicted=is_over
            and is_condition_true(status.conditions, ConditionType.TARGET_EVICTED),
            is_done=is_over,
            is_deleted=metadata.deletion_timestamp is not None,
            created=metadata.creation_timestamp,
        )


GRACE: Final[Mapping[Health, Callable[[NodePod], timedelta | None]]] = {
    Health.READY: lambda _: None,
    Health.NOT_READY: attrgetter("not_ready"),
    Health.UNREACHABLE: attrgetter("unreachable"),
}
"""For each node health, the getter of a pod's toleration. Faster than a method in the hot loop."""


def tolerated_duration(
    tolerances: Iterable[CompactToleration], key: str, value: str = ""
) -> timedelta | None:
    """Return how long a NoExecute taint is tolerated, or None for forever.

    The first toleration that matches decides.
    """
    for toleration in tolerances:
        if tolerates(toleration, key, value):
            return toleration.grace
    return _NO_DELAY


def taint_eviction_time(pod: NodePod, node: Node, lead: timedelta) -> datetime | None:
    """Return when to evict the pod for its node's custom NoExecute taints, or None for never.

    A pod with responders is due ``lead`` earlier.
    """
    if pod.stays:
        return None
    head_start = lead if pod.has_responders else _NO_DELAY
    times = []
    for taint in node.taints:
        grace = tolerated_duration(pod.tolerances, taint.key, taint.value)
        if taint.since is not None and grace is not None:
            since = pod.tolerates_since(taint.since)
            times.append(add_duration(since, max(grace - head_start, _NO_DELAY)))
    return min(times, default=None)


def needs_eviction(pod: NodePod, node: Node) -> bool:
    """Whether the node has a failure or taint that the pod does not tolerate forever.

    This stays true for a terminating pod, so that its request is not withdrawn.
    """
    if not node.is_healthy and (pod.stays or GRACE[node.health](pod) is not None):
        return True
    return any(
        tolerated_duration(pod.tolerances, each.key, each.value) is not None for each in node.taints
    )


def _arrival(pod: Pod) -> datetime | None:
    """A pod that was created with its node has no condition until its kubelet reports one."""
    scheduled = condition_of(pod.status.conditions, "PodScheduled")
    if scheduled is not None and scheduled.last_transition_time is not None:
        return scheduled.last_transition_time
    return pod.metadata.creation_timestamp


def _has_responders(pod: Pod, mode: ApiMode) -> bool:
    """A policy's wait does not count: it has no work that is worth an earlier eviction."""
    responders: list[EvictionResponder] = []
    annotation = pod.metadata.annotations.get(RESPONDERS_ANNOTATION)
    with suppress(DecodeError):  # no responder of a malformed list gets a turn
        if mode is not ApiMode.CRD:
            responders += pod.spec.eviction_responders
        if annotation and mode is not ApiMode.NATIVE:
            responders += decode_responders(annotation)
    return any(each.name != WAIT_RESPONDER for each in responders)


def _compact_tolerations(tolerations: Iterable[Toleration]) -> list[CompactToleration]:
    return [
        CompactToleration(
            each.key, each.operator, each.value, _toleration_period(each.toleration_seconds)
        )
        for each in tolerations
        if each.effect in ("", NO_EXECUTE)
    ]


def _toleration_period(seconds: int | None) -> timedelta | None:
    if seconds is None or seconds > _MAX_TOLERATION_SECONDS:
        return None
    return timedelta(seconds=max(seconds, 0))


@lru_cache(maxsize=1024)
def _intern_tolerations(
    tolerations: tuple[CompactToleration, ...],
) -> tuple[CompactToleration, ...]:
    return tolerations


def _is_exempt_from_eviction(pod: Pod) -> bool:
    """Whether the pod is exempt from node health evictions.

    Mirror and DaemonSet pods belong to their node, EvictionRequests do not support PodGroups yet,
    and terminating or finished pods need no eviction.
    """
    return not pod.is_active or pod.stays_on_node or pod.spec.scheduling_group is not None
