"""Who controls an object, and which workload a pod belongs to."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from drain.objects.virtual_clusters import (
    HOST_OWNER_KIND,
    NAMESPACE_LABEL,
    VirtualWorkload,
    virtual_controller,
    virtual_labels,
)
from rules.model.api import OwnerReference

WORKERS_KIND: Final = "DeploymentWorkers"
"""The pods that a Deployment controls without a ReplicaSet. Its own pods start and replace them."""

_HASH_LABELS: Final = {"pod-template-hash": "Deployment", "rollouts-pod-template-hash": "Rollout"}
"""The kinds that name their ReplicaSets after a pod label."""


def controller_of(owners: Iterable[OwnerReference]) -> OwnerReference | None:
    """Return the controlling owner. The API server allows at most one."""
    return next((owner for owner in owners if owner.controller), None)


def main_owner(owners: Sequence[OwnerReference]) -> OwnerReference | None:
    """Return the controller, or else the first owner."""
    return controller_of(owners) or next(iter(owners), None)


def workload_of(
    owners: Iterable[OwnerReference],
    labels: Mapping[str, str],
    annotations: Mapping[str, str] | None = None,
) -> str:
    """Return a pod's workload as ``Kind/name``, or "" if it has no controller.

    Only its ``annotations`` tell the workloads of a virtual cluster apart.
    """
    owner = controller_of(owners)
    if owner is None:
        return ""
    if owner.kind == HOST_OWNER_KIND and annotations and (real := virtual_controller(annotations)):
        kind, _, name = _name_workload(real, virtual_labels(labels, annotations)).partition("/")
        return str(VirtualWorkload(kind, owner.name, labels.get(NAMESPACE_LABEL, ""), name))
    return _name_workload(owner, labels)


def _name_workload(owner: OwnerReference, labels: Mapping[str, str]) -> str:
    # During a rollout, one workload has pods in several ReplicaSets or ReplicationControllers.
    if owner.kind == "ReplicaSet":
        name, _, suffix = owner.name.rpartition("-")
        for label, value in labels.items():
            if value == suffix and label.endswith("-hash"):
                return f"{_HASH_LABELS.get(label, 'workload')}/{name}"
    if owner.kind == "ReplicationController" and (name := labels.get("deploymentconfig", "")):
        return f"DeploymentConfig/{name}"
    if owner.kind == "Deployment":
        return f"{WORKERS_KIND}/{owner.name}"
    return f"{owner.kind}/{owner.name}"
