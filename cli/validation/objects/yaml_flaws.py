"""Decide whether flawed YAML, such as a duplicate key, is an error or only a warning."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from cli.manifests.objects import Manifest
from cli.validation.objects.mentions import concerns_usher
from cli.validation.objects.patch_targets import OWN_KINDS
from cli.validation.objects.responder_declarations import FIELD, pod_template_paths
from cli.validation.report.findings import Finding, Severity
from cli.validation.report.reporting import yaml_to_json_findings
from cluster.files.yaml_values import DocumentError
from rules.model.api import Pod
from rules.model.lifecycle.request_metadata import ANNOTATION_PREFIX


def yaml_flaw_findings(manifest: Manifest) -> Iterator[Finding]:
    """Report an object's YAML flaws. One that kubectl accepts fails only if Usher loses a value."""
    if not manifest.problems:
        return
    is_read = manifest.value is None or _has_usher_key(manifest.value)
    is_mentioned = concerns_usher(str(manifest.value))
    is_known = manifest.kind_schema is not None
    is_workload = is_known or bool(pod_template_paths(manifest))
    for problem, finding in zip(manifest.problems, yaml_to_json_findings(manifest), strict=True):
        is_refused = (is_read or is_known) and not problem.kubectl_accepts
        if is_refused or _overwrites_usher_value(manifest, problem):
            yield finding
        elif is_workload or (problem.duplicate_key and is_mentioned):
            yield replace(finding, severity=Severity.WARNING, broken=False)


def _overwrites_usher_value(manifest: Manifest, problem: DocumentError) -> bool:
    """Whether a duplicate key discards something that Usher would have read."""
    if not problem.duplicate_key:
        return False
    if manifest.kind_schema is not None and manifest.kind_schema.model is not Pod:
        return True
    if problem.duplicate_key in ("apiVersion", "kind") and not problem.steps:
        return problem.overwritten in OWN_KINDS or _has_usher_key(manifest.value)
    return FIELD in problem.steps or _has_usher_key({problem.duplicate_key: problem.overwritten})


def _has_usher_key(value: Any) -> bool:
    if isinstance(value, list):
        return any(map(_has_usher_key, value))
    if isinstance(value, dict):
        return any(
            key == FIELD or key.startswith(ANNOTATION_PREFIX) or _has_usher_key(item)
            for key, item in value.items()
        )
    return False
