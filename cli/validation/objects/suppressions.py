"""Suppress findings with the annotation ``ignore.usher.dev/RULE: "reason"``.

Suppressed findings are still reported, but do not fail the run. The webhook ignores the annotation,
so what it denies cannot be suppressed.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from cli.manifests.objects import Manifest
from cli.terminal.suggestions import did_you_mean
from cli.validation.report import checks
from cli.validation.report.checks import SELECTED_WORKLOADS
from cli.validation.report.findings import Finding
from cli.validation.report.reporting import field_warning
from rules.catalog import GUARDS
from rules.field import Path
from rules.text.texts import printable
from rules.warnings.policies import EFFECTIVE_POLICY

PREFIX: Final = "ignore.usher.dev/"
_SUPPRESSIBLE: Final = (
    *GUARDS,
    checks.KNOWN_FIELDS,
    checks.EFFECTIVE_RESPONDERS,
    EFFECTIVE_POLICY,
    SELECTED_WORKLOADS,
)


def suppress(manifest: Manifest, findings: Sequence[Finding]) -> Iterator[Finding]:
    """Mark the suppressed findings, and add a warning for each invalid ignore annotation."""
    ignored = _ignored_rules(manifest)
    for finding in findings:
        reason = ignored.get(finding.rule) if finding.rule in _SUPPRESSIBLE else None
        if reason is None or finding.broken:
            yield finding
        elif finding.is_denial or finding.denies_pods:
            note = f"{PREFIX}{finding.rule} cannot suppress what the cluster denies"
            yield replace(finding, message=f"{finding.message}; {note}")
        else:
            yield replace(finding, suppressed=reason)
    for rule in ignored:
        if rule not in _SUPPRESSIBLE:
            hint = did_you_mean(rule, _SUPPRESSIBLE)
            message = f"'{rule}' is not a guard that can be ignored{hint}"
            path = Path("metadata.annotations").key(PREFIX + rule)
            yield field_warning(manifest, checks.KNOWN_FIELDS, message, path)


def _ignored_rules(manifest: Manifest) -> dict[str, str]:
    """Map each rule in an ``ignore.usher.dev/`` annotation to the reason in its value."""
    return {
        key.removeprefix(PREFIX): printable(str(reason).strip()) or "no reason given"
        for key, reason in manifest.annotations.items()
        if key.startswith(PREFIX)
    }
