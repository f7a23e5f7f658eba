"""Decide whether flawed YAML, such as a duplicate key, is an error or only a warning."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from cli.manifests.objects import Manifest
from cli.validation.findings import Finding, Severity
from cli.validation.reporting import yaml_to_json_findings
from cli.validation.responder_declarations import FIELD, pod_template_paths
from rules.api import Pod
from rules.decode import KIND_SCHEMAS
from rules.request_metadata import ANNOTATION_PREFIX

OWN_KINDS = tuple(kind for (_, _, kind), schema in KIND_SCHEMAS.items() if schema.model is not Pod)


def yaml_flaw_findings(manifest: Manifest) -> Iterator[Finding]:
    """Report an object's YAML flaws. Those that kubectl accepts fail only Usher's own objects."""
    if not manifest.problems:
        return
    is_concerned = manifest.value is None or _concerns_usher(manifest)
    is_workload = manifest.kind_schema is not None
    if not (is_concerned or is_workload or pod_template_paths(manifest)):
        return
    for problem, finding in zip(manifest.problems, yaml_to_json_findings(manifest), strict=True):
        if is_concerned or (is_workload and not problem.kubectl_accepts):
            yield finding
        else:
            yield replace(finding, severity=Severity.WARNING, broken=False)


def _concerns_usher(manifest: Manifest) -> bool:
    """Whether Usher reads the object, or would if a duplicate key had not overwritten a value."""
    if manifest.kind_schema is not None and manifest.kind_schema.model is not Pod:
        return True
    for problem in manifest.problems:
        if problem.duplicate_key == "kind" and problem.overwritten in OWN_KINDS:
            return True
        if _has_usher_key({problem.duplicate_key: problem.overwritten}):
            return True
    return _has_usher_key(manifest.value)


def _has_usher_key(value: Any) -> bool:
    if isinstance(value, list):
        return any(map(_has_usher_key, value))
    if isinstance(value, dict):
        return any(
            key == FIELD or key.startswith(ANNOTATION_PREFIX) or _has_usher_key(item)
            for key, item in value.items()
        )
    return False
