"""Excuse the values that are replaced before they are applied: SOPS secrets and Flux variables."""

import re
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any, Final

from cli.manifests.objects import Manifest, nested_value
from cli.validation import checks
from cli.validation.findings import DocumentReport, Finding, Severity

_VARIABLE: Final = re.compile(r"(?<!\$)\$\{[A-Za-z_]")
_ENCRYPTED: Final = re.compile(r"ENC\[AES256_GCM,")
_SUBSTITUTE: Final = "kustomize.toolkit.fluxcd.io/substitute"


def excuse_placeholders(
    manifest: Manifest, report: DocumentReport, uses_flux_variables: Callable[[], bool]
) -> DocumentReport:
    """Turn the errors in values that are not final into warnings."""
    is_encrypted = nested_value(manifest.value, "sops", "mac") is not None
    allows_variables = all(
        nested_value(manifest.value, "metadata", part, _SUBSTITUTE) != "disabled"
        for part in ("labels", "annotations")
    )
    findings = []
    for finding in report.findings:
        if is_encrypted and finding.field == "sops":
            continue  # Decryption removes it.
        if is_encrypted and _is_about(_ENCRYPTED, manifest, finding):
            findings.append(_not_validated(finding, "SOPS has encrypted this value"))
        elif allows_variables and _is_about(_VARIABLE, manifest, finding) and uses_flux_variables():
            findings.append(_not_validated(finding, "Flux substitutes a variable in this value"))
        else:
            findings.append(finding)
    return replace(report, findings=tuple(findings))


def _not_validated(finding: Finding, reason: str) -> Finding:
    message = f"not validated: {reason}"
    if finding.broken:
        message += ", so the object cannot be decoded"
    return replace(finding, message=message, severity=Severity.WARNING, broken=False, type="")


def _is_about(placeholder: re.Pattern[str], manifest: Manifest, finding: Finding) -> bool:
    """Whether a finding is an error that quotes a placeholder, or whose field contains one."""
    if finding.severity != Severity.ERROR or finding.rule == checks.JSON_VALUES:
        return False
    if finding.rule == checks.KNOWN_FIELDS:
        return False
    if placeholder.search(finding.message):
        return True
    field = finding.field.replace("[", ".").replace("]", "")
    return any(
        path == f".{field}" and placeholder.search(text) for path, text in _strings(manifest.value)
    )


def _strings(value: Any, path: str = "") -> Iterator[tuple[str, str]]:
    """Yield each string in ``value``, with a path that has a dot before each key and index."""
    if isinstance(value, str):
        yield path, value
    elif isinstance(value, dict | list):
        for step, item in value.items() if isinstance(value, dict) else enumerate(value):
            yield from _strings(item, f"{path}.{step}")
