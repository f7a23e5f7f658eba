"""An immutable copy of the cached pods, Evictions and requests that one reconciliation reads.

Pods are reduced to the fields that affect an eviction. Source: ``k8s.io/api/core/v1/types.go``.
"""

from collections.abc import Iterable
from datetime import datetime
from typing import Any

from drain.objects.key import Key
from rules.model.api import (
    ApiType,
    Eviction,
    EvictionRequest,
    EvictionResponder,
    PodReference,
    Time,
)
from rules.model.pod_parts import BasePodMeta, StatusWithPhase


class InitContainer(ApiType):
    name: str = ""
    restart_policy: str = ""

    @property
    def is_restartable(self) -> bool:
        """Whether this init container is a sidecar, which runs as long as the pod does."""
        return self.restart_policy == "Always"


class TargetPodSpec(ApiType):
    eviction_responders: tuple[EvictionResponder, ...] = ()
    scheduling_group: Any = None
    """Set if the pod belongs to a PodGroup."""
    init_containers: tuple[InitContainer, ...] = ()


class ContainerStateTerminated(ApiType):
    finished_at: Time | None = None


class ContainerState(ApiType):
    terminated: ContainerStateTerminated | None = None


class ContainerStatus(ApiType):
    name: str = ""
    state: ContainerState = ContainerState()


class TargetPodStatus(StatusWithPhase):
    container_statuses: tuple[ContainerStatus, ...] = ()
    init_container_statuses: tuple[ContainerStatus, ...] = ()


class TargetPod(ApiType):
    """The fields that the eviction planners read. Narrow, because the cache holds all pods."""

    metadata: BasePodMeta = BasePodMeta()
    spec: TargetPodSpec = TargetPodSpec()
    status: TargetPodStatus = TargetPodStatus()


class Snapshot(ApiType):
    """The cached pods, Evictions and EvictionRequests that one reconciliation reads.

    For one key: the object, the pods with its target's name or UID, the Evictions and requests for
    that target, and the Evictions named after the pod. Extra objects only slow the linear searches.
    """

    pods: tuple[TargetPod, ...] = ()
    evictions: tuple[Eviction, ...] = ()
    eviction_requests: tuple[EvictionRequest, ...] = ()
    terminal_times: dict[str, Time] = {}
    """The ``terminal_time`` of the last plan, by the Eviction's UID."""

    def pod(self, namespace: str, name: str) -> TargetPod | None:
        """The pod of that name, whatever its UID."""
        return _find_by_key(self.pods, Key(namespace, name))

    def pod_by_uid(self, namespace: str, uid: str) -> TargetPod | None:
        """The pod with that UID, whatever its name."""
        for pod in self.pods:
            if pod.metadata.uid == uid and pod.metadata.namespace == namespace:
                return pod
        return None

    def eviction(self, key: Key) -> Eviction | None:
        return _find_by_key(self.evictions, key)

    def eviction_request(self, key: Key) -> EvictionRequest | None:
        return _find_by_key(self.eviction_requests, key)

    def evictions_of(self, namespace: str, pod: PodReference) -> list[Eviction]:
        """Return the Evictions that match both the pod's name and its UID.

        Matching only one would let the permission to evict one pod work on another.
        """
        return [
            eviction
            for eviction in self.evictions
            if eviction.spec.target.pod == pod and eviction.metadata.namespace == namespace
        ]

    def requests_of(self, namespace: str, pod: PodReference) -> list[EvictionRequest]:
        """Return the requests that match the pod's name and UID, including terminating ones."""
        return [
            request
            for request in self.eviction_requests
            if request.spec.target.pod == pod and request.metadata.namespace == namespace
        ]

    def eviction_names(self, namespace: str) -> frozenset[str]:
        return frozenset(
            e.metadata.name for e in self.evictions if e.metadata.namespace == namespace
        )

    def pod_stop_time(self, eviction: Eviction) -> datetime | None:
        return self.terminal_times.get(eviction.metadata.uid)


def _find_by_key[KnownT: (TargetPod, Eviction, EvictionRequest)](
    objects: Iterable[KnownT], key: Key
) -> KnownT | None:
    for item in objects:
        if item.metadata.name == key.name and item.metadata.namespace == key.namespace:
            return item
    return None
