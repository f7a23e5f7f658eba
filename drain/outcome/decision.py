"""Decide whether a pod that has left went prepared.

A responder may delete its own pod, so a completion counts even if it comes after the deletion.
It does not count after a release or a deadline, which evict the pod whatever its responders do.
"""

from collections.abc import Sequence
from enum import StrEnum
from itertools import chain
from typing import Final, NamedTuple

from drain.disruption.surge import AWAITS_EVICTION, REPLACED_MESSAGE
from drain.hold.responders import has_disruption_started, may_disrupt
from drain.outcome.departure import Cause, Departure
from drain.outcome.turns import EndedTurn, TurnEnd, ended_turns
from rules.model.api import Time
from rules.model.hold_record import (
    LAPSE_TIME,
    HoldStatus,
    PolicyClock,
    Protection,
    is_recent,
)
from rules.model.lifecycle.reports import GAVE_UP_PREFIX
from rules.model.lifecycle.states import PROCESSED
from rules.model.policies import SURGE_RESPONDER
from rules.text.texts import printable, truncate

_MAX_MESSAGE: Final = 600
"""Characters quoted of a responder's message, which may have 4000."""
_FAILURES: Final = {TurnEnd.GAVE_UP: "gave up", TurnEnd.TIMED_OUT: "timed out"}


class Outcome(StrEnum):
    PREPARED = "prepared"
    UNPREPARED = "unprepared"
    NOT_REPLACED = "not-replaced"
    """It went without a ready replacement, because surge could not start one."""


class Verdict(NamedTuple):
    outcome: Outcome
    reason: str = ""
    """Why it did not go prepared, as a clause."""


def decide_outcome(departure: Departure) -> Verdict:
    turns = ended_turns(departure)
    own_turns = [turn for turn in turns if may_disrupt([turn.responder])]
    surge = _awaited_surge(departure, turns)
    unmet = _unmet_policies(departure)
    reasons = [_describe_failure(turn) for turn in own_turns if turn.end in _FAILURES]
    if _has_reached_limit(departure, unmet, surge):
        reasons.insert(0, f"the limit of {_expired_policy(departure, unmet)} ended the wait")
    elif awaited := _awaited_policy(departure, unmet) or _awaited_replacement(departure, surge):
        reasons.insert(0, _describe_interruption(departure, awaited))
    if not reasons and (responder := _awaited_responder(departure, own_turns)):
        reasons.append(_describe_interruption(departure, responder))
    if reasons:
        return Verdict(Outcome.UNPREPARED, printable("; ".join(reasons)))
    if surge and surge.end in _FAILURES:
        return Verdict(Outcome.NOT_REPLACED, printable(_describe_failure(surge)))
    if _status(departure).workload.protection == Protection.NONE:
        return Verdict(Outcome.NOT_REPLACED, "surge is off, or does not support its workload")
    return Verdict(Outcome.PREPARED)


def awaits_reports(departure: Departure) -> bool:
    """Whether a responder may still report, and so change the outcome."""
    followed = departure.followed
    if followed is None or followed.has_ended or _is_forced(departure):
        return False
    responders = followed.last_version.status.target_responders
    waiting = {each.name for each in responders if each.state not in PROCESSED}
    turns = ended_turns(departure)
    return any(turn.responder in waiting and not turn.completion_time for turn in turns)


def _status(departure: Departure) -> HoldStatus:
    return departure.hold.status if departure.hold else HoldStatus()


def _is_forced(departure: Departure) -> bool:
    return departure.is_released or departure.has_missed_deadline


def _is_disrupted(departure: Departure) -> bool:
    return departure.eviction is not None and has_disruption_started(departure.eviction)


def _unmet_policies(departure: Departure) -> list[str]:
    """Name the policies with an unmet condition. An only pod's replacement is judged apart."""
    status = _status(departure)
    workload = status.workload

    def is_met(clock: PolicyClock) -> bool:
        # The gate may have admitted the call on a yes that has just lapsed.
        if clock.is_probe and is_recent(LAPSE_TIME, status.probe_passed_time, departure.time):
            return True
        if clock.is_availability and not workload.takes_turns and workload.protection:
            return True
        if clock.is_availability and is_recent(LAPSE_TIME, workload.turn_time, departure.time):
            return True
        return clock.met_time is not None

    if departure.cause.has_finished:
        return []
    return [clock.policy for clock in status.clocks.policies if not is_met(clock)]


def _awaited_surge(departure: Departure, turns: Sequence[EndedTurn]) -> EndedTurn | None:
    """Return surge's turn, if the pod needed a replacement and has not got one."""
    status = _status(departure)
    is_unmet = any(each.is_availability and not each.met_time for each in status.clocks.policies)
    is_needed = SURGE_RESPONDER in departure.responders or (status.workload.is_surged and is_unmet)
    if not is_needed or departure.cause.has_finished:
        return None
    surges = (turn for turn in turns if turn.responder == SURGE_RESPONDER)
    turn = next(surges, EndedTurn(SURGE_RESPONDER))
    if turn.message == REPLACED_MESSAGE or status.workload.problem == AWAITS_EVICTION:
        return None
    if departure.cause is Cause.EVICTED:
        is_unneeded = turn.end is TurnEnd.COMPLETED and not _is_forced(departure)
        return None if is_unneeded else turn
    # A pod can stop so quickly after the scale-down that its Eviction ends before surge's report.
    return None if turn.end is TurnEnd.INTERRUPTED else turn


def _has_reached_limit(departure: Departure, unmet: Sequence[str], surge: EndedTurn | None) -> bool:
    status = _status(departure)
    limit = status.limit_time
    if unmet:
        return status.expired or (limit is not None and limit <= departure.time)
    if status.workload.is_surged:  # the limit can also pass after surge has given up
        return surge is not None and limit is not None and limit <= _end_of(surge, departure)
    # Probes and turns count as met once a responder has started.
    return status.expired and _is_disrupted(departure)


def _expired_policy(departure: Departure, unmet: Sequence[str]) -> str:
    clocks = _status(departure).clocks.policies
    checked_by_leader = (each.policy for each in clocks if each.ends_with_drain)
    return next(chain(unmet, checked_by_leader), "a policy")


def _end_of(turn: EndedTurn, departure: Departure) -> Time:
    return turn.completion_time or departure.time


def _awaited_policy(departure: Departure, unmet: Sequence[str]) -> str:
    """No policy applies once a responder may have taken the pod out of service."""
    hold = departure.hold
    if hold is None or departure.cause.has_finished or _is_disrupted(departure):
        return ""
    if unmet:
        return unmet[0]
    if hold.status.clocks.policies or hold.status.workload.name:
        return ""
    # A hold for a replacement that Usher would deny has no clock.
    was_deleted = hold.is_waiting and departure.cause is Cause.DELETED
    is_only_reason = hold.is_overridden and not departure.responders
    return "the end of its hold" if was_deleted or is_only_reason else ""


def _awaited_replacement(departure: Departure, surge: EndedTurn | None) -> str:
    """A release makes surge give up, although it might have replaced the pod."""
    if surge is None or (surge.end in _FAILURES and not departure.is_released):
        return ""
    return "a replacement"


def _awaited_responder(departure: Departure, turns: Sequence[EndedTurn]) -> str:
    if departure.cause is Cause.SUCCEEDED:
        return ""
    for turn in turns:
        is_late = _is_forced(departure) and _end_of(turn, departure) > departure.time
        if turn.end is not TurnEnd.COMPLETED or is_late:
            return f"responder {turn.responder}"
    return ""


def _describe_interruption(departure: Departure, awaited: str) -> str:
    if departure.has_missed_deadline:
        return f"a deadline ended the wait for {awaited}"
    if departure.cause is Cause.FAILED:
        return f"it failed while it waited for {awaited}"
    is_released = departure.is_released and departure.cause is Cause.EVICTED
    return f"it was {'released' if is_released else departure.cause} while it waited for {awaited}"


def _describe_failure(turn: EndedTurn) -> str:
    text = f"responder {turn.responder} {_FAILURES[turn.end]}"
    message = turn.message.removeprefix(GAVE_UP_PREFIX).strip()
    return f"{text}: {truncate(message, _MAX_MESSAGE)}" if message else text
