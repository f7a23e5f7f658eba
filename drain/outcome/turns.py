"""How each responder's turn has ended, for a pod that has left."""

from collections.abc import Iterator
from datetime import timedelta
from enum import StrEnum
from itertools import pairwise
from typing import NamedTuple

from drain.outcome.departure import Departure
from rules.model.api import (
    EVICTOR,
    EvictionStatus,
    ResponderState,
    ResponderStatus,
    TargetResponder,
    Time,
)
from rules.model.lifecycle.reports import GAVE_UP_PREFIX
from rules.model.lifecycle.states import sort_responders


class TurnEnd(StrEnum):
    COMPLETED = "completed"
    GAVE_UP = "gave-up"
    TIMED_OUT = "timed-out"
    INTERRUPTED = "interrupted"
    """The pod has left, or its Eviction has ended, during the turn."""
    NOT_STARTED = "not-started"


class EndedTurn(NamedTuple):
    responder: str
    end: TurnEnd = TurnEnd.NOT_STARTED
    took: timedelta = timedelta()
    message: str = ""
    completion_time: Time | None = None


def ended_turns(departure: Departure) -> list[EndedTurn]:
    """Return the turns in their order, and then the pod's responders that its Eviction lacks."""
    status = departure.eviction.status if departure.eviction else EvictionStatus()
    turns = {turn.responder: turn for turn in _turns_in(status, departure)}
    missing = [EndedTurn(name) for name in departure.responders if name not in turns]
    return [*turns.values(), *missing]


def _turns_in(status: EvictionStatus, departure: Departure) -> Iterator[EndedTurn]:
    reports = {report.name: report for report in status.responders}
    ordered = [*sort_responders(status.target_responders), TargetResponder()]
    for responder, following in pairwise(ordered):
        if responder.name == EVICTOR:
            continue
        report = reports.get(responder.name, ResponderStatus())
        handover = reports.get(following.name, ResponderStatus()).start_time
        end_time = report.completion_time or handover or departure.time
        yield EndedTurn(
            responder.name,
            _turn_end(responder, report, is_handed_over=handover is not None),
            max(end_time - (report.start_time or end_time), timedelta()),
            report.message or "",
            report.completion_time,
        )


def _turn_end(
    responder: TargetResponder, report: ResponderStatus, *, is_handed_over: bool
) -> TurnEnd:
    if report.completion_time:
        has_given_up = (report.message or "").startswith(GAVE_UP_PREFIX)
        return TurnEnd.GAVE_UP if has_given_up else TurnEnd.COMPLETED
    if responder.state == ResponderState.INACTIVE:
        return TurnEnd.NOT_STARTED
    # Only a timeout passes an unfinished turn on to the next responder.
    return TurnEnd.TIMED_OUT if is_handed_over else TurnEnd.INTERRUPTED
