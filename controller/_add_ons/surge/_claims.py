"""Finds the volume claims that may keep a replacement from starting on another node. Pure."""

from collections.abc import Sequence

from controller._add_ons.surge.deployments import ReplicaPod


def doubtful_claims(pods: Sequence[ReplicaPod]) -> list[str]:
    """Name the claims of a Deployment's pods that are not known to work on several nodes."""
    if len({pod.spec.node_name for pod in pods if pod.is_ready}) > 1:
        return []  # some storage, such as NFS, does not enforce access modes
    return sorted({name for pod in pods for name in pod.spec.claim_names})
