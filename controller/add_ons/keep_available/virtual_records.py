"""Honors the records of evicted pods that name a whole virtual cluster as their workload.

An earlier release stored them. Their counts are those of the virtual cluster, and the pod that knew
its real owner is gone. Until the virtual cluster has recovered, each workload that the pod may have
belonged to counts it as missing.
"""

from collections.abc import Collection, Iterable
from typing import Final, NamedTuple

from controller.workloads.index import CachedPod
from drain.hold.workload_answer import record_replacement
from drain.objects.key import Key
from drain.objects.virtual_clusters import HOST_OWNER_KIND, parse_virtual_workload
from rules.model.api import TERMINAL_PHASES
from rules.model.hold_record import EvictionHold

_KEPT_NAME_LENGTH: Final = 52
"""vcluster keeps at least this many characters of a pod's name."""


class LostPods(NamedTuple):
    """The evicted pods from which a workload may not have recovered."""

    without_replacement: int = 0
    without_ready_replacement: int = 0


def count_lost_pods(
    workload: Key, evicted: Iterable[EvictionHold], pods: Iterable[CachedPod]
) -> LostPods:
    """Count the pods of the workload's virtual cluster that are named after the workload."""
    virtual = parse_virtual_workload(workload.name)
    if virtual is None:
        return LostPods()
    holds = {
        hold.metadata.name: hold
        for hold in evicted
        if hold.status.workload.name == virtual.host_owner
        if hold.spec.pod.name.startswith(virtual.name[:_KEPT_NAME_LENGTH])
    }
    if not holds:
        return LostPods()
    counted = virtual_cluster_pods(Key(workload.namespace, virtual.host_owner), pods)
    current = [record_recovery(hold, counted).status.workload for hold in holds.values()]
    return LostPods(
        sum(each.size > 0 for each in current), sum(each.awaits_replacement for each in current)
    )


def virtual_cluster_pods(workload: Key, pods: Iterable[CachedPod]) -> list[CachedPod]:
    """Return the pods that such a record counts, or none unless ``workload`` is their Service."""
    if not workload.name.startswith(f"{HOST_OWNER_KIND}/"):
        return []
    neighbors = (pod for pod in pods if pod.key.namespace == workload.namespace)
    return [pod for pod in neighbors if _was_counted(pod, workload.name)]


def record_recovery(evicted: EvictionHold, pods: Collection[CachedPod]) -> EvictionHold:
    """The stored size can include terminating pods, so the ready pods alone may have to decide."""
    before = evicted.status.workload
    is_ready = sum(pod.value.health.is_ready for pod in pods) >= before.ready
    if is_ready or len(pods) >= before.size:
        return record_replacement(evicted, is_ready=is_ready)
    return evicted


def _was_counted(pod: CachedPod, host_owner: str) -> bool:
    health = pod.value.health
    virtual = parse_virtual_workload(health.workload)
    if virtual is None or virtual.host_owner != host_owner:
        return False
    is_active = not (health.is_deleted or health.phase in TERMINAL_PHASES)
    return is_active and (health.is_service or virtual.kind == "DaemonSet")
