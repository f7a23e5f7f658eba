"""Limit how many pods of one PDB or workload may run their responders at once.

A responder may take its pod out of service, so a started pod counts as disrupted until it is gone
or its eviction is withdrawn. It holds a *slot* for that time.

=================================  ===============================================================
pod                                slots
=================================  ===============================================================
under a PDB that allows N > 0      N
under a PDB that allows 0          one if a responder can unblock the PDB, otherwise none
unready, and the PDB would let go  needs none
no PDB, node being drained         unlimited
no PDB, any other node             one per workload
no responders, or only those that  waits while pods with other responders use up its PDB
leave it serving
=================================  ===============================================================
"""

from collections.abc import Iterable, Sequence
from datetime import timedelta
from typing import Final, NamedTuple

from drain.disruption.pdb_counts import ALWAYS_ALLOW_REMEDY
from drain.disruption.pdb_outlook import (
    UNBLOCK_ANNOTATION,
    evictable_when_unready,
    is_healthy,
    needs_always_allow,
)
from drain.disruption.pdbs import (
    UNGUARDED_PHASES,
    allows_unhealthy_eviction,
    pdb_selects_pod,
    pdbs_for_pod,
)
from drain.objects.pdb import Pdb
from drain.objects.pod import PodForPdbCheck
from rules.model.policies import SURGE_RESPONDER, WAIT_RESPONDER
from rules.text.hazards import IF_IT_MAY_LOSE_A_POD

NON_DISRUPTIVE_RESPONDERS: Final = frozenset({SURGE_RESPONDER, WAIT_RESPONDER})
"""Responders that leave the pod serving."""
STUCK_TIME: Final = timedelta(seconds=30)
"""A pod that is still terminating this long after its grace period gives up its slot."""
_USED_UP: Final = "allows no further disruption"


class EvictionCandidate(NamedTuple):
    name: str
    pod: PodForPdbCheck
    responders: tuple[str, ...]
    """The names of its responders, without the default evictor."""
    workload: str = ""
    """See :func:`drain.objects.owners.workload_of`."""
    is_node_draining: bool = False
    is_primary: bool = False
    """Whether its PDB selects it alone, and its workload has a pod to switch over to."""
    has_all_replicas: bool = False
    """Whether it belongs to a Deployment whose replicas are all ready."""
    was_refused: bool = False
    """Whether an earlier attempt was withdrawn, because its PDB refused the unready pod."""

    @property
    def needs_slot(self) -> bool:
        """Whether starting the pod's responders counts as a disruption."""
        is_disruptive = not NON_DISRUPTIVE_RESPONDERS.issuperset(self.responders)
        return is_disruptive and self.pod.phase not in UNGUARDED_PHASES


class EvictionBlocker(NamedTuple):
    message: str
    """Names the PDB or the pod ahead."""
    holders: tuple[str, ...] = ()
    """The names of the started pods that it competes with."""


def find_blocker(
    candidate: EvictionCandidate,
    started: Iterable[EvictionCandidate],
    budgets: Iterable[Pdb],
    *,
    surge_obstacle: str = "",
) -> EvictionBlocker | None:
    """Return why the responders of ``candidate`` must wait, or None if they may start.

    ``started`` are the other pods that still exist and have an active EvictionRequest.
    ``surge_obstacle`` says why surge cannot replace the candidate, if that is known.
    """
    if pdbs := pdbs_for_pod(candidate.pod, budgets):
        others = tuple(started)
        blocker = _pdb_blocker(candidate, others, pdbs, surge_obstacle)
        # A primary needs its standby in service, and its own PDB does not select the standby.
        return blocker or (_workload_blocker(candidate, others) if candidate.is_primary else None)
    if candidate.is_node_draining or candidate.pod.is_deleted:
        return None
    return _workload_blocker(candidate, started)


def _workload_blocker(
    candidate: EvictionCandidate, started: Iterable[EvictionCandidate]
) -> EvictionBlocker | None:
    if not (candidate.needs_slot and candidate.workload):
        return None
    namespace = candidate.pod.namespace
    holders = (each for each in started if each.pod.namespace == namespace and each.needs_slot)
    ahead = tuple(sorted(each.name for each in holders if each.workload == candidate.workload))
    if not ahead:
        return None
    return EvictionBlocker(f"pod {ahead[0]} of {candidate.workload} is being evicted first", ahead)


def _pdb_blocker(
    candidate: EvictionCandidate,
    started: Iterable[EvictionCandidate],
    pdbs: Sequence[Pdb],
    surge_obstacle: str,
) -> EvictionBlocker | None:
    names = ", ".join(each.metadata.name for each in pdbs)
    if len(pdbs) > 1:
        message = f"the API server evicts no pod with several PodDisruptionBudgets: {names}"
        return EvictionBlocker(message) if candidate.needs_slot else None
    (budget,) = pdbs
    if not candidate.pod.is_ready and allows_unhealthy_eviction(budget):
        return None
    holders = [
        each
        for each in started
        if (each.needs_slot or is_healthy(each.pod)) and pdb_selects_pod(budget, each.pod)
    ]
    reason = _pdb_objection(candidate, holders, budget, surge_obstacle)
    if not reason:
        return None
    # No counts in the message: it is stored, and each change would cost a write per queued pod.
    ahead = tuple(each.name for each in holders)
    return EvictionBlocker(f"PodDisruptionBudget {names} {reason}", ahead)


def _pdb_objection(
    candidate: EvictionCandidate,
    holders: Sequence[EvictionCandidate],
    budget: Pdb,
    surge_obstacle: str,
) -> str:
    """Return why ``budget`` has no slot for ``candidate``, or "" if it has one."""
    status = budget.status
    is_first = not any(each.needs_slot for each in holders)
    if is_first and not candidate.needs_slot:
        # The API server decides, but it learns of a surge's scale-down only afterwards.
        surges = [SURGE_RESPONDER in each.responders for each in (candidate, *holders)]
        is_beside_surge = any(surges) and not surges[0]
        return _USED_UP if is_beside_surge and len(holders) >= status.disruptions_allowed else ""
    if status.observed_generation < budget.metadata.generation:
        return _USED_UP
    # The status already accounts for the holders that are unready.
    taken = sum(each.pod.is_ready or each.pod.is_deleted for each in holders)
    if taken < evictable_when_unready(budget):
        return ""
    if candidate.was_refused and not budget.always_evicts_unready_pods:
        return _describe_refusal(budget, candidate.pod)
    if not is_first or status.disrupted_pods or taken >= status.disruptions_allowed > 0:
        return _USED_UP
    # The last healthy pod gets one attempt, because its responders may leave it ready.
    is_open = status.disruptions_allowed > 0
    return "" if is_open else _closed_pdb_objection(candidate, budget, surge_obstacle)


def _describe_refusal(budget: Pdb, pod: PodForPdbCheck) -> str:
    if needs_always_allow(budget, pod):
        return f"refuses to evict the pod once it is unready; {ALWAYS_ALLOW_REMEDY}"
    return "refused to evict the pod once it was unready, and needs more healthy pods"


def _closed_pdb_objection(candidate: EvictionCandidate, budget: Pdb, surge_obstacle: str) -> str:
    """Return "" if the pod's responders can unblock a PDB that allows 0, or else why not."""
    status = budget.status
    if candidate.is_primary:
        return ""
    if status.current_healthy < max(status.expected_pods, 1):
        return _USED_UP
    if budget.metadata.annotations.responders_unblock == "true":
        return ""
    relies_on_surge = SURGE_RESPONDER in candidate.responders and candidate.has_all_replicas
    if relies_on_surge and surge_obstacle:
        return f"allows no disruption, and surge cannot help: {surge_obstacle}"
    if relies_on_surge and status.current_healthy >= status.desired_healthy:
        return ""
    return (
        f"allows no disruption; change it {IF_IT_MAY_LOSE_A_POD}, add a replica if the pod can run "
        f"twice, or annotate the PDB with {UNBLOCK_ANNOTATION}=true if the pod's responders can "
        "unblock it"
    )
