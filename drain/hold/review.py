"""What becomes of a hold between calls: it follows the pod's requests, is given up, and ends."""

from datetime import datetime, timedelta
from typing import Final, NamedTuple

from drain.hold.autoscaler import end_pause
from drain.hold.clock import (
    LONGEST_SILENCE,
    MET_TIME,
    has_reached_limit,
    last_call_time,
    note_conditions,
    reset_clocks,
    start_clocks,
    without_clocks,
)
from drain.hold.drain import Drain, WithdrawalCause, describe_withdrawal, give_up_cause
from drain.hold.phases import (
    RARE_RECORD,
    RESPONDING_REASON,
    HoldInputs,
    Step,
    decide_hold,
    note_inputs,
    record_interval,
    take_step,
    with_drain,
)
from drain.time_limits import truncate_keeping_limit
from rules.model.hold_record import (
    MAX_TEXT,
    WAIT_RETRY_WINDOW,
    Clocks,
    EvictionHold,
    Phase,
    WorkloadStatus,
    is_recent,
)
from rules.text.times import ZERO

_REQUEST_DELAY: Final = timedelta(seconds=15)
"""How long after a call the gate's request may still be missing from the controller's cache."""
_CORDON_DELAY: Final = timedelta(seconds=15)
"""A cordon that the controller sees this soon after a call counts as that caller's."""
_FINISHED_REASON: Final = "the pod no longer waits for responders"


class OpenRequests(NamedTuple):
    """What a pod's active or queued EvictionRequests say."""

    awaits_responders: bool
    """False once the responders have finished, or the Eviction has failed."""
    gate_call: datetime | None = None
    """The last call on the gate's request. None if a request needs no retry by its caller."""


class StoppedCommand(NamedTuple):
    """A ``usher drain`` or ``usher evict`` whose request is withdrawn. It may be run again."""

    has_cordoned: bool
    is_replacement_starting: bool = False
    """Whether surge has added a replica for the pod, and its new pod is not ready."""


class Observation(NamedTuple):
    """What the controller knows about a pod with a record."""

    inputs: HoldInputs = HoldInputs(None)
    """Not needed for a pod that is leaving, or whose request needs no retry."""
    is_leaving: bool = False
    """Whether it is terminating, has finished or is gone."""
    requests: OpenRequests | None = None
    is_withdrawn: bool = False
    """Whether the gate's request has been withdrawn."""
    is_usher_paused: bool = False
    """Whether ``usher pause`` is in effect, so that no endpoint is asked."""
    stopped_command: StoppedCommand | None = None


class Withdrawal(NamedTuple):
    cause: WithdrawalCause
    reason: str


class Review(NamedTuple):
    hold: EvictionHold | None
    """The record as it should be, or None to delete it."""
    given_up: Withdrawal | None = None
    """Why this review has ended the drain of a caller that a policy held."""


def review_hold(
    hold: EvictionHold, seen: Observation, patience: timedelta, now: datetime
) -> Review:
    """``patience`` is the time without a call after which a drain is given up; zero is never."""
    now, given_up = now.replace(microsecond=0), None
    if seen.is_usher_paused and hold.is_open:
        hold = _without_old_availability_clocks(hold, now)
    if seen.is_leaving:
        hold = take_step(hold, Step.LEAVE, reason="the pod has left")
    elif seen.requests:  # the drain runs until they are withdrawn
        hold = _follow_requests(hold, seen.requests, seen, now)
    else:
        hold = _follow_calls(hold, seen, now)
        hold, given_up = _end_stopped_drain(hold, seen, patience, now)
    return Review(hold if _is_needed(hold, seen, now) else None, given_up)


def may_have_missed_cordon(hold: EvictionHold, now: datetime) -> bool:
    """The gate records no cordon if it cannot read the node. An uncordon would then end nothing."""
    is_called = any(is_recent(_CORDON_DELAY, time, now) for time in hold.status.callers.values())
    return hold.is_waiting and is_called and not hold.status.cordoned


def _is_needed(hold: EvictionHold, seen: Observation, now: datetime) -> bool:
    """A record exists while its drain runs or a clock is left. Otherwise it is deleted."""
    status = hold.status
    workload = status.workload
    if workload.awaits_replacement and is_recent(LONGEST_SILENCE, workload.turn_time, now):
        return True  # its workload counts the pod as unavailable until it is replaced
    match status.phase:
        case Phase.NONE:
            return False
        case Phase.GONE:  # a retry must not evict the pod's successor
            return any(is_recent(WAIT_RETRY_WINDOW, time, now) for time in status.callers.values())
        case Phase.ABANDONED:
            return bool(status.clocks.policies or seen.requests)
    return True


def _without_old_availability_clocks(hold: EvictionHold, now: datetime) -> EvictionHold:
    """No pod gets a turn during a pause. If the clocks ran on, all pods would go at its end."""
    start = now - MET_TIME
    return without_clocks(hold, lambda c: c.is_availability and (c.start_time or now) <= start)


def _follow_requests(
    hold: EvictionHold, requests: OpenRequests, seen: Observation, now: datetime
) -> EvictionHold:
    """Record an open request, or the last call on the gate's request, as a call."""
    status, is_requested = hold.status, requests.gate_call is None
    call = now if status.requested else requests.gate_call or now
    is_due = call - (status.last_call_time or ZERO) >= record_interval(status, now)
    if is_due or status.requested != is_requested:
        hold = reset_clocks(hold, call).with_status(requested=is_requested, last_call_time=call)
    hold = reset_clocks(hold, now)
    if requests.awaits_responders:
        hold = take_step(hold, Step.START, reason=RESPONDING_REASON)
    else:
        hold = take_step(hold, Step.FINISH, reason=_FINISHED_REASON)
    # Without retries, the controller's own attempts note the conditions.
    return hold if is_requested else _with_conditions(hold, seen, now)


def _follow_calls(hold: EvictionHold, seen: Observation, now: datetime) -> EvictionHold:
    """Bring the record of a pod without an open request up to date."""
    hold = reset_clocks(hold, now)
    if hold.status.requested:  # the request was a call until now
        hold = hold.with_status(requested=False, last_call_time=now)
    if may_have_missed_cordon(hold, now):
        hold = with_drain(hold, seen.inputs.node)
    may_get_request = is_recent(_REQUEST_DELAY, hold.status.last_call_time, now)
    if hold.status.phase == Phase.RESPONDING and not may_get_request:
        if seen.is_withdrawn and not _awaits_next_run(hold, seen):
            hold = _given_up(hold, "its request was withdrawn")
        else:
            hold = take_step(hold, Step.FINISH, reason=_FINISHED_REASON)
    return _without_idle_availability_clocks(_with_conditions(hold, seen, now), seen, now)


def _without_idle_availability_clocks(
    hold: EvictionHold, seen: Observation, now: datetime
) -> EvictionHold:
    """After a stop, the clock of ``keepAvailable`` runs only while a replacement is awaited.

    In any other time, a running command would have moved the pod, or started its surge. If that
    time counted, the next run could find the limit passed, and take the workload down.
    """
    status, command = hold.status, seen.stopped_command
    has_other_caller = status.deferred or status.last_call_time in status.callers.values()
    if command is None or has_other_caller or has_reached_limit(status, now):
        return hold
    if status.workload.is_surged and not command.is_replacement_starting:
        return without_clocks(hold, lambda clock: clock.is_availability)
    return without_clocks(hold, lambda clock: clock.is_availability and bool(clock.met_time))


def _awaits_next_run(hold: EvictionHold, seen: Observation) -> bool:
    """Whether a stopped command counts as a caller that has stopped retrying.

    Giving its drain up at once would reset a clock and undo a surge, and a loop of short runs would
    never end.
    """
    has_clock = any(clock.ends_with_drain for clock in hold.status.clocks.policies)
    workload = hold.status.workload
    has_progress = has_clock or workload.is_surged or workload.takes_turns
    return has_progress and seen.stopped_command is not None


def _with_conditions(hold: EvictionHold, seen: Observation, now: datetime) -> EvictionHold:
    clocks = hold.status.clocks
    if clocks.start_time and not clocks.policies:  # see first_hold
        if wanted := decide_hold(hold, seen.inputs, now).clocks:
            hold = hold.with_status(clocks=start_clocks(clocks, wanted, ""))
        else:
            hold = hold.with_status(clocks=Clocks(), limit_time=None)
    hold = note_inputs(hold, seen.inputs, now)
    if seen.is_usher_paused and seen.inputs.has_probes:  # the endpoint may have turned to yes
        hold = note_conditions(hold, lambda clock: True if clock.is_probe else None, now)
    return _with_remaining_limit(hold, seen.inputs, now)


def _with_remaining_limit(hold: EvictionHold, inputs: HoldInputs, now: datetime) -> EvictionHold:
    """After the reset of one policy's clock, show the limit that the other clocks give."""
    if not hold.is_waiting or hold.status.limit_time or not hold.status.clocks.policies:
        return hold
    decision = decide_hold(hold, inputs, now)
    if decision.is_provisional or decision.is_end_unknown or not decision.holds:
        return hold
    reason = truncate_keeping_limit(decision.message, MAX_TEXT)
    return hold.with_status(limit_time=decision.limit, reason=reason)


def _end_stopped_drain(
    hold: EvictionHold, seen: Observation, patience: timedelta, now: datetime
) -> tuple[EvictionHold, Withdrawal | None]:
    status = hold.status
    if status.deferred:
        is_renewed = hold.is_waiting and last_call_time(status, now) == now
        return hold if is_renewed else end_pause(hold, seen.inputs, now), None
    if not hold.is_open:
        return hold, None
    calls = list(status.callers.values())
    if (command := seen.stopped_command) and _awaits_next_run(hold, seen):
        if command.has_cordoned and not status.cordoned:
            # Only from now on does the controller read the node uncached.
            return hold.with_status(cordoned=True), None
        calls.append(status.last_call_time or ZERO)
    if not calls:
        return _given_up(hold, "its request has ended"), None
    # Retries are recorded rarely, so the last one may have come this late.
    drain = Drain(max(calls) + RARE_RECORD, status.cordoned, status.autoscaler)
    node = seen.inputs.node.drain
    if not patience:  # an uncordon ends only a command's drain, but no record may stay forever
        patience, node = LONGEST_SILENCE, None if status.callers else node
    if (cause := give_up_cause(drain, node, patience, now)) is None:
        return hold, None
    reason = describe_withdrawal(cause, hold.spec.node, patience)
    held_caller = hold.is_waiting and bool(status.callers)
    return _given_up(hold, reason), Withdrawal(cause, reason) if held_caller else None


def _given_up(hold: EvictionHold, reason: str) -> EvictionHold:
    """End the drain, and with it the leader's checks of the pod's endpoint and workload."""
    if hold.status.phase == Phase.RELEASED:  # an override was for the drain that used it
        hold = hold.without_override()
    hold = without_clocks(hold, lambda clock: clock.ends_with_drain)
    hold = hold.with_status(probe_passed_time=None, probe_problem="", workload=WorkloadStatus())
    return take_step(hold, Step.GIVE_UP, reason=reason)
