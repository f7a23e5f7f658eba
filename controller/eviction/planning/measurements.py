"""Derive metrics from a status update, so that only the leader that wrote it counts them."""

from collections.abc import Iterator
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Final, NamedTuple

from controller.eviction.planning import conditions
from rules.model.api import (
    EVICTOR,
    ConditionStatus,
    ConditionType,
    Eviction,
    EvictionStatus,
    ResponderState,
)
from rules.model.lifecycle.progress import EvictionStage, classify_eviction
from rules.model.lifecycle.states import DEADLINE_EXCEEDED, EVICTION_INVALID, PROCESSED, is_final


class OutcomeLabel(StrEnum):
    EVICTED = "evicted"
    CANCELED = "canceled"
    FAILED = "failed"


class ResponderLabel(StrEnum):
    """The metric label for a responder. Names are not used, because users choose them."""

    EVICTOR = "evictor"
    OTHER = "other"


class WaitReasonLabel(StrEnum):
    START = "NotStarted"
    """No responder has been active yet."""
    RESPONDER = "ResponderActive"
    EVICTOR = "EvictorActive"
    """The responders have finished; the pod is terminating or about to be evicted."""
    REFUSED = "EvictionRefused"
    """The API server denies the eviction, usually because of a PDB."""


class FinishedEviction(NamedTuple):
    outcome: OutcomeLabel
    reason: str
    """The reason of its true condition."""
    took: timedelta | None
    """The time from the Eviction's creation to its end."""


class FinishedTurn(NamedTuple):
    kind: ResponderLabel
    state: str
    """The responder's final state; see :data:`rules.model.lifecycle.states.PROCESSED`."""
    took: timedelta | None


REASONS: Final = (
    conditions.POD_DELETED.target_evicted.reason,
    conditions.POD_TERMINAL.target_evicted.reason,
    conditions.CANCELED.failed.reason,
    conditions.NO_FURTHER_RESPONDER.failed.reason,
    EVICTION_INVALID,
    DEADLINE_EXCEEDED,
)
"""Every reason with which the controller ends an Eviction."""


def measure_eviction(before: Eviction, after: Eviction) -> FinishedEviction | None:
    """Return the Eviction's outcome and duration if it ended with ``after``, or None."""
    if is_final(before.status.conditions, ()):
        return None
    for condition in after.status.conditions:
        if condition.status != ConditionStatus.TRUE or condition.type not in _OUTCOMES:
            continue
        took = _time_between(before.metadata.creation_timestamp, condition.last_transition_time)
        is_canceled = condition.reason == conditions.CANCELED.failed.reason
        outcome = OutcomeLabel.CANCELED if is_canceled else _OUTCOMES[condition.type]
        return FinishedEviction(outcome, condition.reason, took)
    return None


_OUTCOMES: Final[dict[str, OutcomeLabel]] = {
    ConditionType.TARGET_EVICTED: OutcomeLabel.EVICTED,
    ConditionType.FAILED: OutcomeLabel.FAILED,
}


def measure_turns(
    before: EvictionStatus, after: EvictionStatus, now: datetime
) -> Iterator[FinishedTurn]:
    """Yield the responder turns that a status update at ``now`` ended."""
    states = {responder.name: responder.state for responder in before.target_responders}
    starts = {report.name: report.start_time for report in before.responders}
    for responder in after.target_responders:
        was = states.get(responder.name)
        if was == ResponderState.ACTIVE and responder.state in PROCESSED:
            kind = ResponderLabel.EVICTOR if responder.name == EVICTOR else ResponderLabel.OTHER
            yield FinishedTurn(
                kind, responder.state, _time_between(starts.get(responder.name), now)
            )


def _time_between(start: datetime | None, end: datetime | None) -> timedelta | None:
    """Return ``end - start`` if both are known. Never negative, even with skewed clocks."""
    return max(end - start, timedelta()) if start and end else None


_WAITING: Final = {
    EvictionStage.RESPONDING: WaitReasonLabel.RESPONDER,
    EvictionStage.EVICTING: WaitReasonLabel.EVICTOR,
    EvictionStage.DEFERRED: WaitReasonLabel.EVICTOR,
    EvictionStage.BLOCKED: WaitReasonLabel.REFUSED,
}


def wait_reason_label(eviction: Eviction) -> WaitReasonLabel:
    return _WAITING.get(classify_eviction(eviction).stage, WaitReasonLabel.START)
