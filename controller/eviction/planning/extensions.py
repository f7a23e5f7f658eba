"""Extensions to the upstream controller: retry delays (damping), deadlines and TTLs.

Upstream restarts at once after NoFurtherResponder, and keeps finished requests forever. All
extensions are off by default, except for deadlines on requests.
"""

from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

from controller.eviction.plan import ReconcileKind, plan
from controller.eviction.planning.conditions import NO_FURTHER_RESPONDER
from controller.eviction.planning.deadline import enforce_deadline, skip_retry_after_deadline
from controller.eviction.planning.owners import cap_owner_references_in_plan
from controller.eviction.planning.request_outcomes import (
    fail_overdue_request,
    without_earlier_outcome,
)
from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.planning.target import ResolvedTarget
from controller.eviction.planning.writes import EVICTION_REQUESTS, EVICTIONS, Plan
from drain.objects.key import Key
from rules.model.api import Condition, ConditionStatus, ConditionType, Eviction, EvictionRequest
from rules.model.lifecycle.current_eviction import has_ended, relevant_eviction
from rules.model.lifecycle.request_metadata import (
    FILLED_UID_ANNOTATION,
    GATE_REQUESTER,
    RETRY_WINDOW,
    is_done,
    wants_eviction,
)
from rules.model.lifecycle.states import FINAL_CONDITIONS, condition_of

_OFF: Final = timedelta()
_CLOCK_RECHECK: Final = timedelta(minutes=5)
"""When to check a TTL again while the clock is untrusted."""


@dataclass(frozen=True, slots=True)
class PlanningOptions:
    """The retry delay, TTLs and deadline for evictions. A duration of zero disables each."""

    damping: timedelta = _OFF
    """The delay before a new Eviction after NoFurtherResponder."""
    request_ttl: timedelta = _OFF
    """How long an EvictionRequest is kept after its end."""
    orphan_ttl: timedelta = _OFF
    """How long a finished Eviction is kept if it has no request, or has a successor."""
    deadline: timedelta = _OFF
    """How long an Eviction may take from its creation to its end."""
    counts_silence: bool = True
    """Whether responders can time out. False after a pause or a clock jump."""
    trusts_clock: bool = True
    """Whether deadlines and TTLs can expire. False after a clock jump."""


@dataclass(frozen=True, slots=True)
class TtlExpiry:
    """Whether an object's TTL has expired, or how long remains."""

    is_due: bool = False
    after: timedelta | None = None


def apply_deadline_and_retry_delay(
    sync: ReconcileKind,
    plan: Plan,
    key: Key,
    snapshot: Snapshot,
    now: datetime,
    extras: PlanningOptions,
) -> Plan:
    """Adjust ``plan`` for deadlines, and for when and how a failed Eviction is retried."""
    trusts = extras.trusts_clock
    if sync == ReconcileKind.EVICTION:
        return enforce_deadline(plan, key, snapshot, now, extras.deadline, trusts_clock=trusts)
    if sync == ReconcileKind.REQUEST:
        plan = skip_retry_after_deadline(plan, key, snapshot)
        if extras.damping > _OFF:
            plan = apply_retry_delay(plan, key, snapshot, now, extras.damping)
        plan = fail_overdue_request(plan, key, snapshot, now, trusts_clock=trusts)
    return plan


def apply_retry_delay(
    plan: Plan, key: Key, snapshot: Snapshot, now: datetime, damping: timedelta
) -> Plan:
    """Delay the creation of an Eviction after the last one failed with NoFurtherResponder."""
    request = snapshot.eviction_request(key)
    pod = request.spec.target.pod if request else None
    if request is None or pod is None or not any(w.resource == EVICTIONS for w in plan.writes):
        return plan
    relevant = relevant_eviction(snapshot.evictions_of(key.namespace, pod))
    failed = condition_of(relevant.status.conditions, ConditionType.FAILED) if relevant else None
    if failed is None or failed.reason != NO_FURTHER_RESPONDER.failed.reason:
        return plan
    left = damping - (now - (failed.last_transition_time or now))
    if left <= _OFF:
        return plan
    is_new = request.status.observed_generation != request.metadata.generation
    if is_new and wants_eviction(request):  # the failure is not this request's
        plan = plan.drop_writes_to_resource(EVICTION_REQUESTS)
    return plan.drop_writes_to_resource(EVICTIONS).cap_requeue_delay(left)


def check_ttl(
    sync: ReconcileKind, key: Key, snapshot: Snapshot, now: datetime, extras: PlanningOptions
) -> TtlExpiry:
    """Return whether the object's TTL has expired at ``now``, or when to check again."""
    result = _ttl_expiry(sync, key, snapshot, now, extras)
    if extras.trusts_clock or result == TtlExpiry():
        return result
    return TtlExpiry(after=_CLOCK_RECHECK)


def _ttl_expiry(
    sync: ReconcileKind, key: Key, snapshot: Snapshot, now: datetime, options: PlanningOptions
) -> TtlExpiry:
    if sync == ReconcileKind.REQUEST and options.request_ttl > _OFF:
        request = snapshot.eviction_request(key)
        if request and _is_request_finished(request, snapshot, key.namespace):
            # The gate needs its request to keep a retry from hitting the pod's successor.
            minimum = RETRY_WINDOW if request.spec.requester == GATE_REQUESTER else _OFF
            ttl = max(options.request_ttl, minimum)
            return _expiry_from_conditions(request.status.conditions, ttl, now)
    if sync == ReconcileKind.METADATA and options.orphan_ttl > _OFF:
        eviction = snapshot.eviction(key)
        if eviction and _is_unneeded_eviction(eviction, snapshot, key.namespace):
            return _expiry_from_conditions(eviction.status.conditions, options.orphan_ttl, now)
    return TtlExpiry()


def _is_request_finished(request: EvictionRequest, snapshot: Snapshot, namespace: str) -> bool:
    """Whether the request's TTL applies: it is done, or it is withdrawn and its pod is gone."""
    if request.metadata.deletion_timestamp is not None:
        return False
    if FILLED_UID_ANNOTATION in request.metadata.annotations:
        return False  # once it is deleted, the next apply would evict the pod's successor
    pod = request.spec.target.pod
    if is_done(request) or pod is None or wants_eviction(request):
        return is_done(request)
    return ResolvedTarget.find(snapshot, namespace, pod).pod is None


def _is_unneeded_eviction(eviction: Eviction, snapshot: Snapshot, namespace: str) -> bool:
    """Whether an Eviction has ended, and has either a successor or no owners and requests."""
    pod, metadata = eviction.spec.target.pod, eviction.metadata
    if not has_ended(eviction) or metadata.deletion_timestamp:
        return False
    if pod is None:
        return not metadata.owner_references
    # Requests, the gate and the retry delay read only the pod's relevant Eviction.
    relevant = relevant_eviction(snapshot.evictions_of(namespace, pod))
    if relevant is not None and relevant.metadata.name != metadata.name:
        return True
    return not metadata.owner_references and not snapshot.requests_of(namespace, pod)


def _expiry_from_conditions(
    conditions: tuple[Condition, ...], ttl: timedelta, now: datetime
) -> TtlExpiry:
    """Check whether ``ttl`` has passed since TargetEvicted or Failed became True."""
    final = (condition_of(conditions, type_) for type_ in FINAL_CONDITIONS)
    end = next((c for c in final if c and c.status == ConditionStatus.TRUE), None)
    if end is None or end.last_transition_time is None:
        return TtlExpiry()
    left = ttl - (now - end.last_transition_time)
    return TtlExpiry(is_due=True) if left <= _OFF else TtlExpiry(after=left)


def plan_with_extensions(
    sync: ReconcileKind, key: Key, snapshot: Snapshot, now: datetime, options: PlanningOptions
) -> Plan:
    """Plan as the upstream controller does, then apply Usher's deadlines and retries."""
    planned = plan(sync, key, snapshot, now, counts_silence=options.counts_silence)
    planned = apply_deadline_and_retry_delay(sync, planned, key, snapshot, now, options)
    if sync == ReconcileKind.REQUEST:
        return without_earlier_outcome(planned, key, snapshot, now)
    if sync == ReconcileKind.METADATA:
        return cap_owner_references_in_plan(planned, key, snapshot)
    return planned
