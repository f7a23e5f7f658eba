"""Treat as unknown whatever the patches of a kustomization that was not built may change."""

import copy
import re
from collections.abc import Iterable
from dataclasses import replace
from typing import Any, Final

from cli.manifests.objects import Manifest, nested_value
from cli.validation.report import checks
from cli.validation.report.findings import Finding, Severity
from cli.validation.repository.kustomizations import Patch

_PARENT_KEYS: Final = frozenset({"spec", "template", "jobTemplate", "metadata", "annotations"})
"""Nearly every patch has these, so they do not show what it changes."""
_KEY: Final = re.compile(r"[A-Za-z]\w+")


def patch_text(patches: Iterable[Patch], kind: str) -> str:
    """Join the patches that may change the objects of a kind."""
    return "\n".join(each.text for each in patches if each.may_change(kind))


def unless_patched(finding: Finding, text: str) -> Finding:
    """Make an error unchecked if the unapplied patches in ``text`` name its field."""
    # An annotation's prefix is also in the apiVersion of every patch of a policy.
    keys = set(_KEY.findall(finding.field.replace("usher.dev/", ""))) - _PARENT_KEYS
    is_error = finding.severity == Severity.ERROR and finding.suppressed is None
    if not is_error or finding.rule == checks.JSON_VALUES:  # No patch applies to such a file.
        return finding
    if keys.isdisjoint(_KEY.findall(text.replace("~1", "/"))):
        return finding
    message = f"{finding.message}; unchecked: a patch that was not applied may correct this"
    return replace(finding, message=message, severity=Severity.NOTE, broken=False, unchecked=True)


def with_unknown_fields(application: Manifest, text: str) -> Manifest:
    """Put a placeholder in each field of a Flux or Argo CD object that ``text`` may set."""
    value = copy.deepcopy(application.value)
    is_set = application.name.kind == "ApplicationSet"
    spec = nested_value(value, "spec", *(("template", "spec") if is_set else ()))
    if not isinstance(spec, dict):
        return application
    unknown = f"{{{{ patch of {application.name.name} }}}}"
    if "postBuild" in text:
        given = _mapping(spec, "postBuild", "substitute")
        kept = {name: each for name, each in given.items() if name not in text}
        spec["postBuild"] = {"substitute": kept, "substituteFrom": [unknown]}
    if "targetNamespace" in text:
        spec["targetNamespace"] = unknown
    if "commonMetadata" in text and "labels" in text:
        labels = _mapping(spec, "commonMetadata", "labels")
        spec["commonMetadata"] = {"labels": labels | {unknown: unknown}}
    if "destination" in text and "namespace" in text:
        spec["destination"] = {"namespace": unknown}
    return replace(application, value=value)


def _mapping(value: Any, *keys: str) -> dict[str, Any]:
    found = nested_value(value, *keys)
    return found if isinstance(found, dict) else {}
