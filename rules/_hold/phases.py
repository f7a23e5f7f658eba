"""The phases of a hold, and every change to its record.

The gate, the controller and the commands all ask :func:`decide_hold`. Attempts to evict the pod go
through :func:`record_attempt`, and the controller ends holds with :func:`review_hold`.
"""

from collections.abc import Collection, Mapping
from datetime import datetime, timedelta
from enum import Enum, auto
from typing import Any, Final, NamedTuple

from msgspec.structs import replace

from rules._hold.conditions import NOT_PROBED, PROBES_OFF, WaitingPod, busy_policies
from rules._hold.limits import DEFAULT_WAIT_LIMIT, WaitDecision, decide_wait
from rules._hold.node import NodeState
from rules._hold.record import (
    PROBE_LIFETIME,
    RELEASE_ANNOTATION,
    WAIT_RETRY_WINDOW,
    Clocks,
    ConditionKind,
    EvictionHold,
    HoldStatus,
    Phase,
    caller_digest,
    is_recent,
)
from rules.node_drain import NodeDrainState
from rules.policies import HttpGet
from rules.request_metadata import RETRY_WINDOW
from rules.texts import truncate
from rules.times import ZERO, format_duration

_RARE_RECORD: Final = timedelta(minutes=5)
"""How often retries are recorded during a wait, which may last for hours."""
_FREQUENT_RECORD: Final = timedelta(seconds=30)
"""How often they are recorded while :data:`MET_TIME` without one would clear a clock."""
_PROBE_RENEWAL: Final = timedelta(seconds=4)
"""The age at which a stored yes is written again."""
MET_TIME: Final = timedelta(minutes=1)
"""A clock is cleared when its conditions have been met for this long without a call."""
MAINTENANCE_GAP: Final = timedelta(hours=2) + _RARE_RECORD
"""Calls at most two hours apart belong to one maintenance. The last one may not be recorded."""
_REQUEST_DELAY: Final = timedelta(seconds=15)
"""How long after a call the gate's request may still be missing from the controller's cache."""
_WAIT_KINDS: Final = frozenset({ConditionKind.TIME, ConditionKind.WORK})
_MAX_TEXT: Final = 1024
_RESPONDING_REASON: Final = "the pod waits for a slot or for its responders"


class Step(Enum):
    HOLD = auto()
    """A policy holds a call or a request."""
    AWAIT = auto()
    """The gate denies a call until the pod has a slot and its responders have finished."""
    ADMIT = auto()
    """The gate admits a call."""
    PROCEED = auto()
    """No policy holds a request."""
    START = auto()
    """The controller sees that the pod waits for a slot or for its responders."""
    FINISH = auto()
    """It sees that the pod does not."""
    GIVE_UP = auto()
    LEAVE = auto()


_N, _W, _R, _L, _A, _G = Phase
TRANSITIONS: Final[Mapping[Phase, Mapping[Step, Phase]]] = {
    phase: dict(zip(Step, row, strict=True))
    for phase, row in {
        # HOLD, AWAIT, ADMIT, PROCEED, START, FINISH, GIVE_UP, LEAVE
        Phase.NONE: (_W, _R, _N, _N, _R, _N, _N, _N),
        Phase.WAITING: (_W, _R, _L, _R, _W, _W, _A, _G),
        Phase.RESPONDING: (_W, _R, _L, _R, _R, _L, _A, _G),
        Phase.RELEASED: (_W, _R, _L, _L, _R, _L, _A, _G),
        Phase.ABANDONED: (_W, _R, _L, _R, _R, _A, _A, _G),
        Phase.GONE: (_G, _G, _G, _G, _G, _G, _G, _G),
    }.items()
}


class HoldInputs(NamedTuple):
    """What decides a hold, besides its record."""

    pod: WaitingPod | None
    """None if the pod has no work to protect."""
    node: NodeState = NodeState()
    cap: timedelta = DEFAULT_WAIT_LIMIT
    has_probes: bool = True
    is_disrupted: bool = False
    """Whether a responder may have stopped the pod serving, so a hold would prolong an outage."""


def decide_hold(hold: EvictionHold, inputs: HoldInputs, now: datetime) -> WaitDecision:
    """Decide whether policies hold the pod, if it is evicted at ``now``."""
    if inputs.pod is None:
        return WaitDecision("the pod is not running")
    now, hold = now.replace(microsecond=0), _resumed(hold, inputs.node, now)
    status = hold.status
    problem = (status.probe_problem or NOT_PROBED) if inputs.has_probes else PROBES_OFF
    if inputs.is_disrupted or is_recent(PROBE_LIFETIME, status.probe_passed_time, now):
        problem = ""
    decision = decide_wait(
        inputs.pod._replace(probe_problem=problem), status.clocks, inputs.cap, now
    )
    if inputs.is_disrupted:
        return decision.released("a responder may already have taken it out of service")
    if hold.is_overridden:
        return decision.released(f"its EvictionHold is annotated {RELEASE_ANNOTATION}")
    cause = inputs.node.release_cause(now)
    return decision.released(cause) if cause else decision


class Attempt(NamedTuple):
    """A ``pods/eviction`` call, or a request that stands for one."""

    step: Step
    inputs: HoldInputs
    caller: str = ""
    """The user's name. Empty for a request, which needs no retries."""
    has_gate_request: bool = False
    """Whether the gate's request records this caller's retries."""


def record_attempt(hold: EvictionHold, attempt: Attempt, now: datetime) -> EvictionHold:
    """Return the record after an attempt: ``hold`` itself if that is not worth a write."""
    now, decision = now.replace(microsecond=0), decide_hold(hold, attempt.inputs, now)
    resumed = _resumed(hold, attempt.inputs.node, now)
    old, caller = resumed.status, attempt.caller and caller_digest(attempt.caller)
    phase = TRANSITIONS[Phase(hold.status.phase)][Step.HOLD if decision.holds else attempt.step]
    if phase in (Phase.NONE, Phase.GONE):
        return hold
    new = replace(
        old,
        phase=phase.value,
        limit_time=decision.limit,
        expired=decision.is_expired,
        clocks=decision.clocks or old.clocks,
        requested=old.requested or not caller,
        deferred=old.deferred and decision.holds,
    )
    if not hold.is_open:
        new = _with_drain(replace(new, cordoned=False, autoscaler=False), attempt.inputs.node)
    reason = _RESPONDING_REASON if phase is Phase.RESPONDING else decision.message
    reason = truncate(reason, _MAX_TEXT)
    may_be_cleared = not decision.holds or (decision.probes and new.clocks.start_time)
    interval = _FREQUENT_RECORD if may_be_cleared and not attempt.has_gate_request else _RARE_RECORD
    is_call_due = caller and not is_recent(interval, old.callers.get(caller), now)
    is_reason_due = reason != old.reason and not is_recent(
        _FREQUENT_RECORD, old.last_call_time, now
    )
    if hold.is_stored and new == hold.status and not (is_call_due or is_reason_due):
        return hold
    if caller:
        recent = {k: at for k, at in old.callers.items() if is_recent(WAIT_RETRY_WINDOW, at, now)}
        name = truncate(attempt.caller, _MAX_TEXT)
        new = replace(new, callers=recent | {caller: now}, last_caller=name)
    return replace(resumed, status=replace(new, reason=reason, last_call_time=now))


def delays_scale_down(hold: EvictionHold, inputs: HoldInputs, now: datetime) -> bool:
    """Whether more than a probe holds the pod. Only a drain gets a probe asked."""
    return decide_hold(_with(hold, probe_passed_time=now), inputs, now).holds


def defer_scale_down(hold: EvictionHold, inputs: HoldInputs, now: datetime) -> EvictionHold:
    """Start the clocks for a drain that cluster-autoscaler is told to put off, or return ``hold``.

    This is no attempt: it opens no hold, so the pod is not probed and no probe's clock starts.
    """
    now = now.replace(microsecond=0)
    decision = decide_hold(_with(hold, probe_passed_time=now), inputs, now)
    if not (decision.holds and decision.clocks and inputs.pod) or hold.status.phase == Phase.GONE:
        return hold
    new = _resumed(hold, inputs.node, now)
    # The clock of a policy that lets the pod go would only be cleared again.
    names = busy_policies(inputs.pod, now) | {each.policy for each in new.status.clocks.policies}
    running = tuple(each for each in decision.clocks.policies if each.policy in names)
    new = _with(new, deferred=True, clocks=replace(decision.clocks, policies=running))
    if not hold.is_open:
        reason = truncate(f"cluster-autoscaler skips the node: {decision.message}", _MAX_TEXT)
        new = _without_clocks(new, {ConditionKind.PROBE})
        new = _with(
            new,
            phase=Phase.ABANDONED.value,
            reason=reason,
            limit_time=decision.limit,
            expired=False,
        )
    return hold if hold.is_stored and new == hold else new


def needed_probes(hold: EvictionHold, inputs: HoldInputs, now: datetime) -> tuple[HttpGet, ...]:
    """Return the endpoints whose answers are all that the pod still waits for."""
    return decide_hold(_with(hold, probe_passed_time=None), inputs, now).probes


def record_probe(hold: EvictionHold, problem: str, asked: datetime) -> EvictionHold:
    """Return the record with a probe's result, or ``hold`` itself. No ``problem`` means yes."""
    status = hold.status
    is_stored = is_recent(_PROBE_RENEWAL, status.probe_passed_time, asked)
    if not hold.is_open or (problem == status.probe_problem if problem else is_stored):
        return hold
    passed = None if problem else asked.replace(microsecond=0)
    return replace(hold, status=replace(status, probe_passed_time=passed, probe_problem=problem))


class Observation(NamedTuple):
    """What the controller knows about a pod with a record."""

    is_leaving: bool = False
    """Whether it is terminating, has finished or is gone."""
    node: NodeState = NodeState()
    is_requested: bool = False
    """Whether an open request stands for the caller, which then need not retry."""
    gate_call: datetime | None = None
    """The last call on the gate's request, while that is open."""
    awaits_responders: bool = False
    has_finished: bool = False
    """Whether its responders have finished, or its Eviction has failed."""
    met_since: Mapping[str, datetime] = {}
    """Since when each policy's conditions, apart from a probe, have been met."""
    is_busy: bool = False
    """Whether a policy has such a condition that is unmet, even one without a clock."""


def review_hold(
    hold: EvictionHold, seen: Observation, patience: timedelta, now: datetime
) -> EvictionHold | None:
    """Return the record as it should be without a new call, or None to delete it.

    ``patience`` is the time without a call after which a drain is given up; zero is never.
    """
    now = now.replace(microsecond=0)
    if seen.is_leaving:
        is_needed = any(
            is_recent(WAIT_RETRY_WINDOW, at, now) for at in hold.status.callers.values()
        )
        return _step(hold, Step.LEAVE, reason="the pod has left") if is_needed else None
    if hold.status.requested != seen.is_requested:
        hold = _with(hold, requested=seen.is_requested, last_call_time=now)
    last_call = max(hold.status.last_call_time or ZERO, seen.gate_call or ZERO)
    if seen.awaits_responders:
        hold = _step(hold, Step.START, reason=_RESPONDING_REASON)
    elif seen.has_finished or now - last_call >= _REQUEST_DELAY:
        hold = _step(hold, Step.FINISH, reason="the pod no longer waits for responders")
    if seen.is_requested:
        return hold
    if not seen.gate_call and (cause := _give_up_cause(hold, seen.node, patience, now)):
        hold = _without_clocks(hold, {ConditionKind.PROBE})
        if hold.status.phase == Phase.RELEASED:  # the override was for the drain that used it
            hold = _without_override(hold)
        hold = _step(hold, Step.GIVE_UP, reason=cause, probe_passed_time=None, probe_problem="")
    if hold.is_open or seen.node.drain is NodeDrainState.NONE:
        hold = replace(hold, status=_with_drain(hold.status, seen.node))
    hold = _without_met_clocks(_resumed(hold, seen.node, now), seen, now - last_call, now)
    if hold.status.clocks.policies or hold.status.clocks.start_time or seen.gate_call:
        return hold
    return hold if hold.is_open and now - last_call < MET_TIME else None


def _give_up_cause(hold: EvictionHold, node: NodeState, patience: timedelta, now: datetime) -> str:
    """Return why the drain of a pod without an open request has ended, or ""."""
    status = hold.status
    if not hold.is_open:
        return ""
    if not status.callers:
        return "its request has ended"
    if not patience:
        return ""
    if now - max(status.callers.values()) >= (silence := max(patience, WAIT_RETRY_WINDOW)):
        return f"the caller has not retried for {format_duration(silence)}"
    # cluster-autoscaler uncordons between its attempts.
    is_uncordoned = status.cordoned and not status.autoscaler and node.drain is NodeDrainState.NONE
    return f"node {hold.spec.node} was uncordoned" if is_uncordoned else ""


def _resumed(hold: EvictionHold, node: NodeState, now: datetime) -> EvictionHold:
    """Return the record without the clocks and the override of an earlier maintenance."""
    status = hold.status
    is_cordoned = status.cordoned and node.drain is not NodeDrainState.NONE
    is_awaited = status.requested or status.deferred or is_cordoned
    if is_awaited or now - (status.last_call_time or now) <= MAINTENANCE_GAP:
        return hold
    return _without_override(_with(hold, clocks=Clocks(), limit_time=None, expired=False))


def _without_met_clocks(
    hold: EvictionHold, seen: Observation, quiet: timedelta, now: datetime
) -> EvictionHold:
    """Clear the clocks of the policies that have let the pod go without a call."""
    clocks = hold.status.clocks
    if not clocks.start_time or quiet < (RETRY_WINDOW if seen.gate_call else MET_TIME):
        return hold
    met = {name for name, since in seen.met_since.items() if now - since >= MET_TIME}
    running = {each.policy for each in clocks.policies if each.condition != ConditionKind.PROBE}
    if running <= met and not seen.is_busy:
        hold = _without_clocks(hold, _WAIT_KINDS)
        return hold if seen.gate_call else _without_override(hold)
    # While another policy holds the pod, retries are recorded rarely.
    if hold.is_waiting and quiet < WAIT_RETRY_WINDOW:
        return hold
    kept = (c for c in clocks.policies if c.policy not in met or c.condition == ConditionKind.PROBE)
    hold = _with(hold, clocks=replace(clocks, policies=tuple(kept)))
    # Without any clock, a policy that is added would count from the start of the maintenance.
    return _without_clocks(hold, _WAIT_KINDS) if running and running <= met else hold


def _without_clocks(hold: EvictionHold, kinds: Collection[ConditionKind]) -> EvictionHold:
    clocks, is_probe = hold.status.clocks, ConditionKind.PROBE in kinds
    kept = tuple(each for each in clocks.policies if each.condition not in kinds)
    if is_probe:
        return _with(hold, clocks=Clocks(clocks.start_time, None, kept))
    new = Clocks(None, clocks.attempt_time if kept else None, kept)
    limit = hold.status.limit_time if kept else None
    return _with(hold, clocks=new, limit_time=limit, expired=False, deferred=False)


def _without_override(hold: EvictionHold) -> EvictionHold:
    kept = {k: v for k, v in hold.metadata.annotations.items() if k != RELEASE_ANNOTATION}
    return replace(hold, metadata=replace(hold.metadata, annotations=kept))


def _with_drain(status: HoldStatus, node: NodeState) -> HoldStatus:
    if node.drain is None:
        return status
    is_autoscaler = status.autoscaler or node.drain is NodeDrainState.AUTOSCALER
    return replace(status, cordoned=node.drain is not NodeDrainState.NONE, autoscaler=is_autoscaler)


def _step(hold: EvictionHold, step: Step, **changes: Any) -> EvictionHold:
    """Take a step. ``changes`` apply only if it leads to another phase."""
    phase = TRANSITIONS[Phase(hold.status.phase)][step]
    return hold if phase == hold.status.phase else _with(hold, phase=phase.value, **changes)


def _with(hold: EvictionHold, **changes: Any) -> EvictionHold:
    return replace(hold, status=replace(hold.status, **changes))
