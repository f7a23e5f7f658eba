"""Find the pods that keep each workload up, and the workloads that depend on one node. No I/O."""

from collections import defaultdict
from collections.abc import Mapping

from cli._check.blue_green import is_preview
from cli._check.reading.state import ClusterState
from cli._check.strandings import Stranding
from cli.preflight.pods import DrainedPod
from cluster.key import Key
from rules._disruption.availability import is_service


def replicas_by_workload(state: ClusterState) -> dict[Key, list[DrainedPod]]:
    """Return the ready pods that can stand in for each other, or the unready ones if none is."""
    found: defaultdict[Key, list[DrainedPod]] = defaultdict(list)
    for pod in (each for each in state.pods if each.is_active and each.has_started):
        is_replica = is_service(pod.workload, pod.spec.restart_policy)
        if is_replica and not is_preview(pod, state.active_revisions):
            found[pod.workload_key].append(pod)
    return {key: [p for p in pods if not p.is_unready] or pods for key, pods in found.items()}


def node_bound_workloads(
    replicas: Mapping[Key, list[DrainedPod]], strandings: Mapping[Key, Stranding]
) -> set[Key]:
    """Return the workloads whose ``replicas`` share one node, and fit no other."""
    return {
        workload
        for workload, pods in replicas.items()
        if len({pod.spec.node_name for pod in pods}) == 1
        if all(pod.key in strandings and strandings[pod.key].fits_no_node for pod in pods)
    }
