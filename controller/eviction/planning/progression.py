"""Decide when a responder's turn ends and which responder becomes Active next.

:mod:`rules.model.lifecycle.states` defines the valid transitions.
A responder is never activated twice.
Source: pkg/controller/evictionrequest of Kubernetes 1.38.0-beta.0.
"""

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime, timedelta
from enum import Enum, auto
from typing import Final, NamedTuple

from msgspec.structs import replace

from rules.model.api import EVICTOR, Eviction, ResponderState, ResponderStatus, TargetResponder
from rules.model.lifecycle.current_eviction import has_ended
from rules.model.lifecycle.states import HEARTBEAT_DEADLINE, PROCESSED, last_activity_time

SUSPENDED_TIMEOUT_RECHECK: Final = timedelta(minutes=1)
"""The requeue delay for an overdue responder while timeouts are suspended."""
COMPLETION_GRACE: Final = timedelta(seconds=5)
"""How long the active responder may still report completion after the pod has stopped
(``GracefulCompletionDelay``).
"""


class TargetState(Enum):
    """Whether the target pod still runs and has an active request. The first match applies."""

    GONE = auto()
    TERMINAL = auto()
    CANCELED = auto()
    """The pod is running and has no active request."""
    OPEN = auto()
    """The pod is running and has an active request."""

    @property
    def is_evicted(self) -> bool:
        """Whether the pod is gone or terminal."""
        return self in (TargetState.GONE, TargetState.TERMINAL)


class NextResponderStates(NamedTuple):
    """The next states of an Eviction's responders, in the order of their turns."""

    responders: tuple[TargetResponder, ...]
    requeue_after: timedelta | None = None
    """The time until the active responder times out, if there is one."""
    is_exhausted: bool = False
    """Whether all responders had finished before this step."""


def next_responder_states(
    ordered: Sequence[TargetResponder],
    reports: Mapping[str, ResponderStatus],
    situation: TargetState,
    *,
    terminal_time: datetime | None,
    now: datetime,
    counts_silence: bool,
) -> NextResponderStates:
    """Return the next states of the responders, which are given in processing order.

    ``terminal_time`` is when the pod stopped, if it has. Without ``counts_silence``, no responder
    of a running pod times out.
    """
    responders = tuple(ordered)
    if not responders or responders[-1].state in PROCESSED:
        return NextResponderStates(responders, is_exhausted=True)
    if situation == TargetState.OPEN:
        return _keep_or_advance_responder(responders, reports, now, counts_silence=counts_silence)
    active = _first_in_state(responders, ResponderState.ACTIVE)
    if active is None:
        return NextResponderStates(responders)  # inactive responders are no longer needed
    if situation == TargetState.CANCELED:
        return NextResponderStates(
            _with_responder_state(responders, active, ResponderState.CANCELED)
        )
    report = reports.get(responders[active].name)
    left = COMPLETION_GRACE - (now - (terminal_time or now))
    if report and report.completion_time is None and left > timedelta():
        return NextResponderStates(responders, left)
    return NextResponderStates(
        end_active_turn(responders, reports.values(), ResponderState.INTERRUPTED)
    )


def _keep_or_advance_responder(
    responders: tuple[TargetResponder, ...],
    reports: Mapping[str, ResponderStatus],
    now: datetime,
    *,
    counts_silence: bool,
) -> NextResponderStates:
    """Keep the current responder Active, or hand over to the next."""
    index = _first_in_state(responders, ResponderState.ACTIVE)
    if index is None:
        index = _first_in_state(responders, ResponderState.INACTIVE)
    if index is None:
        return NextResponderStates(responders)  # an invalid list: any update would be rejected
    report = reports.get(responders[index].name)
    last_activity = last_activity_time(report) if report else None
    left = HEARTBEAT_DEADLINE - (now - (last_activity or now))
    if not counts_silence:
        left = max(left, SUSPENDED_TIMEOUT_RECHECK)
    if report and report.completion_time is not None:
        state = ResponderState.COMPLETED
    elif left <= timedelta():
        state = ResponderState.INTERRUPTED
    else:
        return NextResponderStates(
            _with_responder_state(responders, index, ResponderState.ACTIVE), left
        )
    responders = _with_responder_state(responders, index, state)
    if index + 1 == len(responders):
        return NextResponderStates(responders)
    return NextResponderStates(
        _with_responder_state(responders, index + 1, ResponderState.ACTIVE), HEARTBEAT_DEADLINE
    )


def end_active_turn(
    ordered: Sequence[TargetResponder], reports: Iterable[ResponderStatus], state: ResponderState
) -> tuple[TargetResponder, ...]:
    """End the active responder's turn with ``state``, or Completed if it has reported that."""
    responders = tuple(ordered)
    active = _first_in_state(responders, ResponderState.ACTIVE)
    if active is None:
        return responders
    name = responders[active].name
    if any(report.name == name and report.completion_time is not None for report in reports):
        state = ResponderState.COMPLETED
    return _with_responder_state(responders, active, state)


def active_evictor_status(eviction: Eviction | None) -> ResponderStatus | None:
    """Return the evictor's status entry if it is Active and has not completed."""
    if eviction is None or has_ended(eviction) or eviction.status.observed_generation is None:
        return None
    states = {r.name: r.state for r in eviction.status.target_responders}
    if states.get(EVICTOR) != ResponderState.ACTIVE:
        return None
    entries = (report for report in eviction.status.responders if report.name == EVICTOR)
    stored = next(entries, None)
    return stored if stored and stored.completion_time is None and stored.start_time else None


def _first_in_state(responders: Sequence[TargetResponder], state: ResponderState) -> int | None:
    for position, responder in enumerate(responders):
        if responder.state == state:
            return position
    return None


def _with_responder_state(
    responders: tuple[TargetResponder, ...], position: int, state: ResponderState
) -> tuple[TargetResponder, ...]:
    responder = responders[position]
    if responder.state == state:
        return responders
    updated = replace(responder, state=state)
    return (*responders[:position], updated, *responders[position + 1 :])
