"""Decide when a gate request stops holding its pod, and when its wait phase is given up."""

from datetime import datetime, timedelta
from typing import Any, Final, NamedTuple

from controller.eviction.planning.request import is_done
from controller.gate.planning import NODE_CHECK_INTERVAL, WithdrawalCause
from rules._holds import (
    HELD_LABEL,
    HOLD_ANNOTATIONS,
    WAIT_RETRY_WINDOW,
    WAIT_START_ANNOTATION,
    is_in_wait_phase,
)
from rules.api import ConditionStatus, ConditionType, Eviction, EvictionRequest
from rules.node_drain import NodeDrainState
from rules.request_metadata import (
    AUTOSCALER_ANNOTATION,
    CORDONED_NODE_ANNOTATION,
    is_queued,
    last_eviction_call_time,
    wants_eviction,
)
from rules.states import CANCELED, condition_of
from rules.turns import find_active_responder

_UNMARK: Final = {"labels": {HELD_LABEL: None}}
_END_WAIT: Final = {**_UNMARK, "annotations": dict.fromkeys(HOLD_ANNOTATIONS)}


class HoldState(NamedTuple):
    request: EvictionRequest
    eviction: Eviction | None = None
    """The pod's unfinished Eviction."""
    is_pod_leaving: bool = False
    """Whether the pod is terminating, has finished or is gone."""
    node: str = ""
    drain: NodeDrainState | None = None
    """None if the node was not read."""


class HoldPlan(NamedTuple):
    metadata: dict[str, Any] | None = None
    """A merge patch for the request's metadata."""
    cause: WithdrawalCause | None = None
    """Set if the patch gives up a wait."""
    requeue_after: timedelta | None = None


def plan_hold(state: HoldState, now: datetime, patience: timedelta) -> HoldPlan:
    """Plan the next change to a hold. ``patience`` is the idle timeout; zero is never."""
    request = state.request
    is_in_wait = is_in_wait_phase(request) and not is_queued(request)
    if is_in_wait and not state.is_pod_leaving:
        return _plan_wait_phase(state, now, patience)
    # The wait annotations of a pod that has left stay: they protect its successor from a retry.
    is_held = not state.is_pod_leaving and (is_queued(request) or _awaits_responders(state))
    return HoldPlan(_UNMARK if HELD_LABEL in request.metadata.labels and not is_held else None)


def _awaits_responders(state: HoldState) -> bool:
    request = state.request
    if not wants_eviction(request) or is_done(request):
        return False
    if state.eviction is not None:
        turn = find_active_responder(state.eviction.status)
        return turn is None or not turn.is_evictor
    failed = condition_of(request.status.conditions, ConditionType.FAILED)
    is_current = request.status.observed_generation == request.metadata.generation
    has_failed = failed and failed.status == ConditionStatus.TRUE and failed.reason != CANCELED
    return not (is_current and has_failed)


def _plan_wait_phase(state: HoldState, now: datetime, patience: timedelta) -> HoldPlan:
    request, annotations = state.request, state.request.metadata.annotations
    if WAIT_START_ANNOTATION not in annotations:  # only the evictor of an Eviction was held
        return HoldPlan(None if state.eviction else _END_WAIT)
    if not patience:
        return HoldPlan()
    left = max(patience, WAIT_RETRY_WINDOW) - (now - (last_eviction_call_time(request) or now))
    if left <= timedelta():
        return HoldPlan(_END_WAIT, WithdrawalCause.SILENCE)
    # cluster-autoscaler uncordons between its attempts.
    if AUTOSCALER_ANNOTATION in annotations:
        return HoldPlan(requeue_after=left)
    is_cordoned = CORDONED_NODE_ANNOTATION in annotations
    if state.drain is NodeDrainState.NONE:
        uncordoned = HoldPlan(_END_WAIT, WithdrawalCause.UNCORDONED)
        return uncordoned if is_cordoned else HoldPlan(requeue_after=left)
    changes = {} if is_cordoned or state.drain is None else {CORDONED_NODE_ANNOTATION: state.node}
    if state.drain is NodeDrainState.AUTOSCALER:
        changes[AUTOSCALER_ANNOTATION] = "true"
    patch = {"annotations": changes} if changes else None
    return HoldPlan(patch, requeue_after=min(left, NODE_CHECK_INTERVAL))
