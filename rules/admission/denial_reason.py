"""Chooses between the codes 422 and 403 for a denial.

``kubectl apply --force`` answers a 422 by deleting the object, and then fails to create it again.
So a pod, workload or policy gets that code only where Kubernetes itself would send it.
"""

from collections.abc import Iterable

from rules.catalog import GUARDS
from rules.evaluate import Violation
from rules.model.api import Pod
from rules.model.policies import AnyPolicy
from rules.model.request import Request
from rules.pod.responder_lists import annotation_path
from rules.rule import DenialReason


def denial_reason(request: Request | None, denied: Iterable[Violation]) -> DenialReason:
    """Return the reason for a denial. As in API servers, Invalid overrides Forbidden."""
    if any(_is_invalid_in_kubernetes(request, each) for each in denied):
        return DenialReason.INVALID
    return DenialReason.FORBIDDEN


def _is_invalid_in_kubernetes(request: Request | None, violation: Violation) -> bool:
    if request is not None and isinstance(request.object, AnyPolicy):
        return False
    if request is not None and isinstance(request.object, Pod):
        return violation.rule not in GUARDS and _concerns_native_field(request, violation)
    return violation.outcome == DenialReason.INVALID


def _concerns_native_field(request: Request, violation: Violation) -> bool:
    if violation.error.field.startswith(annotation_path(request.root)):
        return False
    if violation.error.field.startswith(request.root.child("spec.evictionResponders")):
        return True
    # Another field conflicts with the responders, and Kubernetes sees only the native ones.
    return isinstance(request.object, Pod) and bool(request.object.spec.eviction_responders)
