"""The responder state machine, shared by the rules and the controller.

Responders run in the order of :func:`sort_responders`, with one Active at a time. When it reaches a
processed state, the next becomes Active in the same write. After a *final* write, which sets
TargetEvicted or Failed to True, no responder is Active.
Source: ``EvictionStatus`` in v1alpha1/types.go and pkg/apis/lifecycle/validation, 1.37.2.
"""

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from msgspec import Struct

from rules.model.api import (
    MAX_TARGET_RESPONDERS,
    Condition,
    ConditionStatus,
    ConditionType,
    EvictionStatus,
    ResponderState,
    ResponderStatus,
    TargetResponder,
)
from rules.text.memoize import memoized
from rules.text.times import add_duration, format_time

HEARTBEAT_DEADLINE: Final = timedelta(minutes=20)
"""A responder may be interrupted after this long without a heartbeat (types.go, ``state``)."""
CLOCK_SKEW: Final = timedelta(seconds=30)
"""The tolerated difference between a client's clock and the API server's."""
MAX_EXPECTED_COMPLETION: Final = timedelta(days=10 * 365)
"""How far ahead a responder may expect to complete."""
HEARTBEAT_SPACING: Final = timedelta(seconds=20)
"""The recommended minimum between heartbeats (types.go, ``heartbeatTime``)."""

EVICTION_INVALID: Final = "EvictionInvalid"
"""The Failed reason for an invalid target. It is final for an EvictionRequest too."""
CANCELED: Final = "CanceledDueToNoRequesters"
"""The Failed reason after all requesters have withdrawn."""
DEADLINE_EXCEEDED: Final = "DeadlineExceeded"
"""The Failed reason after a deadline. The upstream controller has no deadlines."""
FINAL_CONDITIONS: Final = (ConditionType.TARGET_EVICTED, ConditionType.FAILED)
"""The conditions that end an eviction when they are True."""

INACTIVE: Final[frozenset[str]] = frozenset({ResponderState.INACTIVE})
ACTIVE: Final[frozenset[str]] = frozenset({ResponderState.ACTIVE})
PROCESSED: Final[frozenset[str]] = frozenset(
    {ResponderState.INTERRUPTED, ResponderState.CANCELED, ResponderState.COMPLETED}
)
"""States that a responder reaches from Active and never leaves."""

ONLY_ONE_ACTIVE: Final = "only one responder may be 'Active' at a time"

TRANSITIONS: Final[Mapping[str, frozenset[str]]] = {
    ResponderState.INACTIVE: INACTIVE | ACTIVE,
    ResponderState.ACTIVE: ACTIVE | PROCESSED,
    **{state: frozenset({state}) for state in PROCESSED},
}
"""Each state's possible next states. :func:`allowed_responder_states` adds the ordering rules."""


def sort_responders(responders: Iterable[TargetResponder]) -> list[TargetResponder]:
    """Sort responders into the order in which they become Active.

    Higher priorities come first and unset ones last. Ties sort by domain labels from right to left,
    then by the name after the slash.
    """
    return sorted(responders, key=_priority_sort_key)


def _priority_sort_key(responder: TargetResponder) -> tuple[bool, int, tuple[list[str], str]]:
    priority = responder.priority
    return priority is None, -(priority or 0), _name_sort_key(responder.name)


@memoized
def _name_sort_key(name: str) -> tuple[list[str], str]:
    domain, _, key = name.partition("/")
    return domain.split(".")[::-1], key


def condition_of(conditions: Iterable[Condition], type_: str) -> Condition | None:
    """The first condition of that type; Kubernetes ignores duplicates."""
    for condition in conditions:
        if condition.type == type_:
            return condition
    return None


def is_condition_true(conditions: Iterable[Condition], type_: str) -> bool:
    condition = condition_of(conditions, type_)
    return condition is not None and condition.status == ConditionStatus.TRUE


def reverted_conditions(new: Sequence[Condition], old: Sequence[Condition]) -> list[Condition]:
    """The True TargetEvicted or Failed conditions that ``new`` undoes or gives another reason."""
    reverted = []
    for stored in old:
        if stored.status == ConditionStatus.TRUE and stored.type in FINAL_CONDITIONS:
            now = condition_of(new, stored.type)
            if now is None or now.status == ConditionStatus.FALSE or now.reason != stored.reason:
                reverted.append(stored)
    return reverted


def is_final(new: Sequence[Condition], old: Sequence[Condition]) -> bool:
    """Whether TargetEvicted or Failed is True, or was True before this update reverted it."""
    return (
        is_condition_true(new, ConditionType.TARGET_EVICTED)
        or is_condition_true(new, ConditionType.FAILED)
        or bool(reverted_conditions(new, old))
    )


class AllowedStates(NamedTuple):
    """The states that one responder may have after a write, and why."""

    states: frozenset[str]
    reason: str


_MUST_START: Final = AllowedStates(ACTIVE, "this responder is next in line")
_MUST_STAY_ACTIVE: Final = AllowedStates(ACTIVE, "this responder is being waited for")
_MUST_END: Final = AllowedStates(PROCESSED, "this responder must reach a final state")
_ENDED: Final = AllowedStates(PROCESSED, "the eviction has ended")
_ENDED_BEFORE_TURN: Final = AllowedStates(INACTIVE, "the eviction has ended")
_BEHIND_ACTIVE: Final = AllowedStates(INACTIVE, "a responder before it is still 'Active'")
_BEHIND_NEXT: Final = AllowedStates(INACTIVE, "a responder before it is next in line")
_NONE_ACTIVE: Final = AllowedStates(
    INACTIVE,
    "the stored status has no 'Active' responder, although the last one has not been processed "
    "and neither Failed nor TargetEvicted is True",
)


@memoized
def _allow_only_state(state: str) -> AllowedStates:
    if state in PROCESSED:
        return AllowedStates(frozenset({state}), "a processed responder keeps its state")
    return AllowedStates(frozenset({state}), "the turn has already passed to a later responder")


def _keep_states(stored: Sequence[TargetResponder], *, final: bool) -> list[AllowedStates]:
    """The allowed states of responders that can no longer get a turn."""
    return [
        AllowedStates(frozenset({each.state}), _ENDED.reason)
        if final and each.state not in PROCESSED
        else _allow_only_state(each.state)
        for each in stored
    ]


def allowed_responder_states(
    count: int,
    old: Sequence[TargetResponder],
    *,
    active: int | None,
    handing_over: bool,
    final: bool,
) -> list[AllowedStates]:
    """The states that each of ``count`` responders may have after a write, in processing order.

    ``old`` is the stored list in that order, or empty. ``active`` is the index of its Active entry,
    and ``handing_over`` says whether this write moves it. ``final`` says whether the eviction has
    ended.
    """
    behind = _BEHIND_ACTIVE if old and not handing_over else _BEHIND_NEXT
    waiting = [_ENDED_BEFORE_TURN if final else behind] * count
    next_in_line = _ENDED_BEFORE_TURN if final else _MUST_START
    if not old:
        return [next_in_line, *waiting[1:]]
    if active is None:
        ended = final or old[-1].state in PROCESSED
        return _keep_states(old, final=final) if ended else [_NONE_ACTIVE] * count
    processed = _keep_states(old[:active], final=final)
    if not handing_over:
        return [*processed, _ENDED if final else _MUST_STAY_ACTIVE, *waiting[active + 1 :]]
    return [*processed, _MUST_END, next_in_line, *waiting[active + 2 :]]


class ResponderTransition(Struct, frozen=True, gc=False):
    place: int
    """The index in ``status.targetResponders``."""
    responder: TargetResponder
    report: ResponderStatus | None
    """Its entry in ``status.responders``, None where that list lacks it."""
    expectation: AllowedStates
    on_course: bool
    """Whether its state is one of the expected ones."""


class StateTransition(NamedTuple):
    steps: Sequence[ResponderTransition]
    """In processing order."""
    final: bool


def state_transition(new: EvictionStatus, old: EvictionStatus) -> StateTransition | None:
    """Pair each responder's new state with the allowed ones; None if the lists are malformed.

    Other rules reject added, removed, duplicate and excess entries. State errors on top of those
    would only confuse.
    """
    targets, stored = new.target_responders, old.target_responders
    if targets == stored:
        targets = stored  # the common case; identity lets the code below skip work
    indexes = {responder.name: index for index, responder in enumerate(targets)}
    if len(indexes) != len(targets) or not 0 < len(targets) <= MAX_TARGET_RESPONDERS:
        return None
    if stored and not same_responder_names(targets, stored):
        return None
    final = is_final(new.conditions, old.conditions)
    before = sort_responders(stored)
    after = before if targets is stored else sort_responders(targets)
    active = _active_responder_index(before)
    handing_over = active is not None and after[active].state != ResponderState.ACTIVE
    expected = allowed_responder_states(
        len(after), before, active=active, handing_over=handing_over, final=final
    )
    reports = {report.name: report for report in new.responders}
    steps = [
        ResponderTransition(
            indexes[responder.name],
            responder,
            reports.get(responder.name),
            expectation,
            responder.state in expectation.states,
        )
        # When the last responder hands over, one expectation is left unused.
        for responder, expectation in zip(after, expected, strict=False)
    ]
    return StateTransition(steps, final)


def _active_responder_index(ordered: Sequence[TargetResponder]) -> int | None:
    for position, responder in enumerate(ordered):
        if responder.state == ResponderState.ACTIVE:
            return position
    return None


def same_responder_names(new: Sequence[TargetResponder], old: Sequence[TargetResponder]) -> bool:
    """Whether two lists of responders have the same length and names, in any order."""
    if new is old:
        return True
    names = {responder.name for responder in new}
    return len(new) == len(old) and names.issuperset([responder.name for responder in old])


def last_activity_time(report: ResponderStatus) -> datetime | None:
    """The time of the responder's last heartbeat, or else its start time."""
    return report.heartbeat_time or report.start_time


def is_within_clock_skew(instant: datetime, now: datetime) -> bool:
    return abs(instant - now) < CLOCK_SKEW


def heartbeat_deadline(heard: datetime) -> datetime:
    """The earliest time to interrupt a responder whose last heartbeat was at ``heard``."""
    return add_duration(heard, HEARTBEAT_DEADLINE - CLOCK_SKEW)


def clock_skew_message(now: datetime) -> str:
    """The error message for a timestamp that is too far from ``now``."""
    seconds = int(CLOCK_SKEW.total_seconds())
    return f"must be the present time, less than {seconds} s from {format_time(now)}"
