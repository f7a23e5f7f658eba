"""Correct a request's planned status where its Eviction's outcome is not its own.

The upstream controller always copies the conditions of the pod's current Eviction.
"""

from datetime import datetime, timedelta
from typing import Final

from controller.eviction.planning import conditions
from controller.eviction.planning.expired_requests import has_missed_deadline
from controller.eviction.planning.progression import SUSPENDED_TIMEOUT_RECHECK
from controller.eviction.planning.request_deadlines import is_overdue, requests_with_time_left
from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.planning.target import ResolvedTarget
from controller.eviction.planning.writes import (
    EVICTION_REQUESTS,
    EVICTIONS,
    Plan,
    request_status_write,
)
from drain.objects.key import Key
from rules.model.api import ConditionType, EvictionRequest, PodReference
from rules.model.lifecycle.request_metadata import deadline_of, is_done, wants_eviction
from rules.model.lifecycle.states import DEADLINE_EXCEEDED, EVICTION_INVALID

_OVERDUE_RECHECK: Final = timedelta(seconds=1)
"""When to check an overdue request again whose Eviction should fail. Another may yet join it."""


def without_earlier_outcome(plan: Plan, key: Key, snapshot: Snapshot, now: datetime) -> Plan:
    """Report progress, not a failed Eviction's outcome, in a plan that creates its successor.

    The status is replaced and not left out: a request whose generation stayed unobserved would get
    one successor after another if they fail at once.
    """
    request = snapshot.eviction_request(key)
    pod = request.spec.target.pod if request else None
    if request is None or pod is None or not any(w.resource == EVICTIONS for w in plan.writes):
        return plan
    if not snapshot.evictions_of(key.namespace, pod):
        return plan
    target, reason = ResolvedTarget.find(snapshot, key.namespace, pod), _final_reason(plan)
    is_for_others = requests_with_time_left(snapshot.requests_of(key.namespace, pod), now)
    has_own_failure = reason == DEADLINE_EXCEEDED or has_missed_deadline(request)
    if is_for_others and has_own_failure and is_overdue(request, now):
        return plan  # see fail_overdue_request
    if reason == EVICTION_INVALID and target.responders_error(now):
        return plan  # every successor is invalid too, and only this outcome ends the request
    return _with_outcome(plan, key, request, conditions.AWAITING_EVICTION, now)


def fail_overdue_request(
    plan: Plan, key: Key, snapshot: Snapshot, now: datetime, *, trusts_clock: bool
) -> Plan:
    """Fail a request at its own deadline, although its Eviction continues for other requests."""
    request = snapshot.eviction_request(key)
    if request is None or not wants_eviction(request) or is_done(request):
        return plan
    pod, deadline = request.spec.target.pod, deadline_of(request)
    if pod is None or deadline is None or _ends_anyway(plan, key, snapshot, pod):
        return plan
    if has_missed_deadline(request):
        return plan.drop_writes_to_resource(EVICTION_REQUESTS) if deadline <= now else plan
    remaining = deadline - now if trusts_clock else max(deadline - now, SUSPENDED_TIMEOUT_RECHECK)
    if remaining > timedelta():
        return plan.cap_requeue_delay(remaining)
    if not requests_with_time_left(snapshot.requests_of(key.namespace, pod), now):
        return plan.cap_requeue_delay(_OVERDUE_RECHECK)
    return _with_outcome(plan, key, request, conditions.missed_deadline_outcome(deadline), now)


def _with_outcome(
    plan: Plan, key: Key, request: EvictionRequest, outcome: conditions.Outcome, now: datetime
) -> Plan:
    """Replace the plan's status update. Failed gets a new time, never an earlier Eviction's."""
    kept = [each for each in request.status.conditions if each.type != ConditionType.FAILED]
    planned = conditions.build_conditions(outcome, kept, now)
    status = request_status_write(key, planned, request.metadata.generation)
    return Plan((*plan.drop_writes_to_resource(EVICTION_REQUESTS).writes, status))


def _ends_anyway(plan: Plan, key: Key, snapshot: Snapshot, pod: PodReference) -> bool:
    """Whether the request is invalid or its pod is evicted, which no deadline changes."""
    is_evicted = ResolvedTarget.find(snapshot, key.namespace, pod).is_evicted
    return is_evicted or _final_reason(plan) == EVICTION_INVALID


def _final_reason(plan: Plan) -> str | None:
    """Return the reason with which the plan ends its request, if it does."""
    return next(filter(None, (write.terminal_condition_reason for write in plan.writes)), None)
