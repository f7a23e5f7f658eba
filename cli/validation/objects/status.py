"""Warnings about violations in a status that an API server would not report for this write."""

from collections.abc import Iterable, Iterator, Sequence

from cli.manifests.objects import Manifest
from cli.validation.report.findings import Finding, Severity
from cli.validation.report.reporting import field_finding
from rules.admission.status import not_among, target_responder_violations
from rules.admission.unchanged import unchanged_violations
from rules.evaluate import EnforcementPolicy, Violation
from rules.model.api import Eviction
from rules.model.lifecycle.reports import responder_lists_match
from rules.model.request import Request
from rules.rule import Enforcement


def ignored_status_warnings(
    manifest: Manifest, violations: Iterable[Violation], stored_option: str
) -> Iterator[Finding]:
    """Yield a warning for each violation in the status of a write to the main resource."""
    remark = f"this write ignores the status; {stored_option} makes it an error"
    return _as_warnings(manifest, violations, remark)


def status_update_warnings(
    manifest: Manifest, request: Request, policy: EnforcementPolicy, reported: Sequence[Violation]
) -> Iterator[Finding]:
    """Yield a warning for each violation in the status that is not among the ``reported`` ones."""
    new = request.object
    if isinstance(new, Eviction) and not responder_lists_match(new.status):
        violations = list(target_responder_violations(new.status, policy))
        remark = "an error once status.responders has an entry for each responder"
    else:
        violations = unchanged_violations(request, policy)
        remark = "no error, because the old object has it too"
    return _as_warnings(manifest, not_among(reported, violations), remark)


def _as_warnings(
    manifest: Manifest, violations: Iterable[Violation], remark: str
) -> Iterator[Finding]:
    for each in violations:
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
