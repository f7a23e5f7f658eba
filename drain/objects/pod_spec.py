"""A pod's spec, which is also that of a workload's template."""

from collections.abc import Mapping
from typing import Any

from drain.objects.pod_volumes import Volume, VolumeMount, writable_types
from drain.objects.tolerations import Toleration
from rules.model import api
from rules.model.api import ApiType
from rules.model.policies import LabelSelector
from rules.policy.selector_text import format_selector


class Resources(ApiType):
    limits: dict[str, Any] = {}
    requests: dict[str, Any] = {}


class _Lifecycle(ApiType):
    pre_stop: ApiType | None = None


class Container(ApiType):
    name: str = ""
    restart_policy: str = ""
    volume_mounts: tuple[VolumeMount, ...] = ()
    resources: Resources = Resources()
    ports: tuple[Any, ...] = ()
    image: str = ""
    readiness_probe: ApiType | None = None
    startup_probe: ApiType | None = None
    lifecycle: _Lifecycle = _Lifecycle()


class SpreadConstraint(ApiType):
    """One of a pod's ``spec.topologySpreadConstraints``."""

    max_skew: int = 0
    topology_key: str = ""
    when_unsatisfiable: str = ""
    label_selector: LabelSelector | None = None
    match_label_keys: tuple[str, ...] = ()
    min_domains: int = 1
    node_affinity_policy: str = "Honor"
    node_taints_policy: str = "Ignore"

    def label_query(self, labels: Mapping[str, str]) -> str:
        """Return the selector of the pods that this constraint counts for a pod with ``labels``."""
        if self.label_selector is None:
            return ""
        same = [f"{key}={labels[key]}" for key in self.match_label_keys if key in labels]
        return ",".join(filter(None, (format_selector(self.label_selector), *same)))


class PodSpec(api.PodSpec):
    node_name: str = ""
    restart_policy: str = ""
    tolerations: tuple[Toleration, ...] = ()
    volumes: tuple[Volume, ...] = ()
    containers: tuple[Container, ...] = ()
    node_selector: dict[str, str] = {}
    affinity: dict[str, Any] = {}
    termination_grace_period_seconds: int = 0
    init_containers: tuple[Container, ...] = ()
    topology_spread_constraints: tuple[SpreadConstraint, ...] = ()
    scheduler_name: str = ""
    priority: int = 0
    priority_class_name: str = ""
    resources: Resources = Resources()
    overhead: dict[str, str] = {}
    active_deadline_seconds: int | None = None
    preemption_policy: str = ""
    readiness_gates: tuple[ApiType, ...] = ()
    os: dict[str, Any] = {}
    host_network: bool = False

    @property
    def claims(self) -> list[str]:
        """The names of its PersistentVolumeClaims."""
        claims = filter(None, (each.persistent_volume_claim for each in self.volumes))
        return [each["claimName"] for each in claims]

    @property
    def written_volumes(self) -> set[str]:
        """Describe each lasting volume that a container can write to, as in ``nfs volume data``."""
        containers = (*self.init_containers, *self.containers)
        mounts = (*each.volume_mounts for each in containers)
        written = {mount.name for mount in mounts if not mount.read_only}
        return {
            f"{type_} volume {volume.name}"
            for volume in self.volumes
            if volume.name in written
            for type_ in writable_types(volume)
        }
