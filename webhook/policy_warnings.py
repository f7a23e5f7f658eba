"""Adds what is ineffective in a policy or workload to an admitted write's verdict."""

from collections.abc import Iterator
from contextlib import suppress

from msgspec.structs import replace

from rules.admission.ignored_responders import ignored_responders
from rules.admission.rollouts import rollout_warnings
from rules.evaluate import EnforcementPolicy, Verdict, Violation
from rules.model.api import Pod
from rules.model.decode import DecodeError
from rules.model.policies import AnyPolicy
from rules.rule import DenialReason, Enforcement
from rules.warnings.empty_fields import find_empty_fields
from rules.warnings.misplaced_responders import misplaced_responder_warnings
from rules.warnings.policies import (
    EFFECTIVE_POLICY,
    EFFECTIVE_RESPONDERS,
    FieldWarning,
    admission_warnings,
    pod_warnings,
    surge_label_warnings,
)
from webhook.review import Review


def with_effectiveness(verdict: Verdict, review: Review, policy: EnforcementPolicy) -> Verdict:
    """Return ``verdict`` with any further warnings, or with the denial of ignored responders."""
    request = review.request
    if request is None or request.subresource or review.is_partial:
        return verdict
    if isinstance(request.object, AnyPolicy):
        rule, warnings = EFFECTIVE_POLICY, _policy_warnings(review, request.object, policy)
    elif isinstance(request.object, Pod) and request.root:  # controllers ignore warnings
        rule, warnings = EFFECTIVE_RESPONDERS, _workload_warnings(review, request.object)
    else:
        return verdict
    if not verdict.allowed:
        return verdict
    if error := ignored_responders(request, policy):
        denial = Violation(rule, error, Enforcement.DENY, DenialReason.FORBIDDEN)
        return replace(verdict, violations=(*verdict.violations, denial))
    enforcement = Enforcement.AUDIT if policy.audit_only else Enforcement.WARN
    added = (Violation(rule, each, enforcement, DenialReason.INVALID) for each in warnings)
    denied_pods = rollout_warnings(request, policy, review.raw, review.old_raw)
    return replace(verdict, violations=(*verdict.violations, *denied_pods, *added))


def _policy_warnings(
    review: Review, subject: AnyPolicy, policy: EnforcementPolicy
) -> Iterator[FieldWarning]:
    try:
        empty_fields = find_empty_fields(review.raw)
    except DecodeError:  # such as a huge number, which no API server sends
        empty_fields = frozenset()
    yield from admission_warnings(subject, policy.installation, empty_fields)


def _workload_warnings(review: Review, template: Pod) -> Iterator[FieldWarning]:
    assert review.request is not None  # noqa: S101 - checked by the caller
    yield from pod_warnings(template, review.request.root)
    with suppress(DecodeError):
        own = review.metadata()
        yield from misplaced_responder_warnings(own.annotations, template, review.request.root)
        if review.kind == "Deployment":
            yield from surge_label_warnings(own.labels, template.metadata.labels)
