"""What a pod's EvictionRequests and its Eviction mean for its hold."""

from collections.abc import Iterable

from drain.hold.phases import Step, take_step
from rules.model.api import ConditionStatus, ConditionType, Eviction, EvictionRequest, PodReference
from rules.model.hold_record import Clocks, EvictionHold, new_hold
from rules.model.lifecycle import old_hold_format
from rules.model.lifecycle.request_metadata import (
    AUTOSCALER_ANNOTATION,
    CALLER_ANNOTATION,
    CALLER_PREFIX,
    CORDONED_NODE_ANNOTATION,
    GATE_REQUESTER,
    is_queued,
    last_eviction_call_time,
    time_from_annotation,
    wants_eviction,
)
from rules.model.lifecycle.states import CANCELED, condition_of
from rules.model.lifecycle.turns import find_active_responder
from rules.model.policies import WAIT_RESPONDER


def is_open(request: EvictionRequest) -> bool:
    """Whether the request is active or queued for a slot."""
    return wants_eviction(request) or is_queued(request)


def awaits_responders(request: EvictionRequest, eviction: Eviction | None) -> bool:
    """Whether an open request waits for a slot or a responder. ``eviction`` is unfinished."""
    if is_queued(request):
        return True
    if eviction is not None:
        turn = find_active_responder(eviction.status)
        return turn is None or not turn.is_evictor
    failed = condition_of(request.status.conditions, ConditionType.FAILED)
    is_current = request.status.observed_generation == request.metadata.generation
    has_failed = failed and failed.status == ConditionStatus.TRUE and failed.reason != CANCELED
    return not (is_current and has_failed)


def has_old_hold(request: EvictionRequest) -> bool:
    """Whether Usher 0.3 keeps a hold on this request.

    Only the gate's own counts, on which the guard ``requester-identity`` lets no tenant write one.
    """
    has_clock = old_hold_format.WAIT_START_ANNOTATION in request.metadata.annotations
    return request.spec.requester == GATE_REQUESTER and (
        old_hold_format.is_in_wait_phase(request) or (has_clock and is_open(request))
    )


def first_hold(
    namespace: str,
    pod: PodReference,
    node: str,
    requests: Iterable[EvictionRequest],
    eviction: Eviction | None,
) -> EvictionHold:
    """Return the record of a pod that has none, with any clock that an earlier release started.

    ``eviction`` is its unfinished Eviction. A hold of Usher 0.3 comes with its phase and its calls.
    """
    old = [each for each in requests if has_old_hold(each)]
    starts = [time_from_annotation(each, old_hold_format.WAIT_START_ANNOTATION) for each in old]
    if eviction and _was_held(eviction):
        starts.append(eviction.metadata.creation_timestamp)
    start = min(filter(None, starts), default=None)
    clocks = Clocks(start, start, "an EvictionRequest") if start else Clocks()
    hold = new_hold(namespace, pod, node, clocks)
    for request in old:
        hold = _with_old_state(hold, request)
    return hold


def _was_held(eviction: Eviction) -> bool:
    """The wait responder sends heartbeats only while a policy holds the pod."""
    reports = eviction.status.responders
    return any(each.name == WAIT_RESPONDER and each.heartbeat_time for each in reports)


def _with_old_state(hold: EvictionHold, request: EvictionRequest) -> EvictionHold:
    annotations = request.metadata.annotations
    hold = take_step(hold, Step.AWAIT if is_open(request) else Step.HOLD)
    if hold.is_waiting and old_hold_format.HELD_LABEL not in request.metadata.labels:
        hold = take_step(hold, Step.ADMIT)
    callers = {
        name.removeprefix(CALLER_PREFIX): time
        for name in annotations
        if name.startswith(CALLER_PREFIX) and (time := time_from_annotation(request, name))
    }
    return hold.with_status(
        reason=annotations.get(old_hold_format.WAIT_REASON_ANNOTATION, ""),
        limit_time=time_from_annotation(request, old_hold_format.WAIT_LIMIT_ANNOTATION),
        last_call_time=last_eviction_call_time(request),
        last_caller=annotations.get(CALLER_ANNOTATION, ""),
        callers=callers,
        # Only a call pauses a scale-down. Until then, the autoscaler's uncordon must end nothing.
        cordoned=CORDONED_NODE_ANNOTATION in annotations
        and AUTOSCALER_ANNOTATION not in annotations,
    )
