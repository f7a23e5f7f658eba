"""Validates the status of an Eviction or EvictionRequest that is not written through ``/status``.

An API server drops the status of any other write. A person who wrote one still expects a verdict.
"""

from collections.abc import Iterable, Iterator, Sequence
from itertools import chain
from typing import Final

from msgspec.structs import replace

from rules.catalog import RULES
from rules.evaluate import EnforcementPolicy, Violation, evaluate
from rules.eviction import (
    expected_completion_times,
    heartbeat_times,
    responder_priorities,
    responder_states,
)
from rules.field import FieldError, Path, invalid
from rules.model.api import Eviction, EvictionRequest, EvictionStatus, ResponderState
from rules.model.field_validation import validate_fields
from rules.model.lifecycle.priorities import priority_problem
from rules.model.lifecycle.states import ONLY_ONE_ACTIVE, sort_responders
from rules.model.request import STATUS, Operation, Request, ValidatedObject

_STATUS: Final = Path("status")
_TARGETS: Final = _STATUS.child("targetResponders")


def has_status(decoded: ValidatedObject | None) -> bool:
    """Whether this is an Eviction or EvictionRequest with a status that is not empty."""
    return isinstance(decoded, Eviction | EvictionRequest) and (
        decoded.status != type(decoded)().status
    )


def status_violations(request: Request, policy: EnforcementPolicy) -> list[Violation]:
    """Validate the object's status as an update of the old object, if any, and by itself."""
    if not has_status(request.object):
        return []
    found: list[Violation] = []
    if request.old_object is not None:
        found += evaluate(as_status_update(request, request.old_object), policy).violations
    return with_stored_status(found, request, policy)


def with_stored_status(
    of_update: Sequence[Violation], request: Request, policy: EnforcementPolicy
) -> list[Violation]:
    """Add the violations of the status by itself to those of its update.

    If the update has wrong states, only it can say which ones would be right.
    """
    explained = {each.rule for each in of_update} & {responder_states.RULE.name}
    stored = not_among(of_update, validate_stored_status(request, policy))
    return [*of_update, *(each for each in stored if each.rule not in explained)]


def validate_stored_status(request: Request, policy: EnforcementPolicy) -> Iterator[Violation]:
    """Validate a status without its previous version.

    Rules about transitions and the current time cannot apply. What remains are field limits, the
    rules that Kubernetes applies to unchanged objects, and the order of turns and timestamps.
    """
    stored = request.object
    if not isinstance(stored, Eviction | EvictionRequest) or not has_status(stored):
        return
    found = [
        _rule_violation(limit.rule, limit.error, policy)
        for limit in validate_fields(_STATUS, stored.status, None, updating=False)
    ]
    found += evaluate(as_status_update(request, stored), policy).violations
    yield from found
    if isinstance(stored, Eviction):
        yield from not_among(found, target_responder_violations(stored.status, policy))
        # The rules check timestamps only when they change.
        for rule, error in _timestamp_order_errors(stored.status):
            yield _rule_violation(rule, error, policy)


def target_responder_violations(
    status: EvictionStatus, policy: EnforcementPolicy
) -> Iterator[Violation]:
    """Validate ``targetResponders`` alone.

    As in Kubernetes, the rules skip a responder that has no entry in ``status.responders``, and
    all responders of a list that is too long.
    """
    for rule, error in chain(_priority_errors(status), _state_errors(status)):
        yield _rule_violation(rule, error, policy)


def not_among(known: Iterable[Violation], others: Iterable[Violation]) -> list[Violation]:
    """Return those of ``others`` whose rule has not yet reported their field."""
    reported = {(each.rule, each.error.field) for each in known}
    return [each for each in others if (each.rule, each.error.field) not in reported]


def as_status_update(request: Request, old: ValidatedObject) -> Request:
    """Return the update of ``old`` to the request's status, by the same user."""
    assert isinstance(request.object, Eviction | EvictionRequest)  # noqa: S101 - it has a status
    return request._replace(
        operation=Operation.UPDATE,
        subresource=STATUS,
        object=replace(old, status=request.object.status),
        old_object=old,
    )


def _rule_violation(name: str, error: FieldError, policy: EnforcementPolicy) -> Violation:
    rule = RULES[name]
    return Violation(name, error, policy.enforcement_for(rule), rule.outcome)


def _priority_errors(status: EvictionStatus) -> Iterator[tuple[str, FieldError]]:
    for position, responder in enumerate(status.target_responders):
        if problem := priority_problem(responder):
            path = _TARGETS.at(position).child("priority")
            yield responder_priorities.RULE.name, invalid(path, responder.priority, problem)


def _state_errors(status: EvictionStatus) -> Iterator[tuple[str, FieldError]]:
    """Yield an error for each Active responder whose predecessors have not all been processed."""
    positions = {each.name: position for position, each in enumerate(status.target_responders)}
    earlier_states: set[str] = set()
    for responder in sort_responders(status.target_responders):
        problem = None
        if ResponderState.ACTIVE in earlier_states:
            problem = f"must be 'Inactive', because {ONLY_ONE_ACTIVE}"
        elif ResponderState.INACTIVE in earlier_states:
            problem = (
                "must be 'Inactive', because a responder before it is still 'Inactive'; "
                "the highest priority goes first, and names break ties"
            )
        if problem and responder.state == ResponderState.ACTIVE:
            path = _TARGETS.at(positions[responder.name]).child("state")
            yield responder_states.RULE.name, invalid(path, responder.state, problem)
        earlier_states.add(responder.state)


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
