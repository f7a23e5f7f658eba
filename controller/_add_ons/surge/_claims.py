"""Finds the volume claims on which a replacement would be the second pod. Pure."""

from collections import Counter
from collections.abc import Sequence

from controller._add_ons.surge.deployments import ReplicaPod
from rules._lifecycle.states import condition_of


def doubtful_claims(pods: Sequence[ReplicaPod], replicas: int) -> list[str]:
    """Name the claims of a Deployment's pods, except those that its ready pods already share.

    ``replicas`` is the count without a surge. If that is 1, a second pod comes from a surge or a
    rollout, and does not show that the application can share its files.
    """
    names = sorted({name for pod in pods for name in pod.spec.claim_names})
    if replicas <= 1:
        return names
    users = Counter(name for pod in filter(_works, pods) for name in pod.spec.claim_names)
    return [name for name in names if users[name] <= 1]


def _works(pod: ReplicaPod) -> bool:
    """Whether the pod is ready, or may be unready only because of an earlier responder."""
    if not pod.is_out_of_service:
        return pod.is_ready
    status = pod.status
    if any(each.state.waiting for each in status.container_statuses):
        return False  # it may crash because another pod has locked its files
    # A kubelet sets a pod's first Ready condition no later than its start time.
    ready = condition_of(status.conditions, "Ready")
    unready_since = ready.last_transition_time if ready else None
    return bool(unready_since and status.start_time and unready_since > status.start_time)
