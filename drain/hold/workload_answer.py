"""What ``wait.keepAvailable`` stores in a pod's record.

The gate sees only one pod. The leader sees the whole workload, and answers in ``status.workload``.
"""

from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from msgspec.structs import replace

from drain.hold.clock import MET_TIME, note_conditions, reset_clocks, without_clocks
from drain.hold.conditions import policy_waits
from drain.hold.phases import HoldInputs, decide_hold, note_inputs
from drain.time_limits import truncate_keeping_limit
from rules.model.hold_record import (
    LAPSE_TIME,
    MAX_TEXT,
    ConditionKind,
    EvictionHold,
    LastPlace,
    PolicyClock,
    Protection,
    WorkloadStatus,
    is_recent,
)

_TURN_RENEWAL: Final = timedelta(seconds=4)
"""The age at which a stored turn is written again."""
_BRIEF_ROOM: Final = timedelta(seconds=15)
"""A running drain fills a free place sooner. Recording that would cost two writes per held pod."""
_LAST_CHECK: Final = timedelta(seconds=4)
"""The gate ends a pod's last place by itself, so the leader checks the pod this long before."""
_FREE_REASON: Final = "keepAvailable lets the pod go at the next attempt"
"""Only an attempt ends the phase Waiting, so commands show the pod as held until then."""
_UNUSED_TURN: Final = "the pod was not evicted while its workload could spare it"
_SURGE_REASON: Final = "keepAvailable asks surge for a replacement at the next attempt"


def concerns_workload(hold: EvictionHold) -> bool:
    """Whether the leader must follow the pod's workload for this record."""
    return hold.is_kept_available or hold.status.workload.awaits_replacement


def wants_turn(hold: EvictionHold, inputs: HoldInputs, now: datetime) -> bool:
    """Whether nothing but a turn keeps the pod from being evicted."""
    if is_idle(hold):
        return False  # it could not use a turn, which costs a write every few seconds
    stored, workload = hold.status.workload, WorkloadStatus()
    if stored.takes_turns:  # a pod that goes last can still use a turn after its atMost
        workload = WorkloadStatus(protection=Protection.TURNS, last=stored.last)
    without_turn = hold.with_status(workload=workload)
    return hold.is_open and decide_hold(without_turn, inputs, now).awaits_workload


def is_idle(hold: EvictionHold) -> bool:
    """Whether the pod waits for nothing but the next run of a stopped command."""
    return _is_stopped(hold) and bool(hold.status.workload.name) and not hold.has_availability_clock


def _is_stopped(hold: EvictionHold) -> bool:
    """Whether the pod has had only requests, which have ended. No retry is then on its way."""
    return not (hold.status.requested or hold.status.deferred or hold.status.callers)


def availability_limit(inputs: HoldInputs) -> timedelta:
    """Return the longest ``atMost`` of the pod's ``keepAvailable`` policies, within the cap."""
    waits = policy_waits(inputs.pod.policies if inputs.pod else ())
    limits = (wait.at_most for wait in waits if ConditionKind.AVAILABILITY in wait.kinds)
    return min(max(limits, default=timedelta()), inputs.cap)


class WorkloadAnswer(NamedTuple):
    workload: str
    protection: Protection
    has_turn: bool = False
    size: int = 0
    """With a turn, the number of pods that the workload must have again after the eviction."""
    problem: str = ""
    """Why a pod that wants a turn has none."""
    ready: int = 0
    """The workload's ready pods. After a turn, the place is free when as many are ready again."""
    room_since: datetime | None = None
    """Since when the workload has had a free place, which another pod may get first."""
    may_go_down: bool = False
    """Whether the workload has no ready pod left if this wait ends without success."""
    is_tied: bool = False
    """Whether the pod is one of several, and can return only to its node."""
    last: LastPlace | None = None
    is_replaced: bool = False
    """Whether surge has left the pod to its eviction, and has kept a replacement that is ready."""
    is_handed_over: bool = False
    """Whether surge has ended without a ready replacement."""

    @property
    def is_for_only_pod(self) -> bool:
        """Whether the answer is right only if the workload's owner wants no other pod."""
        return self.protection in (Protection.SURGE, Protection.NONE) and not self.is_replaced

    @property
    def may_go_last(self) -> bool:
        return self.may_go_down or self.is_tied

    def with_causes(self, causes: Sequence[str]) -> WorkloadAnswer:
        """Add why replacements are missing or unready, if the pod waits for one."""
        if self.is_replaced or not (self.problem or self.protection is Protection.SURGE):
            return self
        return self._replace(problem="; ".join(filter(None, (self.problem, *causes))))


def needs_fresh_facts(hold: EvictionHold, answer: WorkloadAnswer, now: datetime) -> bool:
    """Whether storing the answer would let the pod go, or go on letting it. No cache decides that.

    A clock beside "left to the PDB" means that the gate has not found the PDB.
    """
    stored, now = hold.status.workload, now.replace(microsecond=0)
    workload = _next_status(stored, answer, now)
    is_disputed = stored.is_left_to_pdb and hold.has_availability_clock
    lets_pod_go = answer.has_turn or answer.is_replaced or workload.leaves_pod_alone(now)
    is_released = lets_pod_go and (workload != stored or is_disputed)
    return is_released or _may_take_workload_down(stored, answer, now)


def _may_take_workload_down(stored: WorkloadStatus, answer: WorkloadAnswer, now: datetime) -> bool:
    """Whether an only pod stops taking turns, or is about to go after its node's other pods."""
    if not answer.is_for_only_pod:
        return False
    if stored.takes_turns:
        return True
    must_go_down = answer.protection is Protection.NONE or answer.is_handed_over
    is_ending = answer.last is None or answer.last.limit_time <= now + _LAST_CHECK
    return must_go_down and is_ending and stored.last_place(now) is not None


def record_answer(
    hold: EvictionHold, answer: WorkloadAnswer, inputs: HoldInputs, now: datetime
) -> EvictionHold:
    """Return the record with the leader's answer, or ``hold`` itself if it has that already."""
    stored, now = hold.status.workload, now.replace(microsecond=0)
    workload = _next_status(stored, answer, now)
    is_recorded = workload == stored and _note_room(hold, answer, inputs, now) == hold
    if not hold.is_open:
        return hold
    if is_recorded:
        return _without_wait_for_call(hold, inputs, now)
    new = reset_clocks(hold, now).with_status(workload=workload)
    # The time in which a pod only waited to go last must not count against a turn or a replacement.
    has_gained_protection = stored.protection == Protection.NONE != workload.protection
    if workload.leaves_pod_alone(now) or has_gained_protection:
        new = without_clocks(new, lambda clock: clock.is_availability)
    new = _note_room(note_inputs(new, inputs, now), answer, inputs, now)
    decision = decide_hold(new, inputs, now)
    if not new.is_waiting or new.status.deferred or decision.is_provisional:
        return new
    is_free = not (decision.reason or decision.surge_until)
    reason = _FREE_REASON if is_free else truncate_keeping_limit(decision.message, MAX_TEXT)
    new = new.with_status(reason=reason, limit_time=decision.recorded_limit)
    return _without_wait_for_call(new, inputs, now, has_waited_for_turn=stored.takes_turns)


def _without_wait_for_call(
    hold: EvictionHold, inputs: HoldInputs, now: datetime, *, has_waited_for_turn: bool = False
) -> EvictionHold:
    """Reset the clock of a pod whose surge only awaits a call. That call starts both.

    A request needs no call, but the time in which its pod waited for a turn must not count either.
    A policy's conditions share its ``atMost``, so one with others needs a minute without a call.
    """
    status = hold.status
    if not (hold.is_waiting and status.workload.is_surged) or status.deferred:
        return hold
    if status.requested and not has_waited_for_turn:
        return hold
    decision = decide_hold(hold, inputs, now)
    if decision.holds or decision.goes_last or inputs.has_surge_ended or not decision.surge_until:
        return hold
    is_called = is_recent(MET_TIME, status.last_call_time, now)
    shared = {each.policy for each in status.clocks.policies if not each.is_availability}
    kept = shared if is_called else set()
    new = without_clocks(hold, lambda clock: clock.is_availability and clock.policy not in kept)
    if not new.has_availability_clock:
        new = new.with_status(reason=_SURGE_REASON, limit_time=None)
    return hold if new == hold else new


def _note_room(
    hold: EvictionHold, answer: WorkloadAnswer, inputs: HoldInputs, now: datetime
) -> EvictionHold:
    """A pod that only waits for its turn has met its condition, so a silence resets its clock."""
    if not (answer.problem or answer.protection is Protection.LAST):
        return hold
    if answer.protection is Protection.SURGE and not (inputs.pod and inputs.pod.workload):
        return hold  # the pod has crashed, so every other writer records its condition as met
    since = answer.room_since
    if since is not None and now - since < _BRIEF_ROOM and not _is_stopped(hold):
        return hold

    def is_met(clock: PolicyClock) -> bool | None:
        return since is not None if clock.is_availability else None

    return note_conditions(hold, is_met, (since or now).replace(microsecond=0))


def _next_status(stored: WorkloadStatus, answer: WorkloadAnswer, now: datetime) -> WorkloadStatus:
    status = WorkloadStatus(
        answer.workload, answer.protection.value, problem=answer.problem, last=answer.last
    )
    if stored.name != answer.workload:  # the stored counts may be those of a whole virtual cluster
        size, ready = min(stored.size, answer.ready), min(stored.ready, answer.ready)
        stored = replace(stored, size=size, ready=ready)
    if answer.has_turn:
        time = stored.turn_time if is_recent(_TURN_RENEWAL, stored.turn_time, now) else now
        return replace(status, turn_time=time, size=answer.size, ready=answer.ready)
    if status.takes_turns and is_recent(LAPSE_TIME, stored.turn_time, now):
        # The pod may have been evicted on the turn that is withdrawn here, so the size must stay.
        problem = answer.problem or _UNUSED_TURN
        return replace(
            status,
            turn_time=stored.turn_time,
            size=stored.size,
            ready=stored.ready,
            problem=problem,
        )
    if status.takes_turns and not answer.problem and stored.protection == status.protection:
        # The pod no longer asks for a turn. If its limit has passed, the Warning needs this reason.
        status = replace(status, problem=stored.problem)
    if stored.takes_turns and not stored.ready:
        return status  # an older release began this wait, and may have evicted pods since
    return replace(status, ready=max(stored.ready, answer.ready))


def record_replacement(hold: EvictionHold, *, is_ready: bool = True) -> EvictionHold:
    """Record that an evicted pod's workload has its size again, and perhaps its ready pods."""
    stored = hold.status.workload
    workload = replace(stored, size=0, ready=0 if is_ready else stored.ready)
    return hold if workload == stored else hold.with_status(workload=workload)
