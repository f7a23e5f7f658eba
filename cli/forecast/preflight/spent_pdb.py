"""Find the PDB that denies a pod's eviction now, and what could get the pod past it."""

from typing import Final, NamedTuple

from cli.forecast.preflight.check import PreflightContext
from cli.forecast.preflight.operators import (
    UNKNOWN_OPERATOR,
    UNKNOWN_PRIMARY,
    Operator,
    find_operator,
)
from cli.forecast.preflight.waits import gets_surge
from drain.disruption.pdb_counts import NO_HEALTHY_POD, describe_counts
from drain.disruption.pdbs import find_pdb_denial
from drain.disruption.slots import EvictionCandidate, find_blocker
from drain.disruption.workload_protection import can_surge
from drain.objects.pdb import Pdb
from drain.objects.pod import Pod
from rules.model.policies import SURGE_RESPONDER

NEW_NODE_REMEDY: Final = "add a node that fits that pod, or uncordon one"
UNREADY_REMEDY: Final = "fix its unready pods, or wait for them"


class SpentPdb(NamedTuple):
    budget: Pdb
    reason: str
    """Without a remedy, because the right one depends on the PDB's owner."""
    candidate: EvictionCandidate
    would_surge: bool
    """Whether surge would unblock the PDB, if the pod had that responder."""
    has_surge: bool
    operator: Operator | None
    lacks_standby: bool
    """Whether its operator needs a ready standby to release it, and there is none."""
    unready_member: Pod | None
    """A pod that must be ready before its operator switches over."""

    @property
    def will_surge(self) -> bool:
        return self.has_surge and self.would_surge

    @property
    def may_responders_unblock(self) -> bool:
        """A known operator switches over by itself, so the pod's responders have other work."""
        if self.operator not in (None, UNKNOWN_PRIMARY, UNKNOWN_OPERATOR):
            return False
        candidate = self.candidate
        return candidate.needs_slot and find_blocker(candidate, (), (self.budget,)) is None

    @property
    def waits_for_operator(self) -> bool:
        if self.will_surge or self.may_responders_unblock:
            return False
        return self.operator is not None and not (self.lacks_standby or self.unready_member)


def find_spent_pdb(pod: Pod, context: PreflightContext) -> SpentPdb | None:
    """Return None if the eviction is allowed, or if the pod has several PDBs."""
    pdb_input = pod.pdb_check_input
    budgets = context.pdbs_of(pod)
    if len(budgets) != 1 or (refusal := find_pdb_denial(pdb_input, budgets)) is None:
        return None
    (budget,) = budgets
    operator = find_operator(pod, budget, context)
    return SpentPdb(
        budget,
        NO_HEALTHY_POD if refusal.reason == describe_counts(0, 0) else refusal.reason,
        EvictionCandidate(
            pod.metadata.name, pdb_input, pod.responders, is_primary=pod.key in context.primaries
        ),
        would_surge=_surge_can_unblock_pdb(pod, budget, context),
        has_surge=context.settings.has_surge and gets_surge(pod, context),
        operator=operator,
        lacks_standby=bool(operator and operator.without_standby) and pod.key in context.lone_pods,
        unready_member=_awaited_member(pod, operator, context),
    )


def _awaited_member(pod: Pod, operator: Operator | None, context: PreflightContext) -> Pod | None:
    """CloudNativePG counts a Pending instance as failed, and then promotes any ready standby."""
    member = context.unready_members.get(pod.workload_key)
    if member is None or operator is None or not operator.needs_all_ready:
        return None
    has_ready_standby = pod.key in context.primaries
    return None if has_ready_standby and member.status.phase == "Pending" else member


def is_always_closed(pod: Pod, budget: Pdb) -> bool:
    """Whether the PDB is known to allow no disruption even when its workload is whole.

    An integer ``minAvailable`` expects only the pods that exist, and a StatefulSet creates no
    further pod while one is unready.
    """
    status = budget.status
    may_lack_pods = (
        isinstance(budget.spec.min_available, int)
        and pod.workload.startswith("StatefulSet/")
        and status.current_healthy < status.expected_pods
    )
    return budget.never_allows_disruption and not may_lack_pods


def _surge_can_unblock_pdb(pod: Pod, budget: Pdb, context: PreflightContext) -> bool:
    """Whether surge would start a replacement, and the PDB would then let the pod go."""
    status, obstacle = budget.status, context.surge_obstacles.get(pod.workload_key)
    if obstacle or not can_surge(pod.workload):
        return False
    if pod.workload_key not in context.scalable and status.current_healthy < status.expected_pods:
        return False  # the planner was not asked, and an unready pod may be in its way
    if status.current_healthy < max(status.desired_healthy, 1):
        return False
    responders = (*pod.responders, SURGE_RESPONDER)
    surged = EvictionCandidate(
        pod.metadata.name, pod.pdb_check_input, responders, has_all_replicas=True
    )
    return find_blocker(surged, (), (budget,)) is None
