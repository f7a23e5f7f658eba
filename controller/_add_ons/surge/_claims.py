"""Finds the volume claims on which a replacement would be the second pod. Pure."""

from collections import Counter
from collections.abc import Sequence

from controller._add_ons.surge.deployments import ReplicaPod


def doubtful_claims(pods: Sequence[ReplicaPod], replicas: int) -> list[str]:
    """Name the claims of a Deployment's pods, except those that its ready pods already share.

    ``replicas`` is the count without a surge. If that is 1, a second pod comes from a surge or a
    rollout, and does not show that the application can share its files.
    """
    names = sorted({name for pod in pods for name in pod.spec.claim_names})
    if replicas <= 1:
        return names
    ready_pods = Counter(name for pod in pods if pod.is_ready for name in pod.spec.claim_names)
    return [name for name in names if ready_pods[name] <= 1]
