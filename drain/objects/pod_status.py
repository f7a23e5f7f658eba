"""A pod's status."""

from collections.abc import Iterable
from typing import Any, Final

from drain.objects.pod_spec import Container, Resources
from rules.model.api import ApiType, Condition, ConditionStatus, ServedTime

READY: Final = "Ready"
"""The pod condition that PDBs count as healthy (``PodReady``)."""


class UntimedCondition(ApiType):
    """A condition for the cache of all pods, without its timestamps, which are slow to decode."""

    type: str = ""
    status: str = ""


def is_ready(conditions: Iterable[Condition | UntimedCondition]) -> bool:
    """Whether the pod is ready. As in Kubernetes, only its first Ready condition counts."""
    for condition in conditions:
        if condition.type == READY:
            return condition.status == ConditionStatus.TRUE
    return False


class Explanation(ApiType):
    reason: str = ""
    message: str = ""


class ContainerState(ApiType):
    running: ApiType | None = None
    waiting: Explanation | None = None
    terminated: Explanation | None = None

    @property
    def has_started(self) -> bool:
        return self.running is not None or self.terminated is not None


class ContainerStatus(ApiType):
    name: str = ""
    ready: bool = False
    restart_count: int = 0
    state: ContainerState = ContainerState()
    last_state: ContainerState = ContainerState()
    allocated_resources: dict[str, Any] = {}
    resources: Resources = Resources()


class PodStatus(ApiType):
    phase: str = ""
    conditions: tuple[Condition, ...] = ()
    message: str = ""
    """Why the kubelet rejected or evicted the pod."""
    start_time: ServedTime | None = None
    qos_class: str = ""
    resources: Resources = Resources()
    init_container_statuses: tuple[ContainerStatus, ...] = ()
    container_statuses: tuple[ContainerStatus, ...] = ()

    def is_initializing(self, init_containers: Iterable[Container]) -> bool:
        """Whether the pod is Pending, but has started a container that is not a native sidecar."""
        if self.phase != "Pending":
            return False
        sidecars = {each.name for each in init_containers if each.restart_policy == "Always"}
        ordinary = (each for each in self.init_container_statuses if each.name not in sidecars)
        containers = (*ordinary, *self.container_statuses)
        return any(each.state.has_started or each.last_state.has_started for each in containers)

    @property
    def are_containers_running(self) -> bool:
        """Whether the pod runs, and no container has ended or awaits a restart."""
        states = (each.state for each in self.container_statuses)
        is_down = any(each.waiting is not None or each.terminated is not None for each in states)
        return self.phase == "Running" and not is_down
