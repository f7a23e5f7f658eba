"""Runs the default evictor, which calls ``pods/eviction`` and reports in the Eviction's status."""

from collections.abc import Awaitable, Callable, Iterable, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from functools import partial
from typing import Final

import msgspec
import structlog

from cluster.backoff import jittered, retry_after
from cluster.event import involved_objects
from cluster.failures import (
    ClusterFailure,
    Conflict,
    Forbidden,
    NotFound,
    Rejected,
    ServerFailure,
    TooManyRequests,
    Unauthenticated,
)
from cluster.recorder import Record
from cluster.responses.verdict import Verdict, verdict_of
from controller.eviction.caches import InformerCaches
from controller.eviction.ownership import EVICTOR_MANAGER
from controller.eviction.pdbs import pdbs_in_namespace, pod_for_pdb_check
from controller.eviction.planning.events import eviction_denied_event
from controller.eviction.planning.progression import active_evictor_status
from controller.eviction.planning.request_deadlines import requests_to_evict_for
from controller.eviction.planning.target import ResolvedTarget
from controller.eviction.routing import WorkItem
from controller.eviction.verification import AssumptionVerifier
from controller.eviction.writer import Writer
from controller.evictor.planning import (
    TERMINATION_MARGIN,
    AttemptResult,
    EvictionAttempts,
    blocking_pdb_name,
    plan_evictor,
    recover_attempts,
    responder_status_write,
    status_admission_request,
)
from controller.evictor.started_pods import reason_to_defer
from controller.evictor.switchover import RECHECK, Switchover, find_switchover
from controller.evictor.uncached_check import UncachedCheck
from controller.metrics import Metrics
from drain.disruption.pdb_counts import clarify_counts
from drain.disruption.pdbs import PdbDenial, find_pdb_denial, pdbs_for_pod
from drain.objects.key import Key
from rules.model.api import Eviction, EvictionRequest, PodReference
from rules.model.lifecycle.delete_options import requested_annotations, requested_options

_ROUTINE_PDB_REFUSALS: Final = 5
"""A PDB refuses until a replacement is ready. The backoff leaves that 155 seconds."""

_log = structlog.get_logger()


@dataclass(slots=True)
class _SeenPdbsAndEvents:
    """The PDB state last seen and the Events already recorded for one Eviction."""

    pdb_state: object = None
    """Changes whenever the PDBs' decision about the pod could."""
    denied_since: datetime | None = None
    """Since when the cached PDBs have denied the eviction without a break."""
    switchover: Switchover | None = None
    goes_last: bool = False
    event_reasons: set[str] = field(default_factory=set)


class Evictor:
    """The responder ``imperative-eviction.k8s.io/evictor``."""

    def __init__(  # noqa: PLR0913
        self,
        view: InformerCaches,
        writer: Writer,
        verifier: AssumptionVerifier,
        *,
        metrics: Metrics,
        record: Record,
        now: Callable[[], datetime],
        termination_cause: Callable[[Key], Awaitable[str]],
        goes_last: Callable[[str, str], bool],
        uncached: UncachedCheck,
    ) -> None:
        """Create an evictor that sends Events to ``record``. ``now`` is the API server's time.

        ``goes_last(namespace, uid)`` says whether a pod waits for the other pods of its node.
        """
        self._goes_last = goes_last
        self._uncached = uncached
        self._cache = view
        self._writer = writer
        self._verifier = verifier
        self._metrics = metrics
        self._record = record
        self._now = now
        self._termination_cause = termination_cause
        self._seen: dict[str, _SeenPdbsAndEvents] = {}
        self._attempts: dict[str, EvictionAttempts] = {}
        """By the Eviction's UID."""

    def forget(self, uid: str) -> None:
        """Drop the state of an Eviction that has ended."""
        self._attempts.pop(uid, None)
        self._seen.pop(uid, None)

    async def run(self, item: WorkItem) -> timedelta | None:
        """Reconcile the Eviction of ``item``, and return when to do so again.

        Raises StaleCacheError, and what :meth:`controller.eviction.writer.Writer.apply` raises.
        """
        key, entry = item.key, self._cache.evictions.get(item.key)
        if entry is None:
            return None
        eviction = entry.value
        pod, uid = eviction.spec.target.pod, eviction.metadata.uid
        if pod is None or active_evictor_status(eviction) is None:
            return None
        # Only once: later heartbeats would move the time of the recovered attempt.
        self._attempts.setdefault(uid, recover_attempts(eviction))
        seen = self._seen.setdefault(uid, _SeenPdbsAndEvents())
        pod_key = Key(key.namespace, pod.name)
        denial = self._check_pdbs(uid, pod_key)
        switchover = self._await_switchover(uid, pod_key)
        self._follow_last_place(uid, key.namespace, pod)
        seen.denied_since = denial and (seen.denied_since or self._now())
        snapshot = self._cache.snapshot(key.namespace, eviction, {})
        target = ResolvedTarget.find(snapshot, key.namespace, pod)
        cause = await self._stuck_termination_cause(key.namespace, target)
        plan_at = partial(
            plan_evictor,
            key,
            snapshot,
            budget_refusal=denial,
            termination_cause=cause,
            refused_since=seen.denied_since,
        )
        plan = plan_at(self._now(), self._attempts.get(uid))
        if plan.calls is not None:
            requests = requests_to_evict_for(snapshot.requests_of(key.namespace, pod), self._now())
            if reason := switchover or await self._reason_to_defer(eviction, pod_key, requests):
                attempts = self._attempts.get(uid, EvictionAttempts())
                self._attempts[uid] = attempts.with_attempt(
                    self._now(), AttemptResult.NOT_YET, reason
                )
            else:
                await self._evict_pod(key, eviction, plan.calls, requests)
            plan = plan_at(self._now(), self._attempts.get(uid))
        if plan.stuck is not None and plan.stuck.reason not in seen.event_reasons:
            seen.event_reasons.add(plan.stuck.reason)
            self._record(plan.stuck, involved_objects(eviction))
        if plan.claim is not None:
            await self._verifier.verify(key.namespace, [plan.claim])
            plan = plan_at(self._now(), self._attempts.get(uid))  # the read may have taken long
        if plan.report is not None:
            admission = status_admission_request(key, plan.report, snapshot, self._now())
            await self._writer.apply(
                responder_status_write(key, plan.report), admission, EVICTOR_MANAGER
            )
        return RECHECK if switchover or seen.goes_last else plan.requeue_after

    async def _reason_to_defer(
        self, eviction: Eviction, pod: Key, requests: Iterable[EvictionRequest]
    ) -> str:
        pdbs = pdbs_in_namespace(self._cache, pod.namespace)
        if reason := reason_to_defer(self._cache, eviction, pod, pdbs):
            return reason
        return await self._uncached.reason_to_defer(eviction, pod, requests)

    def _follow_last_place(self, uid: str, namespace: str, pod: PodReference) -> None:
        """End the backoff of a pod that went last, because others are down until it has left."""
        seen, attempts = self._seen[uid], self._attempts[uid]
        goes_last = self._goes_last(namespace, pod.uid)
        if seen.goes_last and not goes_last and attempts.answer is AttemptResult.NOT_YET:
            self._attempts[uid] = replace(attempts, count=0, last_time=None)
        seen.goes_last = goes_last

    def _await_switchover(self, uid: str, pod_key: Key) -> str:
        """Return why the pod waits for its successor in a PDB, or "". Then end the backoff."""
        seen, attempts, now = self._seen[uid], self._attempts[uid], self._now()
        before, pdb = seen.switchover, blocking_pdb_name(attempts.words)
        since = before.since if before else now
        seen.switchover = find_switchover(self._cache, pod_key, pdb, since)
        if seen.switchover and seen.switchover.is_awaited(now):
            return seen.switchover.reason
        if before and attempts.words == before.reason:
            self._attempts[uid] = replace(attempts, last_time=None)
        return ""

    def _check_pdbs(self, uid: str, pod_key: Key) -> PdbDenial | None:
        """Return why PDBs would deny the eviction. End the backoff if they newly allow it."""
        entry = self._cache.pods.get(pod_key)
        if entry is None:
            return None
        pod = pod_for_pdb_check(entry)
        pdbs = pdbs_for_pod(pod, pdbs_in_namespace(self._cache, pod.namespace))
        denial = find_pdb_denial(pod, pdbs)
        stored = (self._cache.budgets.get(Key(pod.namespace, each.metadata.name)) for each in pdbs)
        state = [(each.version, pod.is_ready) for each in stored if each] or None
        seen, attempts = self._seen[uid], self._attempts[uid]
        # Concurrent evictions under one PDB can also fail with a conflict on its status.
        was_conflict = attempts.answer is AttemptResult.NONE and not attempts.retry_after
        was_denied = attempts.answer is AttemptResult.REFUSED or was_conflict
        if was_denied and denial is None and state != seen.pdb_state:
            self._attempts[uid] = replace(attempts, last_time=None)
        seen.pdb_state = state
        return denial

    async def _stuck_termination_cause(self, namespace: str, target: ResolvedTarget) -> str:
        """Return why the pod has outlived its grace period, or "" if it has not."""
        end = target.pod.metadata.deletion_timestamp if target.pod else None
        if end is None or self._now() < end + TERMINATION_MARGIN:
            return ""
        return await self._termination_cause(Key(namespace, target.reference.name))

    async def _evict_pod(
        self, key: Key, eviction: Eviction, pod: PodReference, requests: Sequence[EvictionRequest]
    ) -> None:
        """Call ``pods/eviction`` and record the attempt. Connection and 401 errors propagate."""
        result, message, min_delay = AttemptResult.ACCEPTED, "", 0.0
        try:
            await self._writer.evict(
                Key(key.namespace, pod.name),
                pod.uid,
                msgspec.to_builtins(requested_options(requests)),
                requested_annotations(requests),
            )
        except Unauthenticated:
            raise  # not specific to this pod
        except (TooManyRequests, Conflict, Forbidden, NotFound, Rejected, ServerFailure) as failure:
            result, message = _classify_failure(failure), _error_message(failure)
            min_delay = jittered(retry_after(failure))
        uid = eviction.metadata.uid
        before = self._attempts.get(uid) or recover_attempts(eviction)
        attempts = before.with_attempt(self._now(), result, message, timedelta(seconds=min_delay))
        stored = self._cache.evictions.get(key)
        if stored is not None and stored.uid == uid:  # else it was deleted meanwhile
            self._attempts[uid] = attempts
        if result is AttemptResult.REFUSED:
            pdb = blocking_pdb_name(message)
            is_routine = pdb is not None and attempts.count <= _ROUTINE_PDB_REFUSALS
            (_log.info if is_routine else _log.warning)(
                "the API server refuses to evict a pod",
                namespace=key.namespace,
                pod=pod.name,
                eviction=key.name,
                attempt=attempts.count,
                budget=pdb,
                reason=message,
            )
            if before.answer is not AttemptResult.REFUSED:
                self._metrics.failed_evictions.inc()
            self._record(eviction_denied_event(message), involved_objects(eviction))


def _classify_failure(failure: ClusterFailure) -> AttemptResult:
    """A server error counts as a refusal, so that users see it. Every result is retried."""
    verdict = verdict_of(failure)
    is_throttled = isinstance(failure, TooManyRequests) and verdict is Verdict.UNANSWERED
    if is_throttled or isinstance(failure, Conflict | NotFound):
        return AttemptResult.NONE
    if verdict in (Verdict.DEFERRED, Verdict.HELD_BY_GATE):
        return AttemptResult.NOT_YET
    return AttemptResult.REFUSED


def _error_message(failure: ClusterFailure) -> str:
    """Return the error message with its causes, which name the PDB."""
    causes = failure.causes if isinstance(failure, TooManyRequests) else ()
    return " ".join((str(failure), *map(clarify_counts, causes)))
