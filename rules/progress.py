"""Classify the progress of an Eviction.

The gate, the controller's metrics, ``usher status`` and ``usher drain`` all call :func:`classify`
and map its :class:`Stage` to their own labels.
"""

import re
from enum import Enum, auto
from typing import Final, NamedTuple

from rules.api import Condition, ConditionType, Eviction
from rules.states import CANCELED, EVICTION_INVALID, condition_of, is_true
from rules.turns import Turn, turn_of

# Storage formats: the evictor writes these status messages, and they are parsed back after a
# restart or an upgrade. Do not reword them.
BLOCKED_MESSAGE: Final = "Attempt {count} to evict the pod was refused: {words}"
DEFERRED_MESSAGE: Final = "Not yet, after attempt {count} to evict the pod: {words}"


class Stage(Enum):
    """What an Eviction is waiting for, or how it ended."""

    NOT_STARTED = auto()
    """No responder is active yet."""
    RESPONDING = auto()
    """One of the pod's own responders is active."""
    EVICTING = auto()
    """All responders have finished, and nothing is known to block the eviction."""
    BLOCKED = auto()
    """The API server rejected the evictor's last call, usually because of a PDB."""
    DEFERRED = auto()
    """Another admission webhook answered 429, as operators do that move the pod themselves."""
    SUCCEEDED = auto()
    CANCELED = auto()
    """Every request was withdrawn. A new request starts a new Eviction."""
    INVALID = auto()
    FAILED = auto()


class EvictionProgress(NamedTuple):
    """The stage of an Eviction, with the details that explain it."""

    stage: Stage
    turn: Turn | None = None
    """The active responder's turn, which may be the evictor's."""
    attempts: int = 0
    """BLOCKED and DEFERRED: how often the evictor has called ``pods/eviction``."""
    rejection: str = ""
    """BLOCKED and DEFERRED: the API server's last error message."""
    failure: Condition | None = None
    """CANCELED, INVALID and FAILED: the Failed condition."""


_FAILURES: Final = {CANCELED: Stage.CANCELED, EVICTION_INVALID: Stage.INVALID}
_REJECTIONS: Final = {
    stage: re.compile(message.format(count="([0-9]{1,9})", words="(.*)"), re.DOTALL)
    for stage, message in ((Stage.BLOCKED, BLOCKED_MESSAGE), (Stage.DEFERRED, DEFERRED_MESSAGE))
}


def classify(eviction: Eviction) -> EvictionProgress:
    """Return the progress that the status of ``eviction`` shows."""
    conditions = eviction.status.conditions
    if is_true(conditions, ConditionType.TARGET_EVICTED):
        return EvictionProgress(Stage.SUCCEEDED)
    failure = condition_of(conditions, ConditionType.FAILED)
    if failure is not None and is_true(conditions, ConditionType.FAILED):
        return EvictionProgress(_FAILURES.get(failure.reason, Stage.FAILED), failure=failure)
    turn = turn_of(eviction.status)
    if turn is None:
        return EvictionProgress(Stage.NOT_STARTED)
    if not turn.is_evictors:
        return EvictionProgress(Stage.RESPONDING, turn)
    for stage, pattern in _REJECTIONS.items():
        if match := pattern.fullmatch(turn.message):
            return EvictionProgress(stage, turn, int(match[1]), match[2])
    return EvictionProgress(Stage.EVICTING, turn)
