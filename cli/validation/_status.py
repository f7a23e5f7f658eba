"""Warnings about violations in a status that an API server would not report for this write."""

from collections.abc import Iterator, Sequence

from cli.manifests.objects import Manifest
from cli.validation.findings import Finding, Severity
from cli.validation.reporting import field_finding
from rules._admission.status import not_among, status_violations, target_responder_violations
from rules._lifecycle.reports import responder_lists_match
from rules.api import Eviction
from rules.evaluate import Policy, Violation
from rules.request import Request
from rules.rule import Enforcement


def status_findings(
    manifest: Manifest,
    request: Request,
    policy: Policy,
    reported: Sequence[Violation],
    stored_option: str,
) -> Iterator[Finding]:
    """Yield a warning for each violation in the status that is not among the ``reported`` ones."""
    new = request.object
    if not request.subresource:
        violations = status_violations(request, policy)
        remark = f"this write ignores the status; {stored_option} makes it an error"
    elif isinstance(new, Eviction) and not responder_lists_match(new.status):
        violations = list(target_responder_violations(new.status, policy))
        remark = "an error once status.responders has an entry for each responder"
    else:
        return
    for each in not_among(reported, violations):
        if each.enforcement == Enforcement.DENY:
            error = each.error
            yield field_finding(
                manifest,
                each.rule,
                f"{error.message} ({remark})",
                error.field,
                severity=Severity.WARNING,
                type_=error.type,
            )
