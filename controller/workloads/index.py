"""Find a workload's pods in the pod cache, which has no index by workload to save memory."""

from collections.abc import Collection, Iterable
from time import monotonic
from typing import Final

from cachetools import TTLCache

from cluster.caches.store import Entry, Store
from controller.eviction.caches import PodCacheEntry
from controller.eviction.pod_labels import TEMPLATE_LABELS
from drain.disruption.workload_protection import counts_as_replica, replaces_early
from drain.objects.key import Key
from rules.model.api import TERMINAL_PHASES

type CachedPod = Entry[PodCacheEntry]

_RECREATION_SECONDS: Final = 5.0
"""How long a workload's controller may take to create the successor of a deleted pod."""
_ROLLOUT_STEP_SECONDS: Final = 30.0
"""How long a rollout's controller may take to delete an old pod after a new one became ready."""
_MAX_CHANGED_WORKLOADS: Final = 10_000


def workload_key(pod: CachedPod) -> Key:
    return Key(pod.key.namespace, pod.value.health.workload)


def template_of(pod: CachedPod) -> str:
    """Return the revision of its workload's pod template that the pod was created from."""
    return next((value for label, value in pod.value.labels if label in TEMPLATE_LABELS), "")


def has_several_templates(pods: Iterable[CachedPod]) -> bool:
    """Whether these pods of one workload show an unfinished rollout."""
    return len(set(map(template_of, pods))) > 1


def is_replica(pod: CachedPod) -> bool:
    health = pod.value.health
    if not health.is_service:
        return False
    has_ended = health.phase in TERMINAL_PHASES
    return counts_as_replica(health.workload, is_terminating=health.is_deleted, has_ended=has_ended)


class WorkloadIndex:
    """Indexes only the workloads that a drain concerns."""

    def __init__(self, pods: Store[PodCacheEntry]) -> None:
        self._pods = pods
        self._members: dict[Key, set[Key]] = {}
        self._missing: TTLCache[Key, int] = TTLCache(
            _MAX_CHANGED_WORKLOADS, _RECREATION_SECONDS, monotonic
        )
        self._newly_ready: TTLCache[Key, None] = TTLCache(
            _MAX_CHANGED_WORKLOADS, _ROLLOUT_STEP_SECONDS, monotonic
        )

    def follow(self, workloads: Collection[Key]) -> None:
        """Index these workloads and no others. One pass over the cache finds all new ones."""
        new: dict[Key, set[Key]] = {key: set() for key in workloads if key not in self._members}
        names = {key.name for key in new}
        for pod in self._pods if new else ():
            if pod.value.health.workload in names and (key := workload_key(pod)) in new:
                new[key].add(pod.key)
        self._members = {key: self._members.get(key) or new.get(key, set()) for key in workloads}

    def replicas(self, workload: Key) -> list[CachedPod]:
        pods = map(self._pods.get, self._members.get(workload, ()))
        return [pod for pod in pods if pod is not None and is_replica(pod)]

    def count_pods(self, workload: Key) -> int:
        return len(self._members.get(workload, ()))

    def missing(self, workload: Key) -> int:
        """Count the pods that were deleted a moment ago, and may be about to get a successor."""
        return self._missing.get(workload, 0)

    def has_newly_ready_pod(self, workload: Key) -> bool:
        """After a start of the controller, every ready pod counts as newly ready."""
        return workload in self._newly_ready

    def has_stalled_rollout(self, workload: Key) -> bool:
        """Whether a rollout with extra pods is unfinished, and no pod has just become ready."""
        if not replaces_early(workload.name) or self.has_newly_ready_pod(workload):
            return False
        return has_several_templates(self.replicas(workload))

    def remove(self, pod: CachedPod) -> None:
        self._members.get(workload_key(pod), set()).discard(pod.key)

    def add(self, pod: CachedPod) -> None:
        if (members := self._members.get(workload_key(pod))) is not None:
            members.add(pod.key)

    def note_departure(self, workload: Key) -> None:
        self._missing[workload] = self.missing(workload) + 1

    def note_ready_pod(self, workload: Key) -> None:
        self._newly_ready[workload] = None

    def note_arrival(self, workload: Key) -> None:
        if missing := self.missing(workload):
            self._missing[workload] = missing - 1
