"""A pod cannot be evicted while its PodDisruptionBudget allows no disruption.

An unready pod may be exempt, depending on ``unhealthyPodEvictionPolicy``. A Deployment's pod with
the surge responder gets only a warning, because surge starts a replacement first.

Why: the API server rejects the eviction. A PDB that requires all of its pods blocks it
indefinitely.
Source: pkg/registry/core/pod/storage/eviction.go of Kubernetes 1.37.2.
Admitted: {disruptionsAllowed: 1}
Refused: {disruptionsAllowed: 0, currentHealthy: 1, desiredHealthy: 1}
"""

from cli.preflight.check import CheckFinding, DrainEffect, PreflightCheck, PreflightContext
from cli.preflight.pods import DrainedPod
from rules.pdbs import DisruptionBudget, find_pdb_denial, pdbs_for_pod
from rules.policies import SURGE_RESPONDER


def _check(pod: DrainedPod, context: PreflightContext) -> CheckFinding | None:
    pdb_input = pod.pdb_check_input
    budgets = pdbs_for_pod(pdb_input, context.budgets)
    if len(budgets) != 1 or (refusal := find_pdb_denial(pdb_input, budgets)) is None:
        return None
    (budget,) = budgets
    problem = f"is held by the PodDisruptionBudget {budget.metadata.name}: {refusal.reason}"
    if _surge_can_unblock_pdb(pod, budget):
        return CheckFinding(
            DrainEffect.WARN, f"{problem}; surge will try to start a replacement first"
        )
    if budget.never_allows_disruption:
        return CheckFinding(DrainEffect.BLOCK, f"{problem}; add a replica or change the PDB")
    return CheckFinding(
        DrainEffect.BLOCK, f"{problem}; the drain waits until it allows a disruption"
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
