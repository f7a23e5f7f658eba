"""Findings about valid policies and workloads that will not do what they say."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Any, Final

from cli.manifests.objects import Manifest, nested_value
from cli.validation.objects.assumptions import name_assumption
from cli.validation.report import checks
from cli.validation.report.findings import Finding, Severity
from cli.validation.report.reporting import field_finding, field_warning
from rules.admission.ignored_responders import ignored_responders
from rules.evaluate import EnforcementPolicy
from rules.field import Path
from rules.model.api import Pod
from rules.model.policies import POLICY_GROUP, AnyPolicy
from rules.model.request import Request
from rules.policy.wait import WAIT_FIELD
from rules.rule_parts.installation import Installation
from rules.warnings.empty_fields import find_empty_fields
from rules.warnings.policies import (
    EFFECTIVE_POLICY,
    EFFECTIVE_RESPONDERS,
    FieldWarning,
    admission_warnings,
    pod_warnings,
    policy_warnings,
    surge_label_warnings,
)
from rules.warnings.slips import EMPTY_SELECTOR_EFFECTS, HOLDS_ALL, SELECTOR_PARTS

_NULL: Final = "has no value; API servers drop it"
_SELECTOR: Final = "; put labels under matchLabels"
_CONSEQUENCES: Final = {
    "spec.podSelector.": f"so the policy selects more pods than intended{_SELECTOR}",
    "spec.namespaceSelector.": f"so the policy selects more namespaces than intended{_SELECTOR}",
    "spec.wait.while.": f"so pods are held for longer than intended{_SELECTOR}",
    "spec.wait.until.httpGet.": "and Usher calls the pod's own IP over plain HTTP, without headers",
}
"""How dropping an unknown field changes what a policy does, by the field's parent."""


def effect_findings(
    manifest: Manifest, request: Request, installation: Installation, ineffective: Severity
) -> Iterator[Finding]:
    """Yield the webhook's warnings about what a write would leave without effect.

    Those about a responder that will not run get the severity ``ineffective``.
    """
    written = request.object
    if isinstance(written, AnyPolicy):
        for each in _policy_warnings(manifest, written, installation):
            is_responder = each.field.startswith("spec.responders[")
            severity = ineffective if is_responder else Severity.WARNING
            message = name_assumption(each.message, each.reason, installation)
            yield field_finding(manifest, EFFECTIVE_POLICY, message, each.field, severity=severity)
    elif isinstance(written, Pod):
        warnings = list(pod_warnings(written, request.root))
        if manifest.name.kind == "Deployment":
            labels: Any = nested_value(manifest.value, "metadata", "labels")
            if isinstance(labels, dict):
                warnings += surge_label_warnings(labels, written.metadata.labels)
        for each in warnings:
            yield field_finding(
                manifest, EFFECTIVE_RESPONDERS, each.message, each.field, severity=ineffective
            )


def _policy_warnings(
    manifest: Manifest, policy: AnyPolicy, installation: Installation
) -> Iterable[FieldWarning]:
    """The webhook also guesses at dropped keys. Repeat that only with all of its settings."""
    find_warnings = policy_warnings if installation.assumed else admission_warnings
    return find_warnings(policy, installation, find_empty_fields(manifest.value))


def deny_ignored_responders(
    findings: list[Finding], manifest: Manifest, request: Request, policy: EnforcementPolicy
) -> list[Finding]:
    """Replace the warning about a policy's responders with the webhook's denial, if it denies."""
    error = ignored_responders(request, policy)
    if error is None:
        return findings
    others = [
        each for each in findings if (each.rule, each.field) != (EFFECTIVE_POLICY, error.field)
    ]
    text = name_assumption(error.message, "PodWebhookOff", policy.installation)
    denial = field_finding(manifest, EFFECTIVE_POLICY, text, error.field, severity=Severity.ERROR)
    return [*others, replace(denial, is_denial=True)]


def null_findings(manifest: Manifest, value: Any, path: Path) -> Iterator[Finding]:
    """Report the null fields in part of a policy. The parser keeps only their positions."""
    if isinstance(value, list):
        for index, item in enumerate(value):
            yield from null_findings(manifest, item, path.at(index))
    elif isinstance(value, dict) and isinstance(
        keys := manifest.field_position(path).members, dict
    ):
        for name in keys:
            if name in value:
                yield from null_findings(manifest, value[name], path.child(name))
            elif path.endswith(".matchLabels"):
                text, at = f"{_NULL}, so the selector matches more than intended", path.key(name)
                yield field_finding(manifest, EFFECTIVE_POLICY, text, at, severity=Severity.ERROR)
            else:
                text = f"{_NULL}, so {_effect_of_null(value, path, name)}; set it or remove it"
                yield field_warning(manifest, EFFECTIVE_POLICY, text, path.child(name))


def _effect_of_null(parent: dict[str, Any], path: Path, name: str) -> str:
    """Say what the policy does without the field ``name`` of ``parent``, which is at ``path``."""
    if path in EMPTY_SELECTOR_EFFECTS and name in SELECTOR_PARTS:
        if any(parent.get(part) for part in SELECTOR_PARTS):
            return "the selector matches more than intended"
        return EMPTY_SELECTOR_EFFECTS[path]
    if path.child(name) == "spec.namespaceSelector":
        return EMPTY_SELECTOR_EFFECTS[path.child(name)]
    if path == WAIT_FIELD and name != "atMost" and parent.keys() <= {"atMost"}:
        return HOLDS_ALL
    return "the policy acts as if it were absent"


def unknown_field_finding(manifest: Manifest, path: Path, *, strict: bool) -> Finding:
    """Report an unknown field. In a policy it is always an error: dropping it changes the rest."""
    message = "unknown field; API servers drop it"
    is_policy = manifest.group_version[0] == POLICY_GROUP
    is_error = strict or (is_policy and not path.startswith("status."))
    severity = Severity.ERROR if is_error else Severity.WARNING
    for parent, consequence in _CONSEQUENCES.items():
        if path.startswith(parent) and not path.startswith(f"{parent}matchExpressions["):
            message = f"{message}, {consequence}"
    return field_finding(manifest, checks.KNOWN_FIELDS, message, path, severity=severity)
