"""Find the pods that a manifest leads to, with the labels that Kubernetes adds to them.

Source: Kubernetes 1.37.2, ``pkg/controller``, ``pkg/registry/batch/job/strategy.go`` and
``plugin/pkg/admission/podtopologylabels``.
"""

import re
from collections.abc import Iterator
from typing import Any, Final, NamedTuple

from cli.manifests.objects import Manifest, nested_value
from cli.validation.objects.responder_declarations import pod_at_path, pod_template_paths
from cli.validation.repository.policies.labels import ANY_VALUE, Labels, read_labels
from rules.field import Path
from rules.model.api import Pod
from rules.model.decode import DecodeError, decode_model
from rules.text import formats

_NUMBER: Final = r"\d+"
_REVISION: Final = "controller-revision-hash"
_JOB_NAMES: Final = ("batch.kubernetes.io/job-name", "job-name")
_JOB_UIDS: Final = ("batch.kubernetes.io/controller-uid", "controller-uid")
_COPIED_FROM_NODE: Final = ("topology.kubernetes.io/zone", "topology.kubernetes.io/region")


class Workload(NamedTuple):
    """A pod, or the pods of one template."""

    manifest: Manifest
    root: Path
    """The path of the template, or "" for a pod."""
    namespace: str
    """Empty, or a placeholder, if it is not known."""
    pod: Pod
    labels: Labels
    is_fragment: bool
    """Whether it has neither labels nor containers, like a patch."""


def find_workloads(manifest: Manifest, default_namespace: str) -> Iterator[Workload]:
    """Yield a pod, or the pod templates in an object of any kind."""
    if not manifest.name.api_version:
        return
    namespace = manifest.name.namespace or default_namespace
    is_name_known = formats.is_dns_subdomain(manifest.name.name)
    for root in pod_template_paths(manifest):
        try:
            template = pod_at_path(manifest.value, root)
        except KeyError, TypeError:
            continue
        labels = read_labels(nested_value(template, "metadata", "labels"))
        is_fragment = not (labels.values or nested_value(template, "spec", "containers"))
        if manifest.kind_schema is None:
            if not labels.values and root != "spec.template":
                continue  # Probably a pattern of a policy engine.
            labels = labels._replace(is_complete=False)  # Its operator can add any label.
        elif root:
            name = manifest.name.name if is_name_known else None
            labels = _with_controller_labels(labels, manifest, name)
            labels = labels._replace(may_change=_is_copied_from_node)
        yield Workload(manifest, root, namespace, _decode_pod(template), labels, is_fragment)


def _decode_pod(template: Any) -> Pod:
    try:
        return decode_model(Pod, template)
    except DecodeError:  # Validation reports it. Policies can still select it by its labels.
        return Pod()


def _is_copied_from_node(key: str) -> bool:
    return key in _COPIED_FROM_NODE


def _with_controller_labels(labels: Labels, manifest: Manifest, name: str | None) -> Labels:
    spec = manifest.value.get("spec")
    numbered_name = f"{re.escape(name)}-{_NUMBER}" if name else ANY_VALUE
    patterns: dict[str, str] = {}
    match manifest.name.kind:
        case "Deployment":
            patterns = {"pod-template-hash": ANY_VALUE}
        case "DaemonSet":
            patterns = {_REVISION: ANY_VALUE, "pod-template-generation": _NUMBER}
        case "StatefulSet":
            patterns = {
                _REVISION: ANY_VALUE,
                "statefulset.kubernetes.io/pod-name": numbered_name,
                "apps.kubernetes.io/pod-index": _NUMBER,
            }
        case "CronJob":
            patterns = _job_patterns(nested_value(spec, "jobTemplate", "spec"), numbered_name)
        case "Job":
            patterns = _job_patterns(spec, ANY_VALUE)
            if name:
                named: dict[str, str] = {key: name for key in _JOB_NAMES if key in patterns}
                labels = labels._replace(values={**labels.values, **named})
                patterns = {key: each for key, each in patterns.items() if key not in named}
    return labels.with_patterns(patterns)


def _job_patterns(spec: Any, name_pattern: str) -> dict[str, str]:
    patterns: dict[str, str] = {}
    if not nested_value(spec, "manualSelector"):
        patterns = dict.fromkeys(_JOB_NAMES, name_pattern) | dict.fromkeys(_JOB_UIDS, ANY_VALUE)
    if nested_value(spec, "completionMode") == "Indexed":
        patterns["batch.kubernetes.io/job-completion-index"] = _NUMBER
    return patterns
