"""Validate the status of a stored Eviction or EvictionRequest, without its previous version.

Rules about transitions and the current time cannot apply. What remains are field limits, the rules
that Kubernetes applies to unchanged objects, and the order of timestamps.
"""

from collections.abc import Iterator

from rules._model_parts.field_validation import validate_fields
from rules.api import Eviction, EvictionRequest, EvictionStatus
from rules.catalog import RULES
from rules.evaluate import Policy, Violation, evaluate
from rules.eviction import expected_completion_times, heartbeat_times
from rules.field import FieldError, Path, invalid
from rules.request import STATUS, Operation, Request

_STATUS = Path("status")


def validate_stored_status(request: Request, policy: Policy) -> Iterator[Violation]:
    stored = request.object
    if not isinstance(stored, Eviction | EvictionRequest) or stored.status == type(stored)().status:
        return
    for limit in validate_fields(_STATUS, stored.status, None, updating=False):
        yield _rule_violation(limit.rule, limit.error, policy)
    unchanged = request._replace(
        operation=Operation.UPDATE, old_object=stored, subresource=STATUS, user=None
    )
    yield from evaluate(unchanged, policy).violations
    if isinstance(stored, Eviction):  # the rules check timestamps only when they change
        for rule, error in _timestamp_order_errors(stored.status):
            yield _rule_violation(rule, error, policy)


def _rule_violation(name: str, error: FieldError, policy: Policy) -> Violation:
    rule = RULES[name]
    return Violation(name, error, policy.enforcement_for(rule), rule.outcome)


def _timestamp_order_errors(status: EvictionStatus) -> Iterator[tuple[str, FieldError]]:
    """Yield an error for each heartbeat or expected completion that precedes ``startTime``."""
    for position, report in enumerate(status.responders):
        for field, module, time in (
            ("heartbeatTime", heartbeat_times, report.heartbeat_time),
            ("expectedCompletionTime", expected_completion_times, report.expected_completion_time),
        ):
            rule = module.RULE.name
            path = _STATUS.child("responders").at(position).child(field)
            if time is None:
                continue
            if report.start_time is None:
                yield rule, invalid(path, time, "may not be set before startTime is set")
            elif time < report.start_time:
                yield rule, invalid(path, time, "may not be before startTime")
