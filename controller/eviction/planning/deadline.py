"""Fail Evictions at their deadline, and restart them only for a new request.

The upstream controller waits as long as a responder sends heartbeats or a PDB blocks the pod.
"""

from collections.abc import Iterable, Sequence
from datetime import datetime, timedelta

from controller.eviction.planning import conditions
from controller.eviction.planning.eviction import next_status, ordered_responders
from controller.eviction.planning.progression import SUSPENDED_TIMEOUT_RECHECK, end_active_turn
from controller.eviction.planning.request_deadlines import (
    last_deadline,
    records_then_evict,
    requests_with_time_left,
)
from controller.eviction.planning.requesters import planned_requesters
from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.planning.target import ResolvedTarget
from controller.eviction.planning.writes import EVICTIONS, Plan, eviction_status_write
from drain.objects.key import Key
from rules.model.api import (
    Condition,
    ConditionStatus,
    ConditionType,
    Eviction,
    EvictionRequest,
    ResponderState,
)
from rules.model.lifecycle.current_eviction import has_ended, relevant_eviction
from rules.model.lifecycle.request_metadata import (
    RETRY_WINDOW,
    deadline_of,
    earliest_deadline,
    wants_eviction,
)
from rules.model.lifecycle.states import DEADLINE_EXCEEDED, condition_of
from rules.text.times import ZERO


def enforce_deadline(
    plan: Plan,
    key: Key,
    snapshot: Snapshot,
    now: datetime,
    longest: timedelta,
    *,
    trusts_clock: bool = True,
) -> Plan:
    """Return ``plan``, or a plan that fails the Eviction if its deadline has passed.

    That is when all of its requests are overdue or, unless zero, ``longest`` after its creation.
    No deadline applies while the clock is untrusted, or once the pod is evicted.
    """
    eviction = snapshot.eviction(key)
    pod = eviction.spec.target.pod if eviction else None
    if eviction is None or pod is None or has_ended(eviction):
        return plan
    requests = snapshot.requests_of(key.namespace, pod)
    requested = _requested_deadline(requests, eviction)
    if requested is None and not longest:
        return plan
    target = ResolvedTarget.find(snapshot, key.namespace, pod)
    if target.is_evicted or any(write.sets_terminal_condition for write in plan.writes):
        return plan
    latest = (eviction.metadata.creation_timestamp or now) + longest if longest else None
    remaining = min(filter(None, (requested, latest))) - now
    if not trusts_clock:
        remaining = max(remaining, SUSPENDED_TIMEOUT_RECHECK)
    if remaining > timedelta():
        return plan.cap_requeue_delay(remaining)
    if requested is not None and (latest is None or requested <= latest):
        outcome = conditions.missed_deadline_outcome(requested)
    else:
        outcome = conditions.timeout_outcome(longest, _next_deadline(requests, now))
    responders = end_active_turn(
        ordered_responders(eviction, target), eviction.status.responders, ResponderState.INTERRUPTED
    )
    requesters = planned_requesters(eviction.status.requesters, requests)
    status = next_status(eviction, outcome, requesters, responders, now)
    return Plan((eviction_status_write(key, status),))


def _requested_deadline(requests: Sequence[EvictionRequest], eviction: Eviction) -> datetime | None:
    if any(map(records_then_evict, requests)):
        return earliest_deadline(without_stale_requests(requests, eviction))
    return last_deadline(filter(wants_eviction, requests))


def _next_deadline(requests: Sequence[EvictionRequest], now: datetime) -> datetime | None:
    return earliest_deadline(requests_with_time_left(requests, now))


def without_stale_requests(
    requests: Iterable[EvictionRequest], eviction: Eviction
) -> list[EvictionRequest]:
    """Drop the requests that were already long past their deadline when ``eviction`` was created.

    A recent deadline still counts: ``usher drain --then-evict`` relies on it to pass the gate.
    """
    return [
        each
        for each in requests
        if (deadline := deadline_of(each)) is None
        or _created_at(eviction) - max(deadline, _created_at(each)) <= RETRY_WINDOW
    ]


def has_request_expired(request: EvictionRequest, now: datetime) -> bool:
    """Whether the request failed with DeadlineExceeded over RETRY_WINDOW ago, without renewal."""
    failed = deadline_failure_time(request)
    is_renewed = request.status.observed_generation != request.metadata.generation
    return failed is not None and not is_renewed and now - failed > RETRY_WINDOW


def skip_retry_after_deadline(plan: Plan, key: Key, snapshot: Snapshot) -> Plan:
    """Remove the creation of an Eviction from ``plan`` if the last one passed its deadline.

    A new or renewed request, a changed deadline, or a request that another's deadline cannot end,
    still gets one. So does a pod that has since stopped, so that its requests report success.
    """
    request = snapshot.eviction_request(key)
    pod = request.spec.target.pod if request else None
    if pod is None or not any(write.resource == EVICTIONS for write in plan.writes):
        return plan
    overdue = relevant_eviction(snapshot.evictions_of(key.namespace, pod))
    failed = condition_of(overdue.status.conditions, ConditionType.FAILED) if overdue else None
    if overdue is None or failed is None or failed.reason != DEADLINE_EXCEEDED:
        return plan
    if ResolvedTarget.find(snapshot, key.namespace, pod).is_evicted:
        return plan
    requests = snapshot.requests_of(key.namespace, pod)
    is_renewed = any(_is_request_renewed(other, overdue, failed) for other in requests)
    if is_renewed or _has_time_left(requests, failed):
        return plan
    return plan.drop_writes_to_resource(EVICTIONS)


def _has_time_left(requests: Sequence[EvictionRequest], failed: Condition) -> bool:
    """Whether a request was not overdue when the Eviction failed, by today's deadlines.

    After the controller's own limit, that counts only if the next deadline has changed since.
    """
    left = requests_with_time_left(requests, failed.last_transition_time or ZERO)
    return bool(left) and earliest_deadline(left) != conditions.parse_requested_deadline(failed)


def _is_request_renewed(request: EvictionRequest, overdue: Eviction, failed: Condition) -> bool:
    """Whether the request was created or renewed after the overdue Eviction.

    A request with a status is renewed by a new generation. One without is compared by creation
    time. The next Eviction is created before the request's status is updated, so a crash cannot
    lose it.
    """
    if not wants_eviction(request):
        return False
    observed = request.status.observed_generation
    if observed is None:
        return _created_at(request) > _created_at(overdue)
    return observed != request.metadata.generation or _has_restarted_since(request, failed)


def _has_restarted_since(request: EvictionRequest, failed: Condition) -> bool:
    """Whether the request reports on a later Eviction, which a stale cache can lack."""
    own = condition_of(request.status.conditions, ConditionType.FAILED)
    if own is None or own.status == ConditionStatus.TRUE:
        return False
    return (own.last_transition_time or ZERO) > (failed.last_transition_time or ZERO)


def _created_at(item: Eviction | EvictionRequest) -> datetime:
    return item.metadata.creation_timestamp or ZERO


def deadline_failure_time(item: Eviction | EvictionRequest) -> datetime | None:
    """Return when ``item`` failed with DeadlineExceeded, or None if it has not."""
    failed = condition_of(item.status.conditions, ConditionType.FAILED)
    if failed is None or failed.reason != DEADLINE_EXCEEDED:
        return None
    return failed.last_transition_time or ZERO
