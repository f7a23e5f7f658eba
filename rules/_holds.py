"""How a hold is stored on the gate's EvictionRequest.

A request is in its *wait phase* from the first call that a policy's ``wait`` holds until it is
queued for a slot or withdrawn. Its intent is Withdrawn meanwhile, so no controller starts anything.
Timestamps are RFC 3339, by the API server's clock.
"""

from collections.abc import Iterable
from datetime import datetime, timedelta
from typing import Final

from rules.api import EVICTOR, Eviction, EvictionRequest, Intent, ResponderState
from rules.policies import SURGE_RESPONDER, WAIT_RESPONDER

HELD_LABEL: Final = "usher.dev/held"
"""``true`` while the gate holds the pod. The chart's admission policy selects it."""
WAIT_REASON_ANNOTATION: Final = "usher.dev/wait-reason"
"""Present in the wait phase: the wait planner's last message."""
WAIT_START_ANNOTATION: Final = "usher.dev/wait-start-time"
"""When ``atMost`` started to count. Absent if only an evictor was held: see its Eviction."""
WAIT_LIMIT_ANNOTATION: Final = "usher.dev/wait-limit-time"
"""When ``atMost`` ends the hold. It is removed once the expiry has been reported."""
PROBE_PASSED_ANNOTATION: Final = "usher.dev/probe-passed-time"
"""When the pod last answered 200 while it had its workload's turn."""
PROBE_PROBLEM_ANNOTATION: Final = "usher.dev/probe-problem"
"""Why ``until.httpGet`` is not met."""
HOLD_ANNOTATIONS: Final = (
    WAIT_REASON_ANNOTATION,
    WAIT_START_ANNOTATION,
    WAIT_LIMIT_ANNOTATION,
    PROBE_PASSED_ANNOTATION,
    PROBE_PROBLEM_ANNOTATION,
)
"""Removed when a request is withdrawn."""

WAIT_RECORD_INTERVAL: Final = timedelta(minutes=5)
"""How often the gate records the retries for a waiting pod, whose hold may last for hours."""
WAIT_RETRY_WINDOW: Final = timedelta(minutes=7)
"""The caller for a waiting pod counts as retrying for this long after a recorded call."""
PROBE_LIFETIME: Final = timedelta(seconds=10)
"""How long an answer of 200 is valid. kubectl retries every 5 seconds."""
CLOCK_ERROR: Final = timedelta(seconds=2)
"""How far two processes' estimates of the API server's time may differ."""

_HARMLESS_RESPONDERS: Final = frozenset({WAIT_RESPONDER, SURGE_RESPONDER, EVICTOR})


def is_in_wait_phase(request: EvictionRequest) -> bool:
    return (
        request.spec.intent == Intent.WITHDRAWN
        and request.metadata.deletion_timestamp is None
        and WAIT_REASON_ANNOTATION in request.metadata.annotations
    )


def is_waiting(request: EvictionRequest) -> bool:
    """Whether a policy's ``wait`` held the pod at the last call, and the drain goes on."""
    return is_in_wait_phase(request) and HELD_LABEL in request.metadata.labels


def may_disrupt(responders: Iterable[str]) -> bool:
    """Whether any of these responders may take its pod out of service."""
    return not _HARMLESS_RESPONDERS.issuperset(responders)


def has_disruption_started(eviction: Eviction) -> bool:
    """Whether a responder that may take the pod out of service has had or has its turn."""
    responders = eviction.status.target_responders
    return may_disrupt(each.name for each in responders if each.state != ResponderState.INACTIVE)


def wait_start_time(
    stored: Iterable[datetime | None], eviction: Eviction | None, now: datetime
) -> datetime:
    """Return when a pod's hold started, by whichever path held it first.

    ``stored`` are the start times on its open requests, and ``eviction`` is its unfinished one.
    """
    created = eviction.metadata.creation_timestamp if eviction else None
    return min(filter(None, (*stored, created, now)))


def is_recent(span: timedelta, time: datetime | None, now: datetime) -> bool:
    """Whether ``time`` is within ``span`` of ``now``. It may be ahead after a clock change."""
    return time is not None and abs(now - time) < span
