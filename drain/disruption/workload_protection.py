"""How ``wait.keepAvailable`` keeps a workload up. The controller and ``usher check`` share this."""

from collections.abc import Collection, Hashable, Mapping
from datetime import timedelta
from math import ceil
from typing import Final

from drain.objects.owners import WORKERS_KIND
from drain.objects.pdb import Pdb
from drain.objects.virtual_clusters import parse_virtual_workload
from rules.model.api import EvictionResponder
from rules.model.hold_record import Protection
from rules.model.policies import SURGE_LABEL, SURGE_RESPONDER

SURGE: Final = EvictionResponder(SURGE_RESPONDER, 1000)
"""It has the lowest allowed priority. Surge removes the pod, so it must be the last responder."""

EVICTION_TIME: Final = timedelta(seconds=15)
"""How long the API server may take to delete a pod that the gate has admitted. It also waits for
other webhooks, whose default timeout is 10 seconds."""

_COMPLETING_RESTART_POLICIES: Final = frozenset({"Never", "OnFailure"})
_UNPROTECTED_KINDS: Final = frozenset({"", "Job", "DaemonSet"})
"""Of any API group: no pod on another node replaces one of a custom DaemonSet either."""
_REPLICA_SET_KINDS: Final = frozenset(
    {"Deployment", "Rollout", "workload", "ReplicaSet", "DeploymentConfig", "ReplicationController"}
)
_MAX_UNAVAILABLE: Final = 0.25


def is_service(workload: str, restart_policy: str = "") -> bool:
    """Whether a pod is a replica of its workload, which is meant to have a ready pod at all times.

    The workload is given as ``Kind/name``. A pod that the kubelet does not always restart runs to
    completion, unless it is a worker that its manager replaces.
    """
    if _kind(workload) in _UNPROTECTED_KINDS:
        return False
    return restart_policy not in _COMPLETING_RESTART_POLICIES or _kind(workload) == WORKERS_KIND


def replaces_early(workload: str) -> bool:
    """Whether a pod's replacement may exist before the pod is gone. In a StatefulSet, it cannot."""
    return _kind(workload) in _REPLICA_SET_KINDS


def counts_as_replica(workload: str, *, is_terminating: bool, has_ended: bool) -> bool:
    """Whether a pod counts toward the size of its workload, ready or not."""
    return not replaces_early(workload) if is_terminating else not has_ended


def has_pod_template(workload: str) -> bool:
    """Whether its pods are known to be replicas. Other controllers can run several components."""
    return replaces_early(workload) or _kind(workload) == "StatefulSet"


def is_deployment(workload: str) -> bool:
    """A virtual cluster's Deployment is none, because Usher can neither read nor scale it."""
    return workload.startswith("Deployment/")


def can_surge(workload: str) -> bool:
    return is_deployment(workload)


def opts_out_of_surge(labels: Mapping[str, str]) -> bool:
    """Whether these labels or annotations forbid starting a pod's replacement beside it."""
    return labels.get(SURGE_LABEL) == "false"


def opts_in_to_surge(labels: Mapping[str, str]) -> bool:
    """Whether a pod's labels allow a second pod on its volumes without a claim."""
    return labels.get(SURGE_LABEL) == "true"


def has_one_pod_per_template(workload: str, templates: Collection[Hashable]) -> bool:
    """Whether pods with these templates may be a single replica and its rollout's extra pods."""
    return replaces_early(workload) and 1 < len(templates) == len(set(templates))


def may_leave_to_pdb(pdb: Pdb, *, may_be_single: bool = False) -> bool:
    """Whether the PDB may decide. One for a single replica must not let that pod go.

    The PDB's ``expectedPods`` is what the owner wanted when Kubernetes computed the allowed
    disruptions. Only with a number as ``minAvailable`` does it count pods, which may be extra.
    A PDB that keeps its only pod, as for a database's primary, decides: a turn would go unused.
    """
    counts_pods = isinstance(pdb.spec.min_available, int)
    may_lose_only_pod = pdb.status.expected_pods == 1 and pdb.status.desired_healthy == 0
    return not may_lose_only_pod and not (counts_pods and may_be_single)


def choose_protection(workload: str, size: int, *, has_pdb: bool, has_surge: bool) -> Protection:
    """A PDB that also selects other workloads does not count: it can let all of this one go."""
    if size > 1:
        return Protection.PDB if has_pdb else Protection.TURNS
    return Protection.SURGE if has_surge and can_surge(workload) else Protection.NONE


def max_unavailable(size: int) -> int:
    return ceil(size * _MAX_UNAVAILABLE)


def free_places(size: int, ready: int) -> int:
    """Count the pods that a workload of ``size`` can spare. It keeps its last ready pod."""
    return min(max_unavailable(size) - max(size - ready, 0), ready - 1)


def _kind(workload: str) -> str:
    virtual = parse_virtual_workload(workload)
    return virtual.kind if virtual else workload.partition("/")[0]
