"""Record ``pods/eviction`` calls on the pod's EvictionHold, and report how a wait ends."""

from collections.abc import Awaitable, Callable
from functools import partial
from time import monotonic
from typing import Final

import structlog
from cachetools import TTLCache

from cluster.drain.hold.events import HoldEvents
from cluster.drain.hold.nodes import NodeReader
from cluster.drain.hold.store import HoldStore, write_problem
from cluster.event import pod_reference
from cluster.failures import ClusterFailure
from cluster.recorder import Record
from drain.hold.phases import Attempt, Source, Step, decide_hold, record_attempt
from rules.model.hold_record import EvictionHold
from webhook.gate.decision import CallerKind, WaitState
from webhook.gate.gathered import DRY_RUN_CAUSE, EvictionCall, GatheredState
from webhook.gate.metrics import GateMetrics
from webhook.gate.writes.background import WRITE_RETRY_SECONDS, BackgroundWrites

_MAX_PROBLEMS: Final = 5000
_PENDING: Final = "the hold is still being recorded"

_log = structlog.get_logger()


class HoldWriter:
    def __init__(
        self, holds: HoldStore, nodes: NodeReader, record: Record, metrics: GateMetrics
    ) -> None:
        self._holds = holds
        self._nodes = nodes
        self._events = HoldEvents(record, metrics.waits_expired.inc)
        self._writes = BackgroundWrites()
        self._problems: TTLCache[str, str] = TTLCache(_MAX_PROBLEMS, WRITE_RETRY_SECONDS, monotonic)
        """By pod UID, why its last write failed."""
        self._failures = metrics.hold_write_failures

    def record(
        self, call: EvictionCall, gathered: GatheredState
    ) -> Callable[[], Awaitable[None]] | None:
        """Start the call's write, if it needs one. Return a function that briefly awaits it."""
        if (hold := gathered.hold) is None:
            return None
        is_evictor = call.caller is CallerKind.EVICTOR
        awaits = gathered.awaits_responders and not is_evictor
        attempt = Attempt(
            Step.AWAIT if awaits else Step.ADMIT,
            gathered.inputs,
            call.user.name,
            Source.REQUEST if is_evictor else Source.CALL,
        )
        is_first_denial = gathered.wait.holds and not hold.is_stored
        if not is_first_denial and record_attempt(hold, attempt, call.now) is hold:
            self._report(call, gathered, hold)
            return None
        # Concurrent retries share one write.
        key = f"{hold.metadata.name}/{attempt.caller}/{attempt.step.name}/{gathered.wait.holds}"
        return self._writes.launch(key, partial(self._write, call, gathered, hold, attempt))

    def as_stored(self, call: EvictionCall, gathered: GatheredState) -> GatheredState:
        """Return the state to show: with the limit that is stored, and no other."""
        hold, wait = gathered.hold, gathered.wait
        if hold is None or gathered.wait_state is not WaitState.HOLDS or not wait.is_provisional:
            return gathered
        stored = self._holds.get(call.namespace, hold.metadata.name) or hold
        if stored.is_waiting and stored.status.limit_time == wait.shown_limit:
            return gathered
        if (decision := decide_hold(stored, gathered.inputs, call.now)).holds:
            wait = decision
        problem = DRY_RUN_CAUSE if call.is_dry_run else self._problems.get(hold.metadata.name)
        return gathered._replace(wait=wait.without_limit(problem or _PENDING))

    async def _write(
        self, call: EvictionCall, gathered: GatheredState, hold: EvictionHold, attempt: Attempt
    ) -> None:
        uid = hold.metadata.name
        if not hold.is_open:  # an uncordon ends the drain only if this sees the cordon
            node = await self._nodes.get_for_drain(hold.spec.node)
            attempt = attempt._replace(inputs=attempt.inputs._replace(node=node))
        try:
            async with self._writes.places:
                change = partial(record_attempt, attempt=attempt, now=call.now)
                hold, _ = await self._holds.update(hold, change)
        except ClusterFailure as failure:
            self._failures.labels(failure.metric_label).inc()
            problem = self._problems[uid] = write_problem(failure)
            message = f"The hold of pod {call.name} ends if Usher stops answering: {problem}"
            if gathered.is_held and not hold.is_open:
                self._events.gate_error(message, pod_reference(call.namespace, hold.spec.pod))
            if gathered.is_held:
                return
        else:
            self._problems.pop(uid, None)
        self._report(call, gathered, hold)

    def _report(self, call: EvictionCall, gathered: GatheredState, before: EvictionHold) -> None:
        """Emit the Event for a call that has begun or ended a wait."""
        wait, pod = gathered.wait, pod_reference(call.namespace, before.spec.pod)
        if wait.is_expired and not before.status.expired:
            self._events.wait_expired(wait, [pod])
        elif wait.awaits_workload or (not wait.holds and _has_only_awaited_workload(before)):
            return  # the leader reports the few pods that have to wait for a turn
        elif wait.holds and not before.is_waiting:
            self._events.held(f"The eviction is held: {wait.message}.", pod)
            _log.info("held", reason=wait.message, **call.log_fields)
        elif before.is_waiting and not (gathered.is_held or wait.reason):
            self._events.admitted(f"The wait has ended: {wait.message}.", pod)


def _has_only_awaited_workload(hold: EvictionHold) -> bool:
    clocks = hold.status.clocks.policies
    return bool(hold.status.workload.name) and all(clock.is_availability for clock in clocks)
