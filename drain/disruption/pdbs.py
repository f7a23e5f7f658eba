"""Predict whether PodDisruptionBudgets allow an eviction.

Source: the read-only part of Kubernetes' pkg/registry/core/pod/storage/eviction.go.
"""

from collections.abc import Iterable
from typing import Any, Final, NamedTuple

from msgspec import field

from drain.disruption.pdb_counts import describe_counts
from drain.objects.pod import PodForPdbCheck
from rules.model.api import TERMINAL_PHASES, ApiType, Condition, Int64, OwnerReference
from rules.model.lifecycle.states import condition_of
from rules.model.policies import LabelSelector, selector_matches

MOST_DISRUPTED: Final = 2000
"""A PDB denies all evictions while more than this many are pending (``MaxDisruptedPodSize``)."""
_ALWAYS_ALLOW: Final = "AlwaysAllow"
UNGUARDED_PHASES: Final = TERMINAL_PHASES | {"Pending"}
_DISRUPTION_ALLOWED: Final = "DisruptionAllowed"
_SYNC_FAILED: Final = "SyncFailed"
"""The condition's reason when the PDB's counts are unreliable."""


class _BudgetAnnotations(ApiType):
    responders_unblock: str = field(default="", name="usher.dev/responders-unblock")


class BudgetMeta(ApiType):
    name: str = ""
    namespace: str = ""
    generation: Int64 = 0
    annotations: _BudgetAnnotations = _BudgetAnnotations()
    owner_references: tuple[OwnerReference, ...] = ()


class BudgetSpec(ApiType):
    selector: LabelSelector | None = None
    unhealthy_pod_eviction_policy: str = ""
    min_available: int | str | None = None
    max_unavailable: int | str | None = None


class BudgetStatus(ApiType):
    observed_generation: Int64 = 0
    disruptions_allowed: Int64 = 0
    current_healthy: Int64 = 0
    desired_healthy: Int64 = 0
    expected_pods: Int64 = 0
    disrupted_pods: dict[str, Any] = {}
    conditions: tuple[Condition, ...] = ()


class DisruptionBudget(ApiType):
    """A ``policy/v1 PodDisruptionBudget``, as the API serves it."""

    metadata: BudgetMeta = BudgetMeta()
    spec: BudgetSpec = BudgetSpec()
    status: BudgetStatus = BudgetStatus()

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


class PdbDenial(NamedTuple):
    """Why a PDB would block a pod's eviction."""

    budgets: tuple[DisruptionBudget, ...]
    """The PDB that denies the eviction, or all of them if there are several."""
    reason: str


def pdbs_for_pod(
    pod: PodForPdbCheck, budgets: Iterable[DisruptionBudget]
) -> tuple[DisruptionBudget, ...]:
    """Return the PDBs that the API server checks for this pod, sorted by name."""
    if pod.is_deleted or pod.phase in UNGUARDED_PHASES:
        return ()
    found = (budget for budget in budgets if pdb_selects_pod(budget, pod))
    return tuple(sorted(found, key=lambda budget: budget.metadata.name))


def find_pdb_denial(pod: PodForPdbCheck, guards: tuple[DisruptionBudget, ...]) -> PdbDenial | None:
    """Return why the pod's PDBs (:func:`pdbs_for_pod`) would deny its eviction now, or None.

    The API server answers 500 for a pod with more than one PDB.
    """
    if len(guards) > 1:
        return PdbDenial(guards, "a pod with more than one PDB cannot be evicted")
    for budget in guards:
        if pod.is_ready or not allows_unhealthy_eviction(budget):
            reason = _pdb_denial_reason(budget)
            return PdbDenial(guards, reason) if reason is not None else None
    return None


def pdb_selects_pod(budget: DisruptionBudget, pod: PodForPdbCheck) -> bool:
    selector = budget.spec.selector
    same_namespace = budget.metadata.namespace == pod.namespace
    return same_namespace and selector is not None and selector_matches(selector, pod.labels)


def allows_unhealthy_eviction(budget: DisruptionBudget) -> bool:
    """Whether an unready pod can be evicted without using up a disruption."""
    status = budget.status
    return budget.always_evicts_unready_pods or status.current_healthy >= status.desired_healthy > 0


def _pdb_denial_reason(budget: DisruptionBudget) -> str | None:
    status = budget.status
    if budget.sync_error and status.disruptions_allowed <= 0:  # it leaves observedGeneration behind
        return f"its status cannot be computed: {budget.sync_error}"
    if status.observed_generation < budget.metadata.generation:
        return "its status is out of date"
    if len(status.disrupted_pods) > MOST_DISRUPTED:
        return "too many evictions are in progress"
    if status.disruptions_allowed > 0:
        return None
    if status.expected_pods == status.desired_healthy == 0 < status.current_healthy:
        return _why_no_pods_are_expected(budget.spec)
    return describe_counts(status.desired_healthy, status.current_healthy)


def _why_no_pods_are_expected(spec: BudgetSpec) -> str:
    if spec.min_available is None and spec.max_unavailable is None:
        return "it sets neither minAvailable nor maxUnavailable, and so allows no disruption"
    return "it expects no pods, because its pods have no controller with a replica count"
