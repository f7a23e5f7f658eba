"""Plan the status of one Eviction (the ``eviction`` sync).

Source: pkg/controller/evictionrequest of Kubernetes 1.38.0-beta.0, ``syncEviction``.
"""

from collections.abc import Sequence
from datetime import datetime
from typing import Final

from controller.eviction.planning import conditions
from controller.eviction.planning.conditions import Outcome
from controller.eviction.planning.progression import (
    NextResponderStates,
    TargetState,
    end_active_turn,
    next_responder_states,
)
from controller.eviction.planning.requesters import planned_requesters
from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.planning.target import POD_GROUP, UNSUPPORTED, ResolvedTarget
from controller.eviction.planning.writes import Plan, eviction_status_write
from drain.objects.key import Key
from rules.model.api import (
    Eviction,
    EvictionRequest,
    EvictionStatus,
    Requester,
    ResponderState,
    ResponderStatus,
    TargetResponder,
)
from rules.model.lifecycle.current_eviction import has_ended, relevant_eviction
from rules.model.lifecycle.request_metadata import wants_eviction
from rules.model.lifecycle.states import sort_responders

_DUPLICATE: Final = "Active Eviction already exists for the same target."


def plan_eviction(
    key: Key, snapshot: Snapshot, now: datetime, *, counts_silence: bool = True
) -> Plan:
    """Plan an Eviction's next status. ``counts_silence`` enables heartbeat timeouts."""
    eviction = snapshot.eviction(key)
    if eviction is None or has_ended(eviction):
        return Plan()
    reference = eviction.spec.target.pod
    if reference is None:
        return _plan_invalid_status(key, eviction, UNSUPPORTED, now)
    target = ResolvedTarget.find(snapshot, key.namespace, reference)
    relevant = relevant_eviction(snapshot.evictions_of(key.namespace, reference))
    message = _invalid_reason(eviction, relevant, target, now)
    if message is None:
        return _plan_next_status(
            key, eviction, target, snapshot, now, counts_silence=counts_silence
        )
    plan = _plan_invalid_status(key, eviction, message, now)
    if message != _DUPLICATE or target.is_in_pod_group:
        return plan
    # The test vectors requeue a duplicate at its responder's timeout. It has ended by then, so this
    # causes no write.
    progress = _plan_next_status(
        key, eviction, target, snapshot, now, counts_silence=counts_silence
    )
    return Plan(plan.writes, progress.requeue_after)


def _invalid_reason(
    eviction: Eviction, relevant: Eviction | None, target: ResolvedTarget, now: datetime
) -> str | None:
    if relevant is not None and not has_ended(relevant) and relevant is not eviction:
        return _DUPLICATE
    if target.uid_mismatch is not None:
        return target.uid_mismatch
    if target.is_in_pod_group:
        return POD_GROUP
    # The responders are copied once. Later changes to the pod's list are ignored.
    if not eviction.status.target_responders:
        return target.responders_error(now)
    return None


def _plan_invalid_status(key: Key, eviction: Eviction, message: str, now: datetime) -> Plan:
    """Fail an invalid Eviction, keeping the rest of its status."""
    stored = eviction.status
    responders = end_active_turn(
        sort_responders(stored.target_responders), stored.responders, ResponderState.CANCELED
    )
    outcome = conditions.invalid_target_outcome(message)
    status = next_status(eviction, outcome, stored.requesters, responders, now)
    return Plan((eviction_status_write(key, status),))


def _plan_next_status(
    key: Key,
    eviction: Eviction,
    target: ResolvedTarget,
    snapshot: Snapshot,
    now: datetime,
    *,
    counts_silence: bool,
) -> Plan:
    requests = snapshot.requests_of(key.namespace, target.reference)
    stored = eviction.status
    target_state = _classify_target(target, requests)
    terminal_time = _pod_stop_time(target, snapshot.pod_stop_time(eviction), now)
    progression = next_responder_states(
        ordered_responders(eviction, target),
        {report.name: report for report in stored.responders},
        target_state,
        terminal_time=terminal_time,
        now=now,
        counts_silence=counts_silence,
    )
    outcome = _choose_outcome(target_state, progression)
    requesters = planned_requesters(stored.requesters, requests)
    status = next_status(eviction, outcome, requesters, progression.responders, now)
    writes = (eviction_status_write(key, status),) if _is_status_changed(status, stored) else ()
    is_final = outcome not in (conditions.AWAITING, conditions.AWAITING_REPORT)
    return Plan(writes, progression.requeue_after, None if is_final else terminal_time)


def _classify_target(target: ResolvedTarget, requests: Sequence[EvictionRequest]) -> TargetState:
    if target.pod is None:
        return TargetState.GONE
    if target.is_terminal:
        return TargetState.TERMINAL
    if not any(wants_eviction(request) for request in requests):
        return TargetState.CANCELED
    return TargetState.OPEN


def _pod_stop_time(
    target: ResolvedTarget, previous: datetime | None, now: datetime
) -> datetime | None:
    """Return when the pod stopped, or is due to stop.

    If it has stopped and that time is unknown or in the future, the first observation counts.
    """
    if not target.is_evicted:
        return target.pod_stop_time or previous
    for time in (target.pod_stop_time, previous):
        if time is not None and time <= now:
            return time
    return now


def ordered_responders(eviction: Eviction, target: ResolvedTarget) -> Sequence[TargetResponder]:
    """Return the Eviction's responders in order, taking them from the pod on the first sync."""
    responders = eviction.status.target_responders or [
        TargetResponder(name=each.name, priority=each.priority, state=ResponderState.INACTIVE)
        for each in target.responders
    ]
    return sort_responders(responders)


def next_status(
    eviction: Eviction,
    outcome: Outcome,
    requesters: tuple[Requester, ...],
    responders: tuple[TargetResponder, ...],
    now: datetime,
) -> EvictionStatus:
    """Build the Eviction's next status, keeping its stored timestamps."""
    stored = eviction.status
    return EvictionStatus(
        conditions=conditions.build_conditions(outcome, stored.conditions, now),
        observed_generation=eviction.metadata.generation,
        requesters=requesters,
        target_responders=responders,
        responders=_responder_start_times(responders, stored.responders, now),
    )


def _responder_start_times(
    responders: Sequence[TargetResponder], reports: Sequence[ResponderStatus], now: datetime
) -> tuple[ResponderStatus, ...]:
    """Return the controller's fields of ``status.responders``: names and start times.

    The most recently active responder comes first, because ``kubectl get`` shows the first entry.
    """
    started = {report.name: report.start_time for report in reports}
    begun = [responder for responder in responders if responder.state != ResponderState.INACTIVE]
    return tuple(
        ResponderStatus(
            name=responder.name,
            start_time=started.get(responder.name)
            or (now if responder.state == ResponderState.ACTIVE else None),
        )
        for responder in sorted(responders, key=lambda responder: responder not in begun[-1:])
    )


def _choose_outcome(target_state: TargetState, progression: NextResponderStates) -> Outcome:
    if target_state.is_evicted and progression.requeue_after is not None:
        return conditions.AWAITING_REPORT
    if target_state == TargetState.GONE:
        return conditions.POD_DELETED
    if target_state == TargetState.TERMINAL:
        return conditions.POD_TERMINAL
    if target_state == TargetState.CANCELED:
        return conditions.CANCELED
    return conditions.NO_FURTHER_RESPONDER if progression.is_exhausted else conditions.AWAITING


def _is_status_changed(planned: EvictionStatus, stored: EvictionStatus) -> bool:
    """Whether the planned status differs from the stored one, ignoring list order."""
    intents = {(requester.name, requester.intent) for requester in stored.requesters}
    states = {responder.name: responder.state for responder in stored.target_responders}
    starts = {report.name: report.start_time for report in stored.responders}
    return (
        planned.observed_generation != stored.observed_generation
        or conditions.conditions_changed(planned.conditions, stored.conditions)
        or any((r.name, r.intent) not in intents for r in planned.requesters)
        or any(states.get(r.name) != r.state for r in planned.target_responders)
        or any((r.name, r.start_time) not in starts.items() for r in planned.responders)
    )
