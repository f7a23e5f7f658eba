"""The combinations of the TargetEvicted and Failed conditions that the controller writes.

Source: pkg/controller/evictionrequest of Kubernetes 1.38.0-beta.0. The test vectors compare the
messages too.
"""

import re
from collections.abc import Iterable
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from rules.model.api import Condition, ConditionStatus, ConditionType
from rules.model.lifecycle import states
from rules.model.lifecycle.states import condition_of
from rules.text.times import ZERO, format_time, parse_time


class ConditionValue(NamedTuple):
    status: str
    reason: str
    message: str = ""


class Outcome(NamedTuple):
    """The TargetEvicted and Failed conditions."""

    target_evicted: ConditionValue
    failed: ConditionValue


def in_progress_outcome(target_evicted: str = "", failed: str = "") -> Outcome:
    return Outcome(
        ConditionValue(ConditionStatus.FALSE, "AwaitingEviction", target_evicted),
        ConditionValue(ConditionStatus.FALSE, "AwaitingEviction", failed),
    )


def _success_outcome(reason: str, message: str) -> Outcome:
    return Outcome(
        ConditionValue(ConditionStatus.TRUE, reason, message),
        ConditionValue(ConditionStatus.FALSE, "Succeeded"),
    )


def _failure_outcome(reason: str, message: str) -> Outcome:
    return Outcome(
        ConditionValue(ConditionStatus.FALSE, "EvictionFailed"),
        ConditionValue(ConditionStatus.TRUE, reason, message),
    )


def invalid_target_outcome(message: str) -> Outcome:
    """Return the conditions for a target that is missing or cannot be evicted."""
    return _failure_outcome(states.EVICTION_INVALID, message)


def missed_deadline_outcome(asked: datetime) -> Outcome:
    """Return the conditions of an eviction that missed its requests' deadline, ``asked``."""
    message = f"The eviction has not ended by {_DEADLINE_PHRASE}, {format_time(asked)}."
    return _failure_outcome(states.DEADLINE_EXCEEDED, message)


def timeout_outcome(longest: timedelta, asked: datetime | None) -> Outcome:
    """Return the conditions of an eviction that exceeded the controller's limit, ``longest``."""
    message = f"The eviction has not ended within {longest.total_seconds():g} s of its creation"
    if asked is not None:
        message += f", which was before {_DEADLINE_PHRASE}, {format_time(asked)}"
    return _failure_outcome(states.DEADLINE_EXCEEDED, f"{message}.")


# Storage format: parse_requested_deadline() reads this ending of the message back, also after an
# upgrade. Do not reword it.
_DEADLINE_PHRASE: Final = "the deadline of its requests"
_search_deadline = re.compile(rf"{_DEADLINE_PHRASE}, (\S+)\.$", re.ASCII).search


def parse_requested_deadline(failed: Condition) -> datetime | None:
    """Parse the missed eviction deadline from a Failed condition's message, its only record."""
    match = _search_deadline(failed.message)
    return parse_time(match[1]) if match else None


POD_DELETED: Final = _success_outcome("PodDeleted", "Target pod has been deleted.")
POD_TERMINAL: Final = _success_outcome("PodTerminal", "Pod has reached terminal state.")
CANCELED: Final = _failure_outcome(states.CANCELED, "No active requesters with eviction intent.")
NO_FURTHER_RESPONDER: Final = _failure_outcome(
    "NoFurtherResponder", "All responders have completed without evicting the target."
)
AWAITING: Final = in_progress_outcome()
AWAITING_REPORT: Final = in_progress_outcome(
    "Target is evicted, but waiting for the last active responder update."
)
"""The pod is gone or terminal, and the Active responder has a little time left to say so."""
AWAITING_TARGET: Final = in_progress_outcome(*["Waiting for the target to appear."] * 2)
AWAITING_EVICTION: Final = in_progress_outcome(
    *["waiting for an Eviction to report on progress"] * 2
)


def outcome_for_requests(conditions: Iterable[Condition]) -> Outcome:
    """Return the Eviction's conditions to copy to its requests, by default AwaitingEviction."""
    conditions = tuple(conditions)
    return Outcome(
        _condition_value(conditions, ConditionType.TARGET_EVICTED)
        or AWAITING_EVICTION.target_evicted,
        _condition_value(conditions, ConditionType.FAILED) or AWAITING_EVICTION.failed,
    )


def _condition_value(conditions: Iterable[Condition], type_: str) -> ConditionValue | None:
    condition = condition_of(conditions, type_)
    if condition is None:
        return None
    return ConditionValue(condition.status, condition.reason, condition.message)


def build_conditions(
    outcome: Outcome, stored: Iterable[Condition], now: datetime
) -> tuple[Condition, Condition]:
    """Build Failed and TargetEvicted, keeping the transition time of an unchanged status."""
    stored = tuple(stored)
    return (
        _build_condition(ConditionType.FAILED, outcome.failed, stored, now),
        _build_condition(ConditionType.TARGET_EVICTED, outcome.target_evicted, stored, now),
    )


def _build_condition(
    type_: ConditionType, value: ConditionValue, stored: Iterable[Condition], now: datetime
) -> Condition:
    status, reason, message = value
    time: datetime | None = now
    before = condition_of(stored, type_)
    if before and before.status == status and before.last_transition_time not in (None, ZERO):
        time = before.last_transition_time
    return Condition(type_, status, last_transition_time=time, reason=reason, message=message)


def conditions_changed(planned: Iterable[Condition], stored: Iterable[Condition]) -> bool:
    """Whether the planned and stored conditions differ in status, reason or message."""
    stored = tuple(stored)
    return any(
        _condition_value((condition,), condition.type) != _condition_value(stored, condition.type)
        for condition in planned
    )
