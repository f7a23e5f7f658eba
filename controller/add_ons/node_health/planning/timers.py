"""Computes when Kubernetes' taint eviction deletes a pod. Pure.

Kubernetes has one timer for each pod (taint_eviction.go, ``processPodOnNode``). It starts when the
pod first has a taint that it tolerates for a limited time. Further taints and edited tolerations do
not shorten it, unless the pod does not tolerate a taint at all. It stops with the last such taint.
"""

from collections.abc import Iterator
from datetime import datetime, timedelta
from typing import NamedTuple

from controller.add_ons.node_health.planning.pods import GRACE, NodePod, tolerated_duration
from controller.add_ons.node_health.planning.zones import Node
from drain.objects.tolerations import tolerates
from rules.text.times import add_duration


class PodOnNode(NamedTuple):
    pod: NodePod
    node: Node | None
    """None if the pod is not scheduled, or its node is unknown."""


class _Period(NamedTuple):
    """The time for which a pod tolerates one taint."""

    start: datetime
    duration: timedelta
    is_tolerated: bool


def deletion_time(pod: NodePod, node: Node, timer: datetime | None) -> datetime | None:
    """Return when Kubernetes deletes the pod, or None for never.

    ``timer`` comes from ``updated_timer``. Without it, the timestamps tell which taint came first.
    """
    periods = list(_limited_periods(pod, node))
    if not periods:
        return None
    first = min(periods)
    expiry = timer or add_duration(first.start, first.duration)
    return min([expiry, *(each.start for each in periods if not each.is_tolerated)])


def updated_timer(
    timer: datetime | None, before: PodOnNode, after: PodOnNode, now: datetime
) -> datetime | None:
    """Return when the pod's timer expires, after a change that was observed at ``now``.

    No object records the timer. It outlasts the taint that started it, and ignores ``timeAdded``.
    """
    durations = [each.duration for each in _limited_periods(after.pod, after.node)]
    if not durations:
        return None
    running = deletion_time(before.pod, before.node, timer) if before.node else None
    return running or add_duration(now, min(durations))


def _limited_periods(pod: NodePod, node: Node | None) -> Iterator[_Period]:
    """Yield a period for each NoExecute taint that the pod does not tolerate forever."""
    if node is None:
        return
    duration = GRACE[node.health](pod)
    if duration is not None and node.since is not None and not node.awaits_taint:
        is_tolerated = bool(duration) or _has_toleration(pod, node.health.taint)
        yield _Period(pod.tolerates_since(node.since), duration, is_tolerated)
    for taint in node.taints:
        duration = tolerated_duration(pod.tolerances, taint.key, taint.value)
        if duration is not None and taint.since is not None:
            is_tolerated = _has_toleration(pod, taint.key, taint.value)
            yield _Period(pod.tolerates_since(taint.since), duration, is_tolerated)


def _has_toleration(pod: NodePod, key: str, value: str = "") -> bool:
    return any(tolerates(each, key, value) for each in pod.tolerances)
