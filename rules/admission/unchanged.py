"""Finds the violations that an update takes over from the old object.

Kubernetes skips most checks of a value that does not change, so that a stricter release does not
lock stored objects. A person who wrote both objects still expects to hear of the violation.
"""

from rules.admission.status import not_among, validate_stored_status
from rules.evaluate import EnforcementPolicy, Violation, evaluate
from rules.model.request import Operation, Request, ValidatedObject


def unchanged_violations(request: Request, policy: EnforcementPolicy) -> list[Violation]:
    """Return the violations that both objects of an update have, each judged by itself."""
    if request.operation != Operation.UPDATE:
        return []
    found = _violations_of(request.object, request, policy)
    stored = _violations_of(request.old_object, request, policy) if found else []
    # The field is not compared, because an update can move an entry within its list.
    known = {(each.rule, each.error.message) for each in stored}
    return [each for each in found if (each.rule, each.error.message) in known]


def _violations_of(
    subject: ValidatedObject | None, request: Request, policy: EnforcementPolicy
) -> list[Violation]:
    creation = request._replace(
        operation=Operation.CREATE, subresource="", object=subject, old_object=None, user=None
    )
    # A status update ignores the spec, so a person may well leave that out.
    found = () if request.subresource else evaluate(creation, policy).violations
    return [*found, *not_among(found, validate_stored_status(creation, policy))]
