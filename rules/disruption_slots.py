"""Limit how many pods of one PDB or workload may run their responders at once.

A responder may take its pod out of service, so a started pod counts as disrupted until it is gone
or its eviction is withdrawn. It holds a *slot* for that time.

============================================  ===================================================
pod                                           slots
============================================  ===================================================
under a PDB that allows N > 0                 N
under a PDB that allows 0, pods unhealthy     none, unless the API server would evict this pod
under a PDB that allows 0, all pods healthy   one: only a responder can unblock the PDB
no PDB, node being drained                    unlimited
no PDB, any other node                        one per workload
Pending, or responders that leave it serving  needs none
============================================  ===================================================
"""

from collections.abc import Iterable, Mapping, Sequence
from datetime import timedelta
from typing import Final, NamedTuple

from rules.api import OwnerReference
from rules.pdbs import (
    UNGUARDED_PHASES,
    DisruptionBudget,
    PodForPdbCheck,
    allows_unhealthy_eviction,
    pdb_selects_pod,
    pdbs_for_pod,
)
from rules.policies import SURGE_RESPONDER, WAIT_RESPONDER

NON_DISRUPTIVE_RESPONDERS: Final = frozenset({SURGE_RESPONDER, WAIT_RESPONDER})
"""Responders that leave the pod serving."""
STUCK_TIME: Final = timedelta(seconds=30)
"""A pod that is still terminating this long after its grace period gives up its slot."""
_TEMPLATE_HASH: Final = "pod-template-hash"


class EvictionCandidate(NamedTuple):
    name: str
    pod: PodForPdbCheck
    responders: tuple[str, ...]
    """The names of its responders, without the default evictor."""
    workload: str = ""
    """See :func:`workload_of`."""
    is_node_draining: bool = False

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


def workload_of(owners: Iterable[OwnerReference], labels: Mapping[str, str]) -> str:
    """Return a pod's workload as ``Kind/name``, or "" if it has no controller."""
    owner = next((each for each in owners if each.controller), None)
    if owner is None:
        return ""
    # During a rollout, one Deployment has pods in several ReplicaSets.
    suffix = f"-{labels.get(_TEMPLATE_HASH, '')}"
    if owner.kind == "ReplicaSet" and owner.name.endswith(suffix):
        return f"Deployment/{owner.name.removesuffix(suffix)}"
    return f"{owner.kind}/{owner.name}"


def find_blocker(
    candidate: EvictionCandidate,
    started: Iterable[EvictionCandidate],
    budgets: Iterable[DisruptionBudget],
) -> EvictionBlocker | None:
    """Return why the responders of ``candidate`` must wait, or None if they may start.

    ``started`` are the other pods that still exist and have an active EvictionRequest.
    """
    if not candidate.needs_slot or candidate.pod.is_deleted:
        return None
    namespace = candidate.pod.namespace
    holders = (each for each in started if each.pod.namespace == namespace and each.needs_slot)
    if pdbs := pdbs_for_pod(candidate.pod, budgets):
        return _pdb_blocker(candidate.pod, holders, pdbs)
    if candidate.is_node_draining or not candidate.workload:
        return None
    ahead = tuple(sorted(each.name for each in holders if each.workload == candidate.workload))
    if not ahead:
        return None
    return EvictionBlocker(f"pod {ahead[0]} of {candidate.workload} is being evicted first", ahead)


def _pdb_blocker(
    pod: PodForPdbCheck, holders: Iterable[EvictionCandidate], pdbs: Sequence[DisruptionBudget]
) -> EvictionBlocker | None:
    names = ", ".join(each.metadata.name for each in pdbs)
    if len(pdbs) > 1:
        return EvictionBlocker(
            f"the API server evicts no pod with several PodDisruptionBudgets: {names}"
        )
    (budget,) = pdbs
    if not pod.is_ready and allows_unhealthy_eviction(budget):
        return None
    ahead = tuple(each.name for each in holders if pdb_selects_pod(budget, each.pod))
    if len(ahead) < _pdb_slot_count(budget):
        return None
    # No counts in the message: it is stored, and each change would cost a write per queued pod.
    return EvictionBlocker(f"PodDisruptionBudget {names} allows no further disruption", ahead)


def _pdb_slot_count(budget: DisruptionBudget) -> int:
    status = budget.status
    if status.observed_generation < budget.metadata.generation:
        return 0
    if status.disruptions_allowed > 0:
        return status.disruptions_allowed
    are_all_healthy = status.current_healthy >= max(status.expected_pods, 1)
    return 1 if are_all_healthy and not status.disrupted_pods else 0
