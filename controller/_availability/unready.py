"""Reads since when a pod has been unready. The pod cache has no timestamps, to save memory."""

from contextlib import suppress
from datetime import datetime
from typing import Final

from cachetools import LRUCache

from cluster.client import Cluster
from cluster.failures import ClusterFailure
from cluster.resources import PODS
from controller.wait._uncached import PodDetails
from controller.wait._workloads import CachedPod
from rules._drain.disruption.pdbs import READY
from rules._lifecycle.states import condition_of
from rules.decode import DecodeError, decode

_MAX_PODS: Final = 20_000


class UnreadyTimes:
    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._times: LRUCache[str, datetime | None] = LRUCache(_MAX_PODS)

    def since(self, pod: CachedPod) -> datetime | None:
        """Return None if the pod is ready or terminating, or could not be read."""
        return self._times.get(pod.uid) if _is_unready(pod) else None

    def forget(self, pod: CachedPod) -> None:
        self._times.pop(pod.uid, None)

    async def read(self, pod: CachedPod) -> None:
        """Read an unready pod once. After a failure, the next call tries again."""
        if not _is_unready(pod) or pod.uid in self._times:
            return
        with suppress(ClusterFailure, DecodeError):
            stored = decode(PodDetails, await self._cluster.get(PODS, pod.key))
            ready = condition_of(stored.status.conditions, READY)
            changed = ready.last_transition_time if ready else None
            self._times[pod.uid] = changed or stored.metadata.creation_timestamp


def _is_unready(pod: CachedPod) -> bool:
    health = pod.value.health
    return not (health.is_ready or health.is_deleted)
