"""The phases of a hold, and what an attempt to evict the pod changes in its record.

The gate, the controller and the commands all ask :func:`decide_hold`. Attempts go through
:func:`record_attempt`. Between them, the controller calls :mod:`drain.hold.review`.
"""

from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from enum import Enum, auto
from typing import Any, Final, NamedTuple

from drain.hold.clock import (
    met_policies,
    note_conditions,
    reset_clocks,
    start_clocks,
    without_clocks,
    without_time_before,
)
from drain.hold.conditions import unmet_conditions
from drain.hold.limits import WaitDecision, decide_wait
from drain.hold.node import TOLERATE_ALL, NodeState
from drain.objects.node import NodeDrainState
from drain.objects.tolerations import Toleration
from drain.time_limits import truncate_keeping_limit
from rules.model.hold_record import (
    MAX_TEXT,
    OPEN_PHASES,
    PROBE_LIFETIME,
    RELEASE_ANNOTATION,
    WAIT_RETRY_WINDOW,
    EvictionHold,
    HoldStatus,
    Phase,
    PolicyClock,
    caller_digest,
    is_recent,
)
from rules.policy.conditions.condition import NO_TURN, NOT_PROBED, PROBES_OFF, WaitingPod
from rules.rule_parts.installation import DEFAULT_WAIT_LIMIT
from rules.text.texts import truncate

RARE_RECORD: Final = timedelta(minutes=5)
"""How often retries are recorded during a wait, which may last for hours."""
_FREQUENT_RECORD: Final = timedelta(seconds=30)
"""How often they are recorded while a minute without one would reset a clock, and while the
leader uses them to decide whose turn it is."""
_NEVER: Final = datetime.max.replace(tzinfo=UTC)
RESPONDING_REASON: Final = "the pod waits for its PDB or for its responders"


class Step(Enum):
    HOLD = auto()
    """A policy holds a call or a request, or Usher would deny the pod's replacement."""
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
    """The drain has stopped without evicting the pod."""
    LEAVE = auto()
    """The pod is terminating, has finished or is gone."""


class _Transition(NamedTuple):
    to: Phase
    sources: tuple[Phase, ...]


_TRANSITIONS: Final[Mapping[Step, _Transition]] = {
    Step.HOLD: _Transition(
        to=Phase.WAITING, sources=(Phase.NONE, Phase.RESPONDING, Phase.RELEASED, Phase.ABANDONED)
    ),
    Step.AWAIT: _Transition(
        to=Phase.RESPONDING, sources=(Phase.NONE, Phase.WAITING, Phase.RELEASED, Phase.ABANDONED)
    ),
    # A pod that was never held gets no record.
    Step.ADMIT: _Transition(
        to=Phase.RELEASED, sources=(Phase.WAITING, Phase.RESPONDING, Phase.ABANDONED)
    ),
    Step.PROCEED: _Transition(to=Phase.RESPONDING, sources=(Phase.WAITING, Phase.ABANDONED)),
    # Only an attempt checks the conditions, so these two steps do not end a wait.
    Step.START: _Transition(
        to=Phase.RESPONDING, sources=(Phase.NONE, Phase.RELEASED, Phase.ABANDONED)
    ),
    Step.FINISH: _Transition(to=Phase.RELEASED, sources=(Phase.RESPONDING,)),
    Step.GIVE_UP: _Transition(to=Phase.ABANDONED, sources=OPEN_PHASES),
    Step.LEAVE: _Transition(to=Phase.GONE, sources=(*OPEN_PHASES, Phase.ABANDONED)),
}


def next_phase(phase: Phase, step: Step) -> Phase:
    transition = _TRANSITIONS[step]
    return transition.to if phase in transition.sources else phase


def take_step(hold: EvictionHold, step: Step, **changes: Any) -> EvictionHold:
    """Change the phase; nothing else does. ``changes`` apply only if the step leads to another."""
    phase = next_phase(Phase(hold.status.phase), step)
    return hold if phase == hold.status.phase else hold.with_status(phase=phase.value, **changes)


class HoldInputs(NamedTuple):
    """What decides a hold, besides its record."""

    pod: WaitingPod | None
    """None if the pod has no work to protect."""
    node: NodeState = NodeState()
    cap: timedelta = DEFAULT_WAIT_LIMIT
    has_probes: bool = True
    is_disrupted: bool = False
    """Whether a responder may have stopped the pod serving, so a hold would prolong an outage."""
    has_surge_ended: bool = False
    pdb_problem: str = ""
    """Why the record's "left to the PDB" does not hold. See :func:`rests_on_pdb`."""
    tolerations: tuple[Toleration, ...] = TOLERATE_ALL
    """The pod's, if they decide whether its node is being drained. Only the controller has them."""
    trusted_since: datetime | None = None
    """When the API server's clock last jumped. No earlier time counts toward a limit."""
    replacement_denial: str = ""
    """Why Usher would deny the pod's replacement, with the remedy. Only the gate knows it."""


def rests_on_pdb(hold: EvictionHold, inputs: HoldInputs) -> bool:
    """Whether the pod may be released only after an uncached read has found its PDB."""
    is_protected = inputs.pod is not None and bool(inputs.pod.workload)
    return is_protected and hold.status.workload.is_left_to_pdb


def decide_hold(hold: EvictionHold, inputs: HoldInputs, now: datetime) -> WaitDecision:
    """Decide whether policies hold the pod, if it is evicted at ``now``."""
    if (denial := inputs.replacement_denial) and not reset_clocks(hold, now).is_overridden:
        return WaitDecision(denial, until=_NEVER, reason=denial, is_end_unknown=True)
    if inputs.pod is None:
        return WaitDecision("the pod is not running")
    now = now.replace(microsecond=0)
    hold = reset_clocks(hold, now)
    pod = _with_answers(inputs.pod, hold.status, inputs, now)
    clocks = without_time_before(hold.status.clocks, inputs.trusted_since)
    decision = decide_wait(pod, clocks, inputs.cap, now)
    cause = _release_cause(hold, inputs, now)
    if decision.awaits_workload and hold.status.workload.is_surged and not cause:
        # Surge is a responder, which can start only when no policy holds the pod.
        others = decide_wait(pod._replace(turn_problem=""), clocks, inputs.cap, now)
        message = others.message if others.reason else "keepAvailable asks surge for a replacement"
        return others._replace(
            message=message,
            surge_until=decision.until,
            goes_last=decision.goes_last,
            is_end_unknown=decision.is_end_unknown or others.is_end_unknown,
        )
    if inputs.is_disrupted:
        return decision.released("a responder may already have taken it out of service")
    return decision.released(cause) if cause else decision


def _with_answers(
    pod: WaitingPod, status: HoldStatus, inputs: HoldInputs, now: datetime
) -> WaitingPod:
    """Add what the leader has stored about the pod's endpoint and its workload."""
    probe_problem = (status.probe_problem or NOT_PROBED) if inputs.has_probes else PROBES_OFF
    if inputs.is_disrupted or is_recent(PROBE_LIFETIME, status.probe_passed_time, now):
        probe_problem = ""
    workload = status.workload
    pdb_problem = inputs.pdb_problem if workload.is_left_to_pdb else ""
    if workload.is_surged:
        turn_problem = workload.problem or "no replacement is ready"
    elif inputs.is_disrupted or workload.has_turn(now):
        turn_problem = ""
    else:
        turn_problem = workload.problem or pdb_problem or NO_TURN
    last = None if inputs.is_disrupted else workload.last_place(now)
    awaits_neighbors = last is not None and workload.awaits_neighbors
    is_kept_ready = pod.workload and (pdb_problem or not workload.leaves_pod_alone(now))
    # A tied pod keeps its last place while it is unready, as a primary is after a switchover.
    is_protected = is_kept_ready or awaits_neighbors
    may_be_saved = workload.may_be_saved(has_surge_ended=inputs.has_surge_ended)
    return pod._replace(
        probe_problem=probe_problem,
        workload=(workload.name or pod.workload) if is_protected else "",
        turn_problem=turn_problem,
        last=last,
        must_go_down=last is not None and not may_be_saved,
        awaits_neighbors=awaits_neighbors,
    )


def _release_cause(hold: EvictionHold, inputs: HoldInputs, now: datetime) -> str:
    if hold.is_overridden:
        return f"its EvictionHold is annotated {RELEASE_ANNOTATION}"
    since = _not_ready_since(hold.status, inputs.node, now)
    if since and inputs.trusted_since:
        since = max(since, inputs.trusted_since)
    return inputs.node._replace(not_ready_since=since).release_cause(now)


def _not_ready_since(status: HoldStatus, node: NodeState, now: datetime) -> datetime | None:
    """A node's own timestamp starts again when its ``Ready`` goes from False to Unknown.

    One in the future comes from a wrong clock, so the time counts from when Usher first saw it.
    """
    is_followed = is_recent(WAIT_RETRY_WINDOW, status.last_call_time, now)
    if node.not_ready_since and status.node_not_ready_time and is_followed:
        return min(node.not_ready_since, status.node_not_ready_time)
    return node.not_ready_since and min(node.not_ready_since, now)


class Source(Enum):
    """What an attempt consists of."""

    CALL = auto()
    """A ``pods/eviction`` call, which its caller must retry."""
    REQUEST = auto()
    """An open request, for which an evictor removes the pod."""
    PAUSE = auto()
    """A scale-down that Usher has paused."""


class Attempt(NamedTuple):
    step: Step
    """The step to take if no policy holds the pod."""
    inputs: HoldInputs
    caller: str
    """The name of the user or of the requester."""
    source: Source = Source.CALL


def record_attempt(hold: EvictionHold, attempt: Attempt, now: datetime) -> EvictionHold:
    """Return the record after an attempt: ``hold`` itself if that is not worth a write."""
    now, decision = now.replace(microsecond=0), decide_hold(hold, attempt.inputs, now)
    new = take_step(reset_clocks(hold, now), Step.HOLD if decision.holds else attempt.step)
    if new.status.phase in (Phase.NONE, Phase.GONE):
        return hold
    if not hold.is_open:
        new = new.with_status(cordoned=False, autoscaler=False)
    if new.status.workload.is_left_to_pdb and not attempt.inputs.pdb_problem:
        new = without_clocks(new, lambda clock: clock.is_availability)
    new = _with_decision(new, attempt, decision)
    new = note_inputs(new, attempt.inputs, now)
    if attempt.source is Source.CALL:
        new = with_drain(new, attempt.inputs.node)
    reason = _reason(new.status, decision)
    if hold.is_stored and new == hold and not _is_write_due(hold.status, attempt, reason, now):
        return hold
    if attempt.source is Source.CALL:
        new = _with_caller(new, attempt.caller, now)
    return new.with_status(reason=reason, last_call_time=now)


def note_inputs(hold: EvictionHold, inputs: HoldInputs, now: datetime) -> EvictionHold:
    """Record since when the pod has met each condition, and its node has not been ready."""
    pod = inputs.pod and _with_answers(inputs.pod, hold.status, inputs, now)
    unmet = unmet_conditions(pod, now) if pod else frozenset()

    def is_met(clock: PolicyClock) -> bool | None:
        if clock.is_probe:
            return None if inputs.has_probes else False  # see drain.hold.probes
        if (clock.policy, clock.condition) not in unmet:
            return True
        # Only the leader knows whether the workload has room; see workload_answer.py.
        return None if clock.is_availability and hold.status.workload.takes_turns else False

    if inputs.node.is_known:
        hold = hold.with_status(node_not_ready_time=_not_ready_since(hold.status, inputs.node, now))
    return note_conditions(hold, is_met, now)


def record_interval(status: HoldStatus, now: datetime) -> timedelta:
    """Return how often to record calls, so that the record shows no silence that never was."""
    if status.requested or status.deferred:
        return RARE_RECORD
    may_be_reset = any(since <= now for since in met_policies(status).values())
    starts = (clock.start_time for clock in status.clocks.policies if clock.ends_with_drain)
    takes_turns = any(start and start <= now for start in starts)
    return _FREQUENT_RECORD if may_be_reset or takes_turns else RARE_RECORD


def _with_decision(hold: EvictionHold, attempt: Attempt, decision: WaitDecision) -> EvictionHold:
    status, clocks, is_pause = hold.status, hold.status.clocks, attempt.source is Source.PAUSE
    if decision.clocks and status.phase != Phase.RELEASED:  # an admitted call starts no clock
        clocks = start_clocks(clocks, decision.clocks, truncate(attempt.caller, MAX_TEXT))
    # Once a responder has started, probes and turns count as met, but the limit has ended the wait.
    is_expired = decision.is_expired or (status.expired and attempt.inputs.is_disrupted)
    return hold.with_status(
        clocks=clocks,
        limit_time=decision.recorded_limit,
        expired=is_expired and not is_pause,  # the call that releases the pod reports it
        requested=status.requested or attempt.source is Source.REQUEST,
        deferred=is_pause or (status.deferred and decision.holds),
    )


def with_drain(hold: EvictionHold, node: NodeState) -> EvictionHold:
    """Record who was draining the node at a call."""
    if not node.is_cordoned:
        return hold
    return hold.with_status(cordoned=True, autoscaler=node.drain is NodeDrainState.AUTOSCALER)


def _with_caller(hold: EvictionHold, caller: str, now: datetime) -> EvictionHold:
    callers = hold.status.callers.items()
    recent = {digest: time for digest, time in callers if is_recent(WAIT_RETRY_WINDOW, time, now)}
    return hold.with_status(
        callers=recent | {caller_digest(caller): now}, last_caller=truncate(caller, MAX_TEXT)
    )


def _reason(status: HoldStatus, decision: WaitDecision) -> str:
    if status.phase == Phase.RESPONDING:
        return RESPONDING_REASON
    pause = "cluster-autoscaler's scale-down is paused: " if status.deferred else ""
    return truncate_keeping_limit(pause + decision.message, MAX_TEXT)


def _is_write_due(status: HoldStatus, attempt: Attempt, reason: str, now: datetime) -> bool:
    if reason != status.reason and not is_recent(_FREQUENT_RECORD, status.last_call_time, now):
        return True
    recorded = status.last_call_time
    if attempt.source is Source.CALL:
        recorded = status.callers.get(caller_digest(attempt.caller))
    return not is_recent(record_interval(status, now), recorded, now)
