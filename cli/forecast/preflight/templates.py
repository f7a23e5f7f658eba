"""Find the pod that a controller would create in place of an evicted one."""

from collections import Counter
from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple

from cli.forecast.objects.fields import find_gaps
from cli.forecast.objects.pod_fields import POD_SPEC
from cluster.resources import REPLICA_SETS, Resource
from drain.objects.gap import Gap
from drain.objects.pod import Pod
from drain.objects.pod_spec import PodSpec
from drain.objects.workload import Workload
from rules.admission.prediction import without_policy_responders
from rules.model import api
from rules.model.api import ObjectMeta

_RESOURCES: Final = {
    ("apps/v1", "ReplicaSet"): REPLICA_SETS,
    ("apps/v1", "StatefulSet"): Resource("apps", "v1", "statefulsets"),
    ("batch/v1", "Job"): Resource("batch", "v1", "jobs"),
    ("v1", "ReplicationController"): Resource("", "v1", "replicationcontrollers"),
}
_REVISION_LABEL: Final = "controller-revision-hash"
_CONTROLLER_LABELS: Final = (
    "apps.kubernetes.io/pod-index",
    "batch.kubernetes.io/job-completion-index",
    _REVISION_LABEL,
    "statefulset.kubernetes.io/pod-name",
)
"""The labels that these controllers add to their templates' own."""


class Replacement(NamedTuple):
    pod: api.Pod
    doubt: str = ""
    """Why the workload may get a different pod."""


class PodTemplate(NamedTuple):
    """What a controller asks for, before admission."""

    labels: Mapping[str, str]
    spec: PodSpec
    gaps: tuple[Gap, ...]
    may_have_changed: bool = False
    """Whether the running pod may come from an earlier template."""


def owner_resource(pod: Pod) -> Resource | None:
    """Return the resource of the pod's controller, if that has a known kind of template."""
    owner = pod.controller
    return _RESOURCES.get((owner.api_version, owner.kind)) if owner else None


class Templates:
    def __init__(self, owners: Iterable[Workload] = ()) -> None:
        self._owners = {each.metadata.uid: each for each in owners}
        running = (each for each in self._owners.values() if each.spec.declared_replicas)
        self._revisions = Counter(
            (each.metadata.namespace, _deployment_uid(each)) for each in running
        )
        self._pods = {uid: each.spec.template.as_pod() for uid, each in self._owners.items()}
        self._gaps = {
            uid: find_gaps(POD_SPEC, each.spec.template.spec) for uid, each in self._owners.items()
        }

    def template_of(self, pod: Pod) -> PodTemplate | None:
        """Return None if nothing but the pod itself says what its replacement looks like."""
        owner = self._owner_of(pod)
        if owner is None or _keeps_old_revision(owner, pod):
            return None
        template, gaps = self._pods[owner.metadata.uid], self._gaps[owner.metadata.uid]
        may_have_changed = _may_have_changed(owner, pod)
        return PodTemplate(template.metadata.labels, template.spec, gaps, may_have_changed)

    def replacement_of(self, pod: Pod) -> Replacement:
        """Use the controller's current template. If that is unknown, use the pod itself."""
        owner = self._owner_of(pod)
        if owner is None:
            return Replacement(_copy_of(pod), "if its controller creates the same pod again")
        if _keeps_old_revision(owner, pod):
            return Replacement(_copy_of(pod), "until its StatefulSet's update reaches it")
        template, labels = self._pods[owner.metadata.uid], pod.metadata.labels
        added = {key: labels[key] for key in _CONTROLLER_LABELS if key in labels}
        metadata = ObjectMeta(
            namespace=pod.metadata.namespace,
            labels=template.metadata.labels | added,
            annotations=template.metadata.annotations,
            owner_references=pod.metadata.owner_references,
        )
        deployment = _deployment_uid(owner)
        is_rolling_out = deployment and self._revisions[owner.metadata.namespace, deployment] > 1
        doubt = "until its rollout has finished" if is_rolling_out else ""
        return Replacement(api.Pod(metadata, _copy_of(template).spec), doubt)

    def _owner_of(self, pod: Pod) -> Workload | None:
        owner = self._owners.get(pod.controller.uid) if pod.controller else None
        return owner if owner and owner.metadata.namespace == pod.metadata.namespace else None


def _copy_of(pod: Pod) -> api.Pod:
    spec = api.PodSpec(pod.spec.eviction_responders, pod.spec.scheduling_group)
    return without_policy_responders(api.Pod(pod.metadata, spec))


def _deployment_uid(owner: Workload) -> str:
    references = owner.metadata.owner_references
    return next((each.uid for each in references if each.kind in ("Deployment", "Rollout")), "")


def _may_have_changed(owner: Workload, pod: Pod) -> bool:
    """A Deployment creates a ReplicaSet for each template. Other owners change theirs."""
    if revision := owner.status.update_revision:
        return pod.metadata.labels.get(_REVISION_LABEL) != revision
    return owner.metadata.generation > 1 and not _deployment_uid(owner)


def _keeps_old_revision(owner: Workload, pod: Pod) -> bool:
    """Whether a StatefulSet recreates the pod from its earlier template.

    Source: ``newVersionedStatefulSetPod`` in Kubernetes' pkg/controller/statefulset.
    """
    strategy, status = owner.spec.update_strategy, owner.status
    ordinal = pod.metadata.name.rpartition("-")[2]
    is_updating = status.current_revision != status.update_revision
    if not (is_updating and strategy.type == "RollingUpdate" and ordinal.isdecimal()):
        return False
    rolling = strategy.rolling_update
    kept = rolling.partition if rolling else status.current_replicas
    return int(ordinal) < owner.spec.ordinals.start + kept
