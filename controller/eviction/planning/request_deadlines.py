"""Decide what the deadlines of a pod's requests mean for its Eviction.

A deadline ends only its own request. The Eviction continues for the others, because the gate admits
a pod whose Eviction has failed. ``--then-evict`` is the exception: that is just what it needs.
"""

from collections.abc import Iterable, Sequence
from datetime import datetime, timedelta

from rules.model.api import EvictionRequest
from rules.model.lifecycle.request_metadata import (
    GATE_REQUESTER,
    THEN_EVICT_CALL_ANNOTATION,
    deadline_of,
    wants_eviction,
)
from rules.text.times import ZERO


def is_overdue(request: EvictionRequest, now: datetime) -> bool:
    """Whether the request's own deadline has passed."""
    deadline = deadline_of(request)
    return deadline is not None and deadline <= now


def last_deadline(requests: Iterable[EvictionRequest]) -> datetime | None:
    """Return when the last of these requests is overdue, or None if one of them never is."""
    deadlines = [deadline_of(request) for request in requests]
    return None if None in deadlines else max(filter(None, deadlines), default=None)


def records_then_evict(request: EvictionRequest) -> bool:
    """Whether this is the gate's request, and a command has called for ``--then-evict``."""
    return (
        request.spec.requester == GATE_REQUESTER
        and wants_eviction(request)
        and THEN_EVICT_CALL_ANNOTATION in request.metadata.annotations
    )


def requests_with_time_left(
    requests: Sequence[EvictionRequest], now: datetime
) -> list[EvictionRequest]:
    """Return the active requests for which the pod's eviction continues at ``now``."""
    active = list(filter(wants_eviction, requests))
    left = [request for request in active if not is_overdue(request, now)]
    is_forced = len(left) < len(active) and any(map(records_then_evict, active))
    return [] if is_forced else left


def requests_to_evict_for(
    requests: Sequence[EvictionRequest], now: datetime
) -> Sequence[EvictionRequest]:
    """Return the requests that the default evictor serves.

    If all are overdue, the Eviction either fails, or its deadlines are suspended.
    """
    left = [each for each in requests if wants_eviction(each) and not is_overdue(each, now)]
    return left or requests


def latest_deadline_first(request: EvictionRequest) -> timedelta:
    """Sort key, so that a limited number of requests includes the one that lasts longest."""
    deadline = deadline_of(request)
    return timedelta.min if deadline is None else ZERO - deadline
