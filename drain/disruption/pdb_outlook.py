"""Predict what a PodDisruptionBudget does once a responder has made its pod unready.

Source: pkg/registry/core/pod/storage/eviction.go and pkg/controller/disruption of Kubernetes.
"""

from collections.abc import Iterable
from typing import Final

from msgspec.structs import replace

from drain.disruption.pdbs import pdb_selects_pod
from drain.objects.pdb import Pdb
from drain.objects.pod import PodForPdbCheck
from rules.model.api import TERMINAL_PHASES

UNBLOCK_ANNOTATION: Final = "usher.dev/responders-unblock"
"""On a PDB, "true" lets one pod's responders start although the PDB allows no disruption."""


def is_healthy(pod: PodForPdbCheck) -> bool:
    return pod.is_ready and not pod.is_deleted


def recount(budget: Pdb, pods: Iterable[PodForPdbCheck]) -> Pdb:
    """Correct a PDB's status with its namespace's ``pods``. It never allows more disruptions.

    The status lags, and with an integer ``minAvailable`` it expects finished pods too.
    """
    status = budget.status
    selected = [pod for pod in pods if pdb_selects_pod(budget, pod)]
    healthy = min(status.current_healthy, sum(map(is_healthy, selected)))
    expected = status.expected_pods
    if isinstance(budget.spec.min_available, int):
        expected = sum(pod.phase not in TERMINAL_PHASES for pod in selected)
    allowed = min(status.disruptions_allowed, healthy - status.desired_healthy)
    status = replace(
        status, current_healthy=healthy, disruptions_allowed=allowed, expected_pods=expected
    )
    return replace(budget, status=status)


def is_primary(budget: Pdb, workload: str, pods: Iterable[tuple[str, PodForPdbCheck]]) -> bool:
    """Whether the PDB selects a single pod, and ``workload`` has another one to switch over to.

    ``pods`` are those of the namespace, each with its workload.
    """
    selected, has_standby = 0, False
    for owner, pod in pods:
        if pdb_selects_pod(budget, pod):
            selected += pod.phase not in TERMINAL_PHASES
        elif owner == workload and is_healthy(pod):
            has_standby = True
    return bool(workload) and selected == 1 and has_standby


def evictable_when_unready(budget: Pdb) -> int:
    """Return how many healthy pods can turn unready and still be evicted.

    Without ``AlwaysAllow``, the API server evicts an unready pod only while at least one pod is
    healthy, even if the PDB requires none.
    """
    status = budget.status
    if budget.always_evicts_unready_pods:
        return status.disruptions_allowed
    return min(status.disruptions_allowed, status.current_healthy - 1)


def needs_always_allow(budget: Pdb, pod: PodForPdbCheck) -> bool:
    """Whether the PDB requires no healthy pod, and yet refuses to evict ``pod`` once it is unready.

    The usual case is one replica under ``maxUnavailable: 1``.
    """
    status = budget.status
    return (
        not budget.always_evicts_unready_pods
        and status.desired_healthy == 0 < status.expected_pods
        and status.current_healthy <= is_healthy(pod)
    )
