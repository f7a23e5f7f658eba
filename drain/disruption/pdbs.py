"""Predict whether PodDisruptionBudgets allow an eviction.

Source: the read-only part of Kubernetes' pkg/registry/core/pod/storage/eviction.go.
"""

from collections.abc import Iterable
from typing import Final, NamedTuple

from drain.disruption.pdb_counts import describe_counts
from drain.objects.pdb import Pdb, PdbSpec
from drain.objects.pod import PodForPdbCheck
from rules.model.api import TERMINAL_PHASES
from rules.model.policies import selector_matches

MOST_DISRUPTED: Final = 2000
"""A PDB denies all evictions while more than this many are pending (``MaxDisruptedPodSize``)."""
UNGUARDED_PHASES: Final = TERMINAL_PHASES | {"Pending"}


class PdbDenial(NamedTuple):
    """Why a PDB would block a pod's eviction."""

    budgets: tuple[Pdb, ...]
    """The PDB that denies the eviction, or all of them if there are several."""
    reason: str


def pdbs_for_pod(pod: PodForPdbCheck, budgets: Iterable[Pdb]) -> tuple[Pdb, ...]:
    """Return the PDBs that the API server checks for this pod, sorted by name."""
    if pod.is_deleted or pod.phase in UNGUARDED_PHASES:
        return ()
    found = (budget for budget in budgets if pdb_selects_pod(budget, pod))
    return tuple(sorted(found, key=lambda budget: budget.metadata.name))


def find_pdb_denial(pod: PodForPdbCheck, guards: tuple[Pdb, ...]) -> PdbDenial | None:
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


def pdb_selects_pod(budget: Pdb, pod: PodForPdbCheck) -> bool:
    selector = budget.spec.selector
    same_namespace = budget.metadata.namespace == pod.namespace
    return same_namespace and selector is not None and selector_matches(selector, pod.labels)


def allows_unhealthy_eviction(budget: Pdb) -> bool:
    """Whether an unready pod can be evicted without using up a disruption."""
    status = budget.status
    return budget.always_evicts_unready_pods or status.current_healthy >= status.desired_healthy > 0


def _pdb_denial_reason(budget: Pdb) -> str | None:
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


def _why_no_pods_are_expected(spec: PdbSpec) -> str:
    if spec.min_available is None and spec.max_unavailable is None:
        return "it sets neither minAvailable nor maxUnavailable, and so allows no disruption"
    return "it expects no pods, because its pods have no controller with a replica count"
