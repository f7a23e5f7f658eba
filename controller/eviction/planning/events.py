"""Derive Events from a status update, so that only the leader that wrote it records them."""

from collections.abc import Iterator
from typing import Final

from cluster.event import Event, EventLevel
from controller.eviction.planning.conditions import CANCELED
from rules.model.api import (
    EVICTOR,
    ConditionStatus,
    ConditionType,
    EvictionStatus,
    ResponderState,
    TargetResponder,
)
from rules.model.lifecycle.states import HEARTBEAT_DEADLINE, is_final
from rules.model.lifecycle.turns import has_responders
from rules.model.policies import SURGE_RESPONDER
from rules.text.texts import truncate

_QUIET_RESPONDERS: Final = frozenset({EVICTOR, SURGE_RESPONDER})
"""Their turns and their success are not notable. Surge has Events of its own."""
_MAX_MESSAGE: Final = 600
"""Characters quoted of a responder's message, which may have 4000."""


def eviction_denied_event(refusal: str) -> Event:
    return Event("EvictionRefused", refusal, is_warning=True)


def status_change_events(before: EvictionStatus, after: EvictionStatus) -> Iterator[Event]:
    states = {responder.name: responder.state for responder in before.target_responders}
    messages = {report.name: report.message or "" for report in after.responders}
    has_ended = is_final(after.conditions, ())
    for responder in after.target_responders:
        if states.get(responder.name) != responder.state:
            last_message = messages.get(responder.name, "")
            yield from _responder_events(responder, last_message, has_ended=has_ended)
    if has_ended and not is_final(before.conditions, ()):
        yield from _outcome_events(after)


def _responder_events(
    responder: TargetResponder, last_message: str, *, has_ended: bool
) -> Iterator[Event]:
    name = responder.name
    level = EventLevel.ALL if name in _QUIET_RESPONDERS else EventLevel.NOTABLE
    if responder.state == ResponderState.ACTIVE:
        yield Event("ResponderActive", f"Responder {name} is active.", level)
    elif responder.state == ResponderState.COMPLETED:
        # A responder that gives up completes too. Only its message tells the difference.
        quote = f" Its last message: {truncate(last_message, _MAX_MESSAGE)}" if last_message else ""
        yield Event("ResponderCompleted", f"Responder {name} has completed.{quote}", level)
    elif responder.state == ResponderState.INTERRUPTED and has_ended:
        message = f"The eviction has ended before responder {name} reported its completion."
        yield Event("ResponderInterrupted", message, level)
    elif responder.state == ResponderState.INTERRUPTED:
        minutes = HEARTBEAT_DEADLINE.seconds // 60
        message = f"Responder {name} timed out after {minutes} minutes without a heartbeat."
        yield Event("ResponderInterrupted", message, is_warning=True)


def _outcome_events(after: EvictionStatus) -> Iterator[Event]:
    """Yield the Event for an Eviction that succeeded, was canceled or failed."""
    level = EventLevel.NOTABLE if has_responders(after) else EventLevel.ALL
    for condition in after.conditions:
        message = f"{condition.reason}: {condition.message}"
        if condition.status != ConditionStatus.TRUE:
            continue
        if condition.type == ConditionType.TARGET_EVICTED:
            names = {each.name for each in after.target_responders}
            is_quiet = names <= _QUIET_RESPONDERS
            yield Event("EvictionSucceeded", message, EventLevel.ALL if is_quiet else level)
        elif condition.reason == CANCELED.failed.reason:
            yield Event("EvictionCanceled", message, level)
        elif condition.type == ConditionType.FAILED:
            yield Event("EvictionFailed", message, is_warning=True)
