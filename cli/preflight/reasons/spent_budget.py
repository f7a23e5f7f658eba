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

import math
from collections.abc import Iterator

from cli.preflight.check import CheckFinding, DrainEffect, PreflightCheck, PreflightContext
from cli.preflight.pods import DrainedPod
from cluster.key import Key
from rules._pdb_counts import ALWAYS_ALLOW_REMEDY
from rules._pdb_outlook import UNBLOCK_ANNOTATION, needs_always_allow
from rules.disruption_slots import EvictionCandidate, find_blocker
from rules.pdbs import DisruptionBudget, find_pdb_denial, pdbs_for_pod
from rules.policies import SURGE_RESPONDER


def _check(pod: DrainedPod, context: PreflightContext) -> CheckFinding | None:
    pdb_input, namespace = pod.pdb_check_input, pod.metadata.namespace
    budgets = pdbs_for_pod(pdb_input, context.budgets)
    if len(budgets) != 1 or (refusal := find_pdb_denial(pdb_input, budgets)) is None:
        return None
    (budget,) = budgets
    reason = refusal.reason.removesuffix(f"; {ALWAYS_ALLOW_REMEDY}")
    problem = f"is held by the PodDisruptionBudget {budget.name_and_setting}: {reason}"
    obstacle = context.surge_obstacles.get(Key(namespace, pod.workload))
    would_surge = not obstacle and _surge_can_unblock_pdb(pod, budget)
    has_surge = context.settings.has_surge and SURGE_RESPONDER in pod.responders
    if has_surge and would_surge:
        return CheckFinding(
            DrainEffect.WARN, f"{problem}; surge will try to start a replacement first"
        )
    is_primary = pod.key in context.primaries
    candidate = EvictionCandidate(
        pod.metadata.name, pdb_input, pod.responders, is_primary=is_primary
    )
    if candidate.needs_slot and find_blocker(candidate, (), budgets) is None:
        return CheckFinding(DrainEffect.WARN, f"{problem}; its responders may unblock it")
    if has_surge and obstacle:
        problem += f"; surge cannot help, because {obstacle}"
    unschedulable = context.unschedulable.get(Key(namespace, budget.metadata.name))
    if unschedulable and not budget.never_allows_disruption:
        remedy = "add a node that fits that pod, or uncordon one"
        return CheckFinding(DrainEffect.BLOCK, f"{problem}; {unschedulable}", remedy)
    remedies = list(_pdb_remedies(candidate, budget))
    if would_surge and not pod.claims:  # a second node can mount few volumes
        remedies.append("use surge (chart value surge.enabled, pod label usher.dev/surge=true)")
    if pod.workload.startswith("Job/"):
        remedies.append("replace the PDB with a policy that sets wait.atMost")
    return CheckFinding(DrainEffect.BLOCK, problem, ", or ".join(remedies))


def _pdb_remedies(candidate: EvictionCandidate, budget: DisruptionBudget) -> Iterator[str]:
    status, minimum = budget.status, budget.spec.min_available
    if budget.sync_error or status.expected_pods == 0 < status.current_healthy:
        yield "change the PDB to an integer minAvailable below the number of its pods"
    elif needs_always_allow(budget, candidate.pod):
        yield ALWAYS_ALLOW_REMEDY
    elif not budget.never_allows_disruption:
        yield "fix its unready pods, or wait for them"
    else:
        if isinstance(minimum, int):
            yield f"lower minAvailable to {status.expected_pods - 1}"
            yield f"run {minimum + 1} replicas"
        else:
            yield "change the PDB to maxUnavailable: 1"
            if minimum and (spare := 100 - int(minimum.removesuffix("%"))) > 0:
                yield f"run {math.ceil(100 / spare)} replicas"
        if candidate.needs_slot:
            yield f"annotate the PDB with {UNBLOCK_ANNOTATION}=true if responders can unblock it"


def _surge_can_unblock_pdb(pod: DrainedPod, budget: DisruptionBudget) -> bool:
    """Whether the surge responder can unblock the PDB by adding a replica to a healthy workload."""
    status = budget.status
    is_healthy = status.current_healthy >= max(status.desired_healthy, status.expected_pods, 1)
    return is_healthy and pod.workload.startswith("Deployment/")


REASON = PreflightCheck("spent-budget", __doc__, (DrainEffect.WARN, DrainEffect.BLOCK), _check)
