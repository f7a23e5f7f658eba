"""Decide when the controller withdraws a request of Usher's commands that missed its deadline.

The upstream controller knows no deadlines. It would evict the pod of every request that keeps the
intent Eviction, however long ago that request failed.
"""

from datetime import datetime, timedelta

from msgspec.structs import replace

from controller.eviction.planning.deadline import deadline_failure_time, skip_retry_after_deadline
from controller.eviction.planning.request import plan_request
from controller.eviction.planning.request_deadlines import is_overdue
from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.planning.writes import EVICTIONS
from drain.objects.key import Key
from rules.model.api import EvictionRequest, Intent
from rules.model.lifecycle.current_eviction import relevant_eviction
from rules.model.lifecycle.request_metadata import (
    DRAIN_REQUESTER,
    RETRY_WINDOW,
    last_eviction_call_time,
    wants_eviction,
)
from rules.model.lifecycle.slot_requests import SLOTS_ANNOTATION
from rules.text.times import ZERO


def has_missed_deadline(request: EvictionRequest) -> bool:
    """Whether the request has failed with DeadlineExceeded, and still has the same intent."""
    return (
        wants_eviction(request)
        and deadline_failure_time(request) is not None
        and request.status.observed_generation == request.metadata.generation
    )


def time_until_withdrawal(key: Key, snapshot: Snapshot, now: datetime) -> timedelta | None:
    """Return zero to withdraw the request now, when to ask again, or None to keep it.

    A command that still needs its request, as for ``--then-evict``, keeps renewing its call time.
    """
    request = snapshot.eviction_request(key)
    pod = request.spec.target.pod if request else None
    if request is None or pod is None or not has_missed_deadline(request):
        return None
    eviction = relevant_eviction(snapshot.evictions_of(key.namespace, pod))
    failed = deadline_failure_time(eviction) if eviction else None
    if failed is None and is_overdue(request, now):  # the Eviction continues for other requests
        failed = deadline_failure_time(request)
    if failed is None or not _is_from_command(request):
        return None
    idle = now - max(failed, last_eviction_call_time(request) or ZERO)
    if idle < RETRY_WINDOW:
        return RETRY_WINDOW - max(idle, timedelta())
    return (
        RETRY_WINDOW if _withdrawal_restarts_eviction(key, request, snapshot, now) else timedelta()
    )


def _is_from_command(request: EvictionRequest) -> bool:
    """With ``--requester``, only the annotation shows that the leader may change the intent."""
    is_delegated = SLOTS_ANNOTATION in request.metadata.annotations
    return is_delegated or request.spec.requester == DRAIN_REQUESTER


def _withdrawal_restarts_eviction(
    key: Key, request: EvictionRequest, snapshot: Snapshot, now: datetime
) -> bool:
    """Whether only this request's deadline keeps another failed request from evicting the pod."""
    withdrawn = replace(request, spec=replace(request.spec, intent=Intent.WITHDRAWN))
    requests = tuple(withdrawn if each is request else each for each in snapshot.eviction_requests)
    after = replace(snapshot, eviction_requests=requests)
    plan = skip_retry_after_deadline(plan_request(key, after, now), key, after)
    return any(write.resource == EVICTIONS for write in plan.writes)
