"""Detect a mistyped apiVersion or kind, which would otherwise skip validation."""

from collections.abc import Iterator
from functools import lru_cache
from typing import Any, Final

from cli.manifests.objects import Manifest
from cli.terminal.suggestions import did_you_mean
from cli.validation.report import checks
from cli.validation.report.findings import Finding
from cli.validation.report.reporting import field_input_error
from rules.field import Path
from rules.model.api import API_VERSION, GROUP
from rules.model.decode import KIND_SCHEMAS
from rules.model.policies import POLICY_API_VERSION, POLICY_GROUP
from rules.text.texts import closest_match

_API_VERSIONS: Final = {GROUP: API_VERSION, POLICY_GROUP: POLICY_API_VERSION}
"""The API groups whose kinds all have rules, each with its only version."""
_OWN_KINDS: Final = frozenset(
    {kind for group, _, kind in KIND_SCHEMAS if group in _API_VERSIONS} - {"Eviction"}
)
"""Kinds that no other group has; ``policy`` has an Eviction, too."""
_TYPO_SIMILARITY: Final = 0.8
"""The similarity at which an API group counts as a typo of one of ours."""


def check_kind(manifest: Manifest) -> Iterator[Finding]:
    """Report a wrong or missing apiVersion or kind. Unrelated kinds give no finding."""
    (group, _), kind = manifest.group_version, manifest.name.kind
    if not isinstance(manifest.value, dict):
        yield from _report_non_object_document(manifest)
    elif kind == "List" and manifest.item is not None:
        message = "must be an object: kubectl does not support nested Lists"
        yield field_input_error(manifest, checks.JSON_VALUES, message)
    elif not manifest.name.api_version:
        versions = [f"{g}/{v}".removeprefix("/") for g, v, k in KIND_SCHEMAS if k == kind]
        if versions and _has_object_fields(manifest.value):
            message = f"apiVersion must be set, for example to '{versions[0]}'"
            path = Path("apiVersion" if manifest.value.get("apiVersion") else "")
            yield field_input_error(manifest, checks.KNOWN_KIND, message, path)
    elif group in _API_VERSIONS and kind != "EvictionHold":  # only Usher writes those
        yield _unknown_version_or_kind(manifest, group)
    elif meant := _suggest_api_group(group, kind):
        message = f"must be '{_API_VERSIONS[meant]}' for {kind}, which no other group has"
        yield field_input_error(manifest, checks.KNOWN_KIND, message, Path("apiVersion"))


def _unknown_version_or_kind(manifest: Manifest, group: str) -> Finding:
    if manifest.name.api_version != _API_VERSIONS[group]:
        message = f"must be '{_API_VERSIONS[group]}', the only supported version"
        return field_input_error(manifest, checks.KNOWN_KIND, message, Path("apiVersion"))
    kind = manifest.name.kind
    kinds = [known for of, _, known in KIND_SCHEMAS if of == group]
    if not kind:
        message = f"must be set: to one of {', '.join(kinds)}"
    else:
        message = f"must be one of {', '.join(kinds)}; not '{kind}'{did_you_mean(kind, kinds)}"
    return field_input_error(manifest, checks.KNOWN_KIND, message, Path("kind"))


@lru_cache(maxsize=256)
def _suggest_api_group(group: str, kind: str) -> str:
    """Return the API group that ``group`` is a typo of, or ""."""
    of_kind = {g for g, _, k in KIND_SCHEMAS if k == kind and g in _API_VERSIONS}
    if kind in _OWN_KINDS and len(of_kind) == 1:
        return of_kind.pop()
    return closest_match(group, of_kind, _TYPO_SIMILARITY) or ""


def _report_non_object_document(manifest: Manifest) -> Iterator[Finding]:
    """Report a List item that is not an object, or a bare YAML array of Kubernetes objects."""
    if manifest.item is not None:
        yield field_input_error(manifest, checks.JSON_VALUES, "must be an object")
    elif isinstance(manifest.value, list) and any(map(_is_kubernetes_object, manifest.value)):
        message = "must be an object, not a list; write {kind: List, apiVersion: v1, items: […]}"
        yield field_input_error(
            manifest, checks.JSON_VALUES, f"{message}, or a document for each item"
        )


def _is_kubernetes_object(item: Any) -> bool:
    """Return whether ``item`` is meant as an object, even if it lacks its apiVersion."""
    if not isinstance(item, dict):
        return False
    has_known_kind = any(item.get("kind") == kind for _, _, kind in KIND_SCHEMAS)
    return "apiVersion" in item or (has_known_kind and _has_object_fields(item))


def _has_object_fields(value: dict[str, Any]) -> bool:
    """Tell an object from Helm values or test data, which often have a bare ``kind: DaemonSet``."""
    return "metadata" in value or "spec" in value
