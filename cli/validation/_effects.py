"""Findings about valid policies and workloads that will not do what they say."""

from collections.abc import Iterator
from typing import Any, Final

from cli.manifests.objects import Manifest, nested_value
from cli.validation import checks
from cli.validation.findings import Finding, Severity
from cli.validation.reporting import field_finding, field_warning
from rules._workload_warnings import pod_warnings
from rules.api import Pod
from rules.field import Path
from rules.policies import AnyPolicy
from rules.policy._warnings import (
    EFFECTIVE_POLICY,
    EFFECTIVE_RESPONDERS,
    policy_warnings,
    surge_label_warnings,
)
from rules.request import ValidatedObject

_SELECTOR: Final = "; put labels under matchLabels"
_CONSEQUENCES: Final = {
    "spec.podSelector.": f"so the policy selects more pods than intended{_SELECTOR}",
    "spec.namespaceSelector.": f"so the policy selects more namespaces than intended{_SELECTOR}",
    "spec.wait.while.": f"so pods are held for longer than intended{_SELECTOR}",
    "spec.wait.until.httpGet.": "and Usher calls the pod's own IP over plain HTTP, without headers",
}
"""Where in a policy an unknown field changes what the policy does, and how."""


def effect_findings(manifest: Manifest, decoded: ValidatedObject, root: Path) -> Iterator[Finding]:
    """Yield the webhook's warnings that do not depend on how Usher is installed."""
    if isinstance(decoded, AnyPolicy):
        for each in policy_warnings(decoded):
            yield field_warning(manifest, EFFECTIVE_POLICY, each.message, each.field)
    elif isinstance(decoded, Pod):
        warnings = list(pod_warnings(decoded, root))
        if manifest.name.kind == "Deployment":
            labels: Any = nested_value(manifest.value, "metadata", "labels")
            if isinstance(labels, dict):
                warnings += surge_label_warnings(labels, decoded.metadata.labels)
        for each in warnings:
            yield field_warning(manifest, EFFECTIVE_RESPONDERS, each.message, each.field)


def unknown_field_finding(manifest: Manifest, path: Path, *, strict: bool) -> Finding:
    """Report an unknown field. It is always an error if dropping it changes a policy's meaning."""
    message = "unknown field; API servers drop it"
    severity = Severity.ERROR if strict else Severity.WARNING
    for parent, consequence in _CONSEQUENCES.items():
        if path.startswith(parent) and not path.startswith(f"{parent}matchExpressions["):
            message, severity = f"{message}, {consequence}", Severity.ERROR
    return field_finding(manifest, checks.KNOWN_FIELDS, message, path, severity=severity)
