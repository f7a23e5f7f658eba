"""Find the pods that keep each workload up, and the workloads that depend on one node. No I/O.

The previews of a blue-green release are no replicas. Argo Rollouts points the active Service at
one revision. The pods of a canary release carry the same label, so only the Rollout says whether
its revisions stand in for each other. Source: rollout/service.go of Argo Rollouts.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import Final

from cli.forecast.prediction.strandings import Stranding
from cli.forecast.state import ClusterState
from cluster.resources import Resource
from drain.disruption.workload_protection import is_service
from drain.objects.key import Key
from drain.objects.pod import Pod
from rules.model.api import ApiType, ObjectMeta

ROLLOUTS: Final = Resource("argoproj.io", "v1alpha1", "rollouts")
_REVISION: Final = "rollouts-pod-template-hash"


class _BlueGreenStatus(ApiType):
    active_selector: str = ""


class _RolloutStatus(ApiType):
    blue_green: _BlueGreenStatus = _BlueGreenStatus()


class Rollout(ApiType):
    metadata: ObjectMeta = ObjectMeta()
    status: _RolloutStatus = _RolloutStatus()


def has_release_in_progress(pods: Iterable[Pod]) -> bool:
    """Whether a Rollout has pods of several revisions."""
    labeled = (pod for pod in pods if _REVISION in pod.metadata.labels and pod.is_active)
    revisions = {(pod.workload_key, pod.metadata.labels[_REVISION]) for pod in labeled}
    return len(revisions) > len({workload for workload, _ in revisions})


def active_revisions(rollouts: Iterable[Rollout]) -> dict[Key, str]:
    return {
        Key(each.metadata.namespace, f"Rollout/{each.metadata.name}"): revision
        for each in rollouts
        if (revision := each.status.blue_green.active_selector)
    }


def is_preview(pod: Pod, active: Mapping[Key, str]) -> bool:
    revision = pod.metadata.labels.get(_REVISION)
    return revision is not None and active.get(pod.workload_key, revision) != revision


def replicas_by_workload(state: ClusterState) -> dict[Key, list[Pod]]:
    """Return the ready pods that can stand in for each other, or the unready ones if none is."""
    found: defaultdict[Key, list[Pod]] = defaultdict(list)
    for pod in (each for each in state.pods if each.is_active and each.has_started):
        is_replica = is_service(pod.workload, pod.spec.restart_policy)
        if is_replica and not is_preview(pod, state.active_revisions):
            found[pod.workload_key].append(pod)
    return {key: [p for p in pods if not p.is_unready] or pods for key, pods in found.items()}


def node_bound_workloads(
    replicas: Mapping[Key, list[Pod]], strandings: Mapping[Key, Stranding]
) -> set[Key]:
    """Return the workloads whose ``replicas`` share one node, and fit no other."""
    return {
        workload
        for workload, pods in replicas.items()
        if len({pod.spec.node_name for pod in pods}) == 1
        if all(pod.key in strandings and strandings[pod.key].fits_no_node for pod in pods)
    }
