"""Classify the progress of an Eviction.

The gate, the controller's metrics, ``usher status`` and ``usher drain`` all call
:func:`classify_eviction` and map its :class:`EvictionStage` to their own labels.
"""

import re
from enum import Enum, auto
from typing import Final, NamedTuple

from rules.model.api import Condition, ConditionStatus, ConditionType, Eviction
from rules.model.lifecycle.denied_reports import denying_rule
from rules.model.lifecycle.states import CANCELED, EVICTION_INVALID, condition_of, is_condition_true
from rules.model.lifecycle.turns import ActiveResponder, find_active_responder

# Storage formats: the evictor writes these status messages, and they are parsed back after a
# restart or an upgrade. Do not reword them.
BLOCKED_MESSAGE: Final = "Attempt {count} to evict the pod was refused: {words}"
DEFERRED_MESSAGE: Final = "Not yet, after attempt {count} to evict the pod: {words}"
AWAITING_RETRY_MESSAGE: Final = "Waiting for the caller to retry its eviction."
RETRY_BLOCKED_PREFIX: Final = "The caller cannot evict the pod yet: "
STUCK_TERMINATING_PREFIX: Final = "The pod is still terminating after its grace period: "


class EvictionStage(Enum):
    """What an Eviction is waiting for, or how it ended."""

    NOT_STARTED = auto()
    """No responder is active yet."""
    RESPONDING = auto()
    """One of the pod's own responders is active."""
    EVICTING = auto()
    """All responders have finished, and nothing is known to block the eviction."""
    BLOCKED = auto()
    """The API server rejects the eviction, usually because of a PDB."""
    DEFERRED = auto()
    """Another admission webhook answered 429, as operators do that move the pod themselves."""
    SUCCEEDED = auto()
    CANCELED = auto()
    """Every request was withdrawn. A new request starts a new Eviction."""
    INVALID = auto()
    FAILED = auto()


class EvictionProgress(NamedTuple):
    stage: EvictionStage
    turn: ActiveResponder | None = None
    """The active responder's turn, which may be the evictor's."""
    attempts: int = 0
    """BLOCKED and DEFERRED: how often the evictor has called; 0 if the gate's caller evicts."""
    rejection: str = ""
    """BLOCKED and DEFERRED: the API server's last error message."""
    failure: Condition | None = None
    """CANCELED, INVALID and FAILED: the Failed condition."""
    cause: str = ""
    """EVICTING: what the eviction is stuck on (the caller, a finalizer, the node), if anything."""


_FAILURES: Final = {CANCELED: EvictionStage.CANCELED, EVICTION_INVALID: EvictionStage.INVALID}
_REJECTIONS: Final = {
    stage: re.compile(message.format(count="([0-9]{1,9})", words="(.*)"), re.DOTALL)
    for stage, message in (
        (EvictionStage.BLOCKED, BLOCKED_MESSAGE),
        (EvictionStage.DEFERRED, DEFERRED_MESSAGE),
    )
}


def classify_eviction(eviction: Eviction) -> EvictionProgress:
    conditions = eviction.status.conditions
    if is_condition_true(conditions, ConditionType.TARGET_EVICTED):
        return EvictionProgress(EvictionStage.SUCCEEDED)
    failure = condition_of(conditions, ConditionType.FAILED)
    if failure is not None and failure.status == ConditionStatus.TRUE:
        return EvictionProgress(
            _FAILURES.get(failure.reason, EvictionStage.FAILED), failure=failure
        )
    turn = find_active_responder(eviction.status)
    if turn is None:
        return EvictionProgress(EvictionStage.NOT_STARTED)
    if not turn.is_evictor:
        if rule := denying_rule(eviction, turn):
            turn = turn._replace(denied_by=rule)
        return EvictionProgress(EvictionStage.RESPONDING, turn)
    return _classify_evictor_turn(turn)


def _classify_evictor_turn(turn: ActiveResponder) -> EvictionProgress:
    message = turn.message
    for stage, pattern in _REJECTIONS.items():
        if match := pattern.fullmatch(message):
            return EvictionProgress(stage, turn, int(match[1]), match[2])
    if message.startswith(RETRY_BLOCKED_PREFIX):
        return EvictionProgress(
            EvictionStage.BLOCKED, turn, 0, message.removeprefix(RETRY_BLOCKED_PREFIX)
        )
    is_stuck = message.startswith((AWAITING_RETRY_MESSAGE, STUCK_TERMINATING_PREFIX))
    return EvictionProgress(EvictionStage.EVICTING, turn, cause=message if is_stuck else "")
