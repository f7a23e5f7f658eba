"""A Deployment, ReplicaSet, StatefulSet, Job or ReplicationController.

A field that the kind lacks keeps its default.
"""

from typing import Any

from msgspec import field

from drain.objects.pod import Pod
from drain.objects.pod_spec import PodSpec
from rules.field import Path
from rules.model.api import ApiType, Condition, ObjectMeta, ServedTime
from rules.model.decode import decode_model
from rules.model.policies import LabelSelector


class RollingUpdate(ApiType):
    max_surge: int | str = "25%"
    max_unavailable: int | str = "25%"


class Strategy(ApiType):
    """How a Deployment replaces its pods."""

    type: str = "RollingUpdate"
    rolling_update: RollingUpdate = RollingUpdate()


class _Partition(ApiType):
    partition: int = 0


class _UpdateStrategy(ApiType):
    """How a StatefulSet replaces its pods."""

    type: str = ""
    rolling_update: _Partition | None = None


class _Ordinals(ApiType):
    start: int = 0


class _TemplateMeta(ObjectMeta):
    """The API server neither sets nor checks a template's times."""

    creation_timestamp: ServedTime | None = None
    deletion_timestamp: ServedTime | None = None


class Template(ApiType):
    metadata: _TemplateMeta = _TemplateMeta()
    spec: dict[str, Any] = {}
    """All of it, because the forecast reports the fields that it does not know."""

    def as_pod(self) -> Pod:
        """Raises DecodeError."""
        return Pod(self.metadata, decode_model(PodSpec, self.spec, Path("spec")))


class WorkloadSpec(ApiType):
    declared_replicas: int | None = field(default=None, name="replicas")
    """None for a Job."""
    paused: bool = False
    min_ready_seconds: int = 0
    selector: dict[str, Any] = {}
    """A ReplicationController has plain labels here."""
    template: Template = Template()
    strategy: Strategy = Strategy()
    update_strategy: _UpdateStrategy = _UpdateStrategy()
    ordinals: _Ordinals = _Ordinals()
    pod_management_policy: str = ""

    @property
    def replicas(self) -> int:
        return 1 if self.declared_replicas is None else self.declared_replicas

    @property
    def label_selector(self) -> LabelSelector:
        return decode_model(LabelSelector, self.selector)


class _Condition(Condition):
    last_transition_time: ServedTime | None = None


class _WorkloadStatus(ApiType):
    observed_generation: int = 0
    replicas: int = 0
    """Pods of all its revisions."""
    updated_replicas: int = 0
    """Pods of the newest revision."""
    current_replicas: int = 0
    current_revision: str = ""
    update_revision: str = ""
    conditions: tuple[_Condition, ...] = ()


class Workload(ApiType):
    metadata: ObjectMeta = ObjectMeta()
    spec: WorkloadSpec = WorkloadSpec()
    status: _WorkloadStatus = _WorkloadStatus()

    @property
    def is_unobserved(self) -> bool:
        """Whether its controller has yet to see the last change of its spec."""
        return self.status.observed_generation < self.metadata.generation

    @property
    def has_old_pods(self) -> bool:
        """Whether some pods may come from an earlier template."""
        return self.is_unobserved or self.status.updated_replicas < self.status.replicas
