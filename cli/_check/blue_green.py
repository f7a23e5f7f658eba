"""Tell the active pods of a blue-green release from its previews. No I/O.

Argo Rollouts points the active Service at one revision. The pods of a canary release carry the
same label, so only the Rollout says whether its revisions stand in for each other.

Source: rollout/service.go of Argo Rollouts.
"""

from collections.abc import Iterable, Mapping
from typing import Final

from cli.preflight.pods import DrainedPod
from cluster.key import Key
from cluster.resources import Resource
from rules.api import ApiType, ObjectMeta

ROLLOUTS: Final = Resource("argoproj.io", "v1alpha1", "rollouts")
_REVISION: Final = "rollouts-pod-template-hash"


class _BlueGreenStatus(ApiType):
    active_selector: str = ""


class _RolloutStatus(ApiType):
    blue_green: _BlueGreenStatus = _BlueGreenStatus()


class Rollout(ApiType):
    metadata: ObjectMeta = ObjectMeta()
    status: _RolloutStatus = _RolloutStatus()


def has_release_in_progress(pods: Iterable[DrainedPod]) -> bool:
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


def is_preview(pod: DrainedPod, active: Mapping[Key, str]) -> bool:
    revision = pod.metadata.labels.get(_REVISION)
    return revision is not None and active.get(pod.workload_key, revision) != revision
