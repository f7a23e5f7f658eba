"""A pod cannot be evicted while its PodDisruptionBudget allows no disruption.

An unready pod may be exempt, depending on ``unhealthyPodEvictionPolicy``. A pod gets only a
warning if its responders start anyway: it has surge, it is a primary that is alone under the PDB,
or the PDB has the annotation ``usher.dev/responders-unblock``.

Why: the API server rejects the eviction. A PDB that requires all of its pods blocks it
indefinitely.
Source: pkg/registry/core/pod/storage/eviction.go of Kubernetes 1.37.2.
Admitted: {disruptionsAllowed: 1}
Refused: {disruptionsAllowed: 0, currentHealthy: 1, desiredHealthy: 1}
"""

from cli.preflight.check import CheckFinding, DrainEffect, PreflightCheck, PreflightContext
from cli.preflight.pods import DrainedPod
from rules._pdb_counts import ALWAYS_ALLOW_REMEDY
from rules._pdb_outlook import UNBLOCK_ANNOTATION, needs_always_allow
from rules.disruption_slots import EvictionCandidate, find_blocker
from rules.pdbs import DisruptionBudget, find_pdb_denial, pdbs_for_pod
from rules.policies import SURGE_RESPONDER


def _check(pod: DrainedPod, context: PreflightContext) -> CheckFinding | None:
    pdb_input = pod.pdb_check_input
    budgets = pdbs_for_pod(pdb_input, context.budgets)
    if len(budgets) != 1 or (refusal := find_pdb_denial(pdb_input, budgets)) is None:
        return None
    (budget,) = budgets
    reason = refusal.reason.removesuffix(f"; {ALWAYS_ALLOW_REMEDY}")
    problem = f"is held by the PodDisruptionBudget {budget.metadata.name}: {reason}"
    can_surge = context.settings.has_surge and _surge_can_unblock_pdb(pod, budget)
    candidate = EvictionCandidate(
        pod.metadata.name,
        pdb_input,
        pod.responders,
        is_primary=pod.key in context.primaries,
        has_all_replicas=can_surge,
    )
    if can_surge:
        return CheckFinding(
            DrainEffect.WARN, f"{problem}; surge will try to start a replacement first"
        )
    if candidate.needs_slot and find_blocker(candidate, (), budgets) is None:
        return CheckFinding(DrainEffect.WARN, f"{problem}; its responders may unblock it")
    return CheckFinding(DrainEffect.BLOCK, problem, _remedy(candidate, budget))


def _remedy(candidate: EvictionCandidate, budget: DisruptionBudget) -> str:
    if needs_always_allow(budget, candidate.pod):
        return ALWAYS_ALLOW_REMEDY
    if budget.status.expected_pods == 0 < budget.status.current_healthy:
        return "change the PDB to an integer minAvailable"
    if not budget.never_allows_disruption:
        return "fix its unready pods, or wait for them"
    if not candidate.needs_slot:
        return "add a replica or change the PDB"
    return (
        f"add a replica, change the PDB, or annotate it with {UNBLOCK_ANNOTATION}=true if the "
        "pod's responders can unblock it"
    )


def _surge_can_unblock_pdb(pod: DrainedPod, budget: DisruptionBudget) -> bool:
    """Whether the surge responder can unblock the PDB by adding a replica to a healthy workload."""
    owner, status = pod.controller, budget.status
    return (
        SURGE_RESPONDER in pod.responders
        and owner is not None
        and owner.kind == "ReplicaSet"
        and status.current_healthy >= max(status.desired_healthy, status.expected_pods)
    )


REASON = PreflightCheck("spent-budget", __doc__, (DrainEffect.WARN, DrainEffect.BLOCK), _check)
