"""The verdict on an object of Usher's API that cannot be decoded.

An HTTP error would leave it to ``failurePolicy``, which admits policies.
"""

from rules.evaluate import MAX_VIOLATIONS, EnforcementPolicy, Verdict, Violation
from rules.model.partial_decoding import FIELD_TYPES
from rules.rule import DenialReason, Enforcement
from webhook.review import Review


def type_error_verdict(review: Review, policy: EnforcementPolicy) -> Verdict:
    """Report only the review's type errors: other rules would find those fields missing."""
    enforcement = Enforcement.AUDIT if policy.audit_only else Enforcement.DENY
    errors = review.type_errors[:MAX_VIOLATIONS]
    return Verdict(
        tuple(Violation(FIELD_TYPES, each, enforcement, DenialReason.INVALID) for each in errors)
    )
