"""Plan for the default evictor: the last responder, which calls ``pods/eviction``.

After a restart, its :class:`EvictionAttempts` are recovered from its last status message.
Source: pkg/controller/imperativeevictionresponder of Kubernetes 1.38.0-beta.0.
"""

import re
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import Enum, auto
from typing import Any, Final, NamedTuple

from msgspec.structs import replace

from cluster.event import Event
from controller.eviction.planning.assumptions import PodIsGone
from controller.eviction.planning.events import eviction_denied_event
from controller.eviction.planning.progression import active_evictor_status
from controller.eviction.planning.request_deadlines import requests_to_evict_for
from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.planning.target import ResolvedTarget
from controller.eviction.planning.writes import EVICTIONS, Write, status_write
from drain.disruption.pdbs import PdbDenial
from drain.objects.key import Key
from rules.model.api import MAX_MESSAGE, Eviction, PodReference, ResponderStatus
from rules.model.lifecycle.progress import (
    AWAITING_RETRY_MESSAGE,
    BLOCKED_MESSAGE,
    DEFERRED_MESSAGE,
    RETRY_BLOCKED_PREFIX,
    STUCK_TERMINATING_PREFIX,
    EvictionStage,
    classify_eviction,
)
from rules.model.lifecycle.request_metadata import allows_default_evictor, wants_eviction
from rules.model.lifecycle.states import CLOCK_SKEW, HEARTBEAT_SPACING
from rules.model.request import STATUS, Operation, Request
from rules.text.times import format_time

FIRST_BACKOFF: Final = timedelta(seconds=5)
LONGEST_BACKOFF: Final = timedelta(minutes=10)
"""The backoff between calls doubles up to this limit. A longer Retry-After wins."""
NOT_YET_PAUSE: Final = timedelta(seconds=30)
"""The longest backoff after a denial by a webhook that moves the pod itself."""
HEARTBEAT_INTERVAL: Final = timedelta(minutes=3)
FIRST_REPORT_DELAY: Final = timedelta(seconds=5)
"""The first status report waits this long, which saves a write for each pod that stops quickly."""
TERMINATION_MARGIN: Final = timedelta(seconds=10)
"""How long after its grace period a pod counts as stuck. The kubelet needs a moment to clean up."""
RETRY_OVERDUE: Final = timedelta(seconds=30)
"""How long after the last responder a missing retry gets an Event. Tools retry within 20 s."""
_PDB_SETTLE_TIME: Final = timedelta(seconds=5)
"""How long the caches must predict a PDB's denial before it is reported.

The API server takes a disruption from the PDB before it deletes the pod, and PDBs and pods have
separate watches. So a PDB briefly seems to deny the very eviction that it has allowed.
"""
_MAX_DOUBLINGS: Final = 30
_search_budget_name = re.compile(r"[Tt]he disruption budget (\S+) ").search


class AttemptResult(Enum):
    """The outcome of a ``pods/eviction`` call."""

    ACCEPTED = auto()
    REFUSED = auto()
    """A PDB, RBAC or admission denied it, or the API server reported an error."""
    NOT_YET = auto()
    """A webhook denied it with 429 or 5xx, as operators do that move the pod themselves."""
    NONE = auto()
    """Inconclusive: throttled, not found, or a conflict."""

    @classmethod
    def at_stage(cls, stage: EvictionStage) -> AttemptResult | None:
        """Return the rejection that has left an Eviction at this stage, if any."""
        return {EvictionStage.BLOCKED: cls.REFUSED, EvictionStage.DEFERRED: cls.NOT_YET}.get(stage)


_MESSAGES: Final = {
    AttemptResult.ACCEPTED: "The API server has accepted the eviction of the pod.",
    AttemptResult.REFUSED: BLOCKED_MESSAGE,
    AttemptResult.NOT_YET: DEFERRED_MESSAGE,
}


@dataclass(frozen=True, slots=True)
class EvictionAttempts:
    """The count and last result of the ``pods/eviction`` calls for one Eviction."""

    count: int = 0
    last_time: datetime | None = None
    answer: AttemptResult = AttemptResult.ACCEPTED
    """The outcome of the last call."""
    words: str = ""
    """Its error message, if any."""
    retry_after: timedelta = timedelta()

    def with_attempt(
        self,
        now: datetime,
        answer: AttemptResult,
        words: str = "",
        retry_after: timedelta = timedelta(),
    ) -> EvictionAttempts:
        """Record a ``pods/eviction`` call made at ``now``, counting it unless inconclusive."""
        count = self.count if answer is AttemptResult.NONE else self.count + 1
        return EvictionAttempts(count, now, answer, words, retry_after)

    def remaining_backoff(self, now: datetime) -> timedelta:
        """Return the time until the next ``pods/eviction`` call; zero if the clock was set back."""
        if self.last_time is None or self.last_time > now + CLOCK_SKEW:
            return timedelta()
        doublings = min(max(self.count - 1, 0), _MAX_DOUBLINGS)
        backoff: timedelta = min(FIRST_BACKOFF * 2**doublings, LONGEST_BACKOFF)
        if self.answer is AttemptResult.NOT_YET:
            backoff = min(backoff, NOT_YET_PAUSE)
        return max(backoff, self.retry_after) - (now - self.last_time)


def blocking_pdb_name(words: str) -> str | None:
    """Return the PDB that an error message names, or None."""
    match = _search_budget_name(words)
    return match[1] if match else None


class EvictorPlan(NamedTuple):
    calls: PodReference | None = None
    """The pod to evict. Plan again with the outcome."""
    report: ResponderStatus | None = None
    requeue_after: timedelta | None = None
    claim: PodIsGone | None = None
    """What must be true if ``report`` is to be sent."""
    stuck: Event | None = None
    """Names what the eviction is stuck on. Recorded once per Eviction and reason."""


def plan_evictor(
    key: Key,
    snapshot: Snapshot,
    now: datetime,
    attempts: EvictionAttempts | None,
    *,
    budget_refusal: PdbDenial | None = None,
    termination_cause: str = "",
    refused_since: datetime | None = None,
) -> EvictorPlan:
    """Plan the evictor's next eviction call or status update, if its turn has come.

    ``attempts`` of None are recovered from the status. ``budget_refusal`` says why PDBs would deny
    the eviction now, and ``refused_since`` since when. ``termination_cause`` says why the pod has
    outlived its grace period.
    """
    eviction = snapshot.eviction(key)
    stored = active_evictor_status(eviction)
    if eviction is None or stored is None or eviction.spec.target.pod is None:
        return EvictorPlan()
    reference = eviction.spec.target.pod
    target = ResolvedTarget.find(snapshot, key.namespace, reference)
    if target.pod is None or target.is_terminal:
        message = "The pod is gone." if target.pod is None else "The pod has ended."
        plan = _plan_report(stored, now, message=message, completion_time=now)
        is_claimed = plan.report is not None and target.pod is None
        return plan._replace(claim=PodIsGone(reference)) if is_claimed else plan
    end = target.pod.metadata.deletion_timestamp
    if end is not None:
        return _wait_for_termination(stored, end, now, termination_cause)
    requests = requests_to_evict_for(snapshot.requests_of(key.namespace, reference), now)
    if not any(map(allows_default_evictor, requests)):
        waiting = _wait_for_client_retry(stored, budget_refusal, refused_since, now)
        return waiting if any(map(wants_eviction, requests)) else EvictorPlan()
    attempts = attempts or recover_attempts(eviction)
    left = attempts.remaining_backoff(now)
    if left <= timedelta():
        return EvictorPlan(calls=reference)
    return _wait_for_backoff(stored, attempts, left, now)


def recover_attempts(eviction: Eviction) -> EvictionAttempts:
    """Recover the attempts of an earlier leader from the evictor's status message."""
    progress = classify_eviction(eviction)
    result = AttemptResult.at_stage(progress.stage)
    if not progress.attempts or progress.turn is None or result is None:
        return EvictionAttempts()
    time = progress.turn.heartbeat_time
    return EvictionAttempts(progress.attempts, time, result, progress.rejection)


def _wait_for_client_retry(
    stored: ResponderStatus, denial: PdbDenial | None, denied_since: datetime | None, now: datetime
) -> EvictorPlan:
    """Plan the evictor's status while the client that the gate held has yet to retry."""
    waited = now - (stored.start_time or now)
    if denied_since and denied_since <= now < denied_since + _PDB_SETTLE_TIME:
        return EvictorPlan(requeue_after=denied_since + _PDB_SETTLE_TIME - now)
    if denial is not None:
        names = " and ".join(each.metadata.name for each in denial.budgets)
        message = f"{RETRY_BLOCKED_PREFIX}the disruption budget {names} blocks it: {denial.reason}."
        plan = _plan_status_if_due(stored, now, message=message[:MAX_MESSAGE])
        return plan._replace(stuck=eviction_denied_event(message))
    if stored.heartbeat_time is None and waited < FIRST_REPORT_DELAY:
        return EvictorPlan(requeue_after=FIRST_REPORT_DELAY - waited)
    plan = _plan_status_if_due(stored, now, message=AWAITING_RETRY_MESSAGE)
    if waited < RETRY_OVERDUE:
        return _cap_requeue_delay(plan, RETRY_OVERDUE - waited)
    return plan._replace(stuck=Event("EvictionAwaitsRetry", AWAITING_RETRY_MESSAGE))


def _cap_requeue_delay(plan: EvictorPlan, delay: timedelta) -> EvictorPlan:
    return plan._replace(requeue_after=min(delay, plan.requeue_after or delay))


def _wait_for_termination(
    stored: ResponderStatus, end: datetime, now: datetime, cause: str
) -> EvictorPlan:
    """Plan the evictor's status for a terminating pod whose grace period ends at ``end``."""
    if cause:
        message = f"{STUCK_TERMINATING_PREFIX}{cause}."[:MAX_MESSAGE]
        plan = _plan_status_if_due(stored, now, message=message)
        return plan._replace(stuck=Event("EvictionStuck", message, is_warning=True))
    delay = FIRST_REPORT_DELAY - (now - (stored.start_time or now))
    if stored.heartbeat_time is None and delay > timedelta():
        return EvictorPlan(requeue_after=delay)
    # Validation rejects a new expectedCompletionTime in the past.
    expected = end if end > now else stored.expected_completion_time
    message = f"The pod is being deleted; its grace period ends at {format_time(end)}."
    plan = _plan_status_if_due(stored, now, message=message, expected_completion_time=expected)
    until_stuck = end + TERMINATION_MARGIN - now
    return _cap_requeue_delay(plan, until_stuck) if until_stuck > timedelta() else plan


def _wait_for_backoff(
    stored: ResponderStatus, attempts: EvictionAttempts, left: timedelta, now: datetime
) -> EvictorPlan:
    if attempts.answer is AttemptResult.NONE:
        return _plan_heartbeat(stored, left, now)
    if not (attempts.words or stored.heartbeat_time):
        # The call has just succeeded, and the watch will report the deletion.
        return EvictorPlan(requeue_after=left)
    message = _MESSAGES[attempts.answer].format(count=attempts.count, words=attempts.words)
    plan = _plan_status_if_due(stored, now, message=message[:MAX_MESSAGE])
    return _cap_requeue_delay(plan, left)


def _plan_heartbeat(stored: ResponderStatus, left: timedelta, now: datetime) -> EvictorPlan:
    """Keep the turn from timing out while there is nothing to report."""
    last_heartbeat = stored.heartbeat_time or stored.start_time or now
    until_heartbeat = HEARTBEAT_INTERVAL - (now - last_heartbeat)
    if until_heartbeat > timedelta():
        return EvictorPlan(requeue_after=min(left, until_heartbeat))
    return _cap_requeue_delay(_plan_report(stored, now), left)


def _plan_status_if_due(stored: ResponderStatus, now: datetime, **changes: Any) -> EvictorPlan:
    """Plan a status update if ``changes`` are new or a heartbeat is due, at a limited rate."""
    since = now - stored.heartbeat_time if stored.heartbeat_time else HEARTBEAT_INTERVAL
    has_changed = replace(stored, **changes) != stored
    left = (HEARTBEAT_SPACING if has_changed else HEARTBEAT_INTERVAL) - since
    if left > timedelta():
        return EvictorPlan(requeue_after=left)
    return _cap_requeue_delay(_plan_report(stored, now, **changes), HEARTBEAT_INTERVAL)


def _plan_report(stored: ResponderStatus, now: datetime, **changes: Any) -> EvictorPlan:
    """Plan the evictor's status entry with ``changes`` and, if allowed, a new heartbeat."""
    start = stored.start_time or now
    if start - now >= CLOCK_SKEW:
        # The clock was set back. A new time must be the present one, but may not precede the start.
        return EvictorPlan(requeue_after=start - now)
    timestamp = max(now, start)  # the clock that set the start time may be ahead
    if "completion_time" in changes:
        changes["completion_time"] = timestamp
    last_heartbeat = stored.heartbeat_time
    if last_heartbeat is None or timestamp - last_heartbeat >= HEARTBEAT_SPACING:
        changes["heartbeat_time"] = timestamp
    return EvictorPlan(report=replace(stored, **changes))


def responder_status_write(key: Key, report: ResponderStatus) -> Write:
    """Build the write of a responder's status entry, with every field that the responder owns."""
    times = {
        "heartbeatTime": report.heartbeat_time,
        "expectedCompletionTime": report.expected_completion_time,
        "completionTime": report.completion_time,
    }
    entry: dict[str, Any] = {"name": report.name, "message": report.message}
    entry |= {name: format_time(time) for name, time in times.items() if time}
    return status_write(EVICTIONS, key, {"responders": [entry]})


def status_admission_request(
    key: Key, report: ResponderStatus, snapshot: Snapshot, now: datetime
) -> Request | None:
    """Return the admission request for a responder's status update; None without an Eviction."""
    stored = snapshot.eviction(key)
    if stored is None:
        return None
    responders = tuple(report if r.name == report.name else r for r in stored.status.responders)
    status = replace(stored.status, responders=responders)
    return Request(
        operation=Operation.UPDATE,
        subresource=STATUS,
        object=replace(stored, status=status),
        old_object=stored,
        name=key.name,
        namespace=key.namespace,
        now=now,
    )
