"""A PodDisruptionBudget."""

from typing import Any, Final

from msgspec import field

from rules.model.api import ApiType, Condition, Int64, OwnerReference
from rules.model.lifecycle.states import condition_of
from rules.model.policies import LabelSelector

_ALWAYS_ALLOW: Final = "AlwaysAllow"
_DISRUPTION_ALLOWED: Final = "DisruptionAllowed"
_SYNC_FAILED: Final = "SyncFailed"
"""The condition's reason when the PDB's counts are unreliable."""


class _PdbAnnotations(ApiType):
    responders_unblock: str = field(default="", name="usher.dev/responders-unblock")


class PdbMeta(ApiType):
    name: str = ""
    namespace: str = ""
    generation: Int64 = 0
    annotations: _PdbAnnotations = _PdbAnnotations()
    owner_references: tuple[OwnerReference, ...] = ()


class PdbSpec(ApiType):
    selector: LabelSelector | None = None
    unhealthy_pod_eviction_policy: str = ""
    min_available: int | str | None = None
    max_unavailable: int | str | None = None


class PdbStatus(ApiType):
    observed_generation: Int64 = 0
    disruptions_allowed: Int64 = 0
    current_healthy: Int64 = 0
    desired_healthy: Int64 = 0
    expected_pods: Int64 = 0
    disrupted_pods: dict[str, Any] = {}
    conditions: tuple[Condition, ...] = ()


class Pdb(ApiType):
    """A ``policy/v1 PodDisruptionBudget``, as the API serves it."""

    metadata: PdbMeta = PdbMeta()
    spec: PdbSpec = PdbSpec()
    status: PdbStatus = PdbStatus()

    @property
    def never_allows_disruption(self) -> bool:
        """Whether the PDB allows no disruption even when all its pods are healthy."""
        return self.status.desired_healthy >= self.status.expected_pods > 0

    @property
    def name_and_setting(self) -> str:
        """As in ``web (minAvailable: 1)``."""
        spec = self.spec
        settings = {"minAvailable": spec.min_available, "maxUnavailable": spec.max_unavailable}
        quoted = (f" ({key}: {value})" for key, value in settings.items() if value is not None)
        return self.metadata.name + "".join(quoted)

    @property
    def sync_error(self) -> str:
        """Why Kubernetes cannot compute the status, or "" if it can."""
        allowed = condition_of(self.status.conditions, _DISRUPTION_ALLOWED)
        return allowed.message if allowed and allowed.reason == _SYNC_FAILED else ""

    @property
    def always_evicts_unready_pods(self) -> bool:
        return self.spec.unhealthy_pod_eviction_policy == _ALWAYS_ALLOW
