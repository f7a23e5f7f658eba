"""The pod fields that a drain reads."""

from typing import Any

from cli.forecast.objects.fields import Gap
from cluster.key import Key
from drain.disruption.pdbs import READY, PodForPdbCheck
from drain.disruption.pod_volumes import Volume, VolumeMount
from drain.disruption.slots import workload_of
from drain.hold.conditions import ContainerSpec, ContainerStatus, StatusWithInitContainers
from rules.admission.responders import effective_responders_pod, responders_of
from rules.model.api import (
    MIRROR_ANNOTATION,
    TERMINAL_PHASES,
    ApiType,
    Condition,
    OwnerReference,
    Pod,
    Time,
)
from rules.model.lifecycle.states import condition_of, is_condition_true
from rules.model.pod_parts import ScheduledPodSpec


class DrainedVolume(Volume):
    """A pod volume. An emptyDir is deleted with the pod, and a claim may tie it to nodes."""

    empty_dir: Any = None
    ephemeral: Any = None


class Resources(ApiType):
    limits: dict[str, Any] = {}
    requests: dict[str, Any] = {}


class _Lifecycle(ApiType):
    pre_stop: ApiType | None = None


class Container(ContainerSpec):
    resources: Resources = Resources()
    ports: tuple[Any, ...] = ()
    image: str = ""
    readiness_probe: ApiType | None = None
    startup_probe: ApiType | None = None
    lifecycle: _Lifecycle = _Lifecycle()
    volume_mounts: tuple[VolumeMount, ...] = ()


class DrainedPodSpec(ScheduledPodSpec):
    volumes: tuple[DrainedVolume, ...] = ()
    containers: tuple[Container, ...] = ()
    node_selector: dict[str, str] = {}
    affinity: dict[str, Any] = {}
    tolerations: tuple[Any, ...] = ()
    termination_grace_period_seconds: int = 0
    init_containers: tuple[Container, ...] = ()
    topology_spread_constraints: tuple[Any, ...] = ()
    scheduler_name: str = ""
    priority: int = 0
    priority_class_name: str = ""
    restart_policy: str = ""
    resources: Resources = Resources()
    overhead: dict[str, str] = {}
    active_deadline_seconds: int | None = None
    preemption_policy: str = ""
    readiness_gates: tuple[ApiType, ...] = ()
    os: dict[str, Any] = {}
    host_network: bool = False


class _SizedContainerStatus(ContainerStatus):
    allocated_resources: dict[str, Any] = {}
    resources: Resources = Resources()


class _DrainedPodStatus(StatusWithInitContainers):
    conditions: tuple[Condition, ...] = ()
    start_time: Time | None = None
    qos_class: str = ""
    init_container_statuses: tuple[_SizedContainerStatus, ...] = ()
    container_statuses: tuple[_SizedContainerStatus, ...] = ()
    resources: Resources = Resources()

    @property
    def is_ready(self) -> bool:
        return is_condition_true(self.conditions, READY)


class DrainedPod(Pod):
    spec: DrainedPodSpec = DrainedPodSpec()
    status: _DrainedPodStatus = _DrainedPodStatus()
    gaps: tuple[Gap, ...] = ()
    """The fields of its spec that the forecast does not evaluate. ``decode_pod`` finds them."""

    @property
    def key(self) -> Key:
        return Key(self.metadata.namespace, self.metadata.name)

    @property
    def has_ended(self) -> bool:
        """Whether the phase is Succeeded or Failed."""
        return self.status.phase in TERMINAL_PHASES

    @property
    def has_started(self) -> bool:
        """Whether it runs, or has started an init container that is not a native sidecar."""
        status = self.status
        return status.phase == "Running" or status.is_initializing(self.spec.init_containers)

    @property
    def is_terminating(self) -> bool:
        return self.metadata.deletion_timestamp is not None

    @property
    def is_active(self) -> bool:
        """Whether it is neither finished nor terminating."""
        return not (self.has_ended or self.is_terminating)

    @property
    def controller(self) -> OwnerReference | None:
        """The pod's controlling owner reference, or None for a bare pod."""
        return next((owner for owner in self.metadata.owner_references if owner.controller), None)

    @property
    def is_daemon(self) -> bool:
        """Whether a DaemonSet controls the pod."""
        owner = self.controller
        return owner is not None and (owner.kind, owner.api_version) == ("DaemonSet", "apps/v1")

    @property
    def is_static(self) -> bool:
        return MIRROR_ANNOTATION in self.metadata.annotations

    @property
    def stays_on_node(self) -> bool:
        """Whether a drain skips it, whatever its phase."""
        return self.is_daemon or self.is_static

    @property
    def workload(self) -> str:
        """The pod's workload as ``Kind/name``, or "" for a bare pod."""
        metadata = self.metadata
        return workload_of(metadata.owner_references, metadata.labels, metadata.annotations)

    @property
    def workload_key(self) -> Key:
        return Key(self.metadata.namespace, self.workload)

    @property
    def is_unready(self) -> bool:
        """Whether it should be ready and is not."""
        return self.is_active and not self.pdb_check_input.is_ready

    @property
    def scheduling_error(self) -> str:
        """The scheduler's reason for not placing it, without the part on preemption, or ""."""
        found = condition_of(self.status.conditions, "PodScheduled")
        if found is None or found.reason != "Unschedulable":
            return ""
        return found.message.partition(" preemption: ")[0].rstrip("., ")

    @property
    def responders(self) -> tuple[str, ...]:
        """The names of the pod's responders, in the order of their declaration."""
        return tuple(each.name for each in responders_of(effective_responders_pod(self)))

    @property
    def claims(self) -> list[str]:
        return [c["claimName"] for each in self.spec.volumes if (c := each.persistent_volume_claim)]

    @property
    def pdb_check_input(self) -> PodForPdbCheck:
        return PodForPdbCheck(
            self.metadata.namespace,
            self.metadata.labels,
            self.status.phase,
            self.status.is_ready,
            self.is_terminating,
        )
