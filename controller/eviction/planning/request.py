"""Plan an EvictionRequest's writes: create its Eviction, and copy that one's conditions.

Source: pkg/controller/evictionrequest of Kubernetes 1.38.0-beta.0, ``syncEvictionRequest``.
"""

from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Final

from controller.eviction.planning import conditions
from controller.eviction.planning.conditions import Outcome
from controller.eviction.planning.metadata import ParticipantRole
from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.planning.target import POD_GROUP, UNSUPPORTED, ResolvedTarget
from controller.eviction.planning.writes import (
    Plan,
    Write,
    eviction_write,
    owner_reference,
    request_status_write,
)
from drain.objects.key import Key
from rules.model.api import Eviction, EvictionRequest, PodReference
from rules.model.lifecycle.current_eviction import (
    has_ended,
    has_succeeded,
    new_eviction_name,
    relevant_eviction,
)
from rules.model.lifecycle.request_metadata import is_done, is_queued, queued_reason, wants_eviction
from rules.text.times import ZERO

POD_WAIT: Final = timedelta(seconds=3)
"""How long after a request's creation its pod may appear, because both may have been created at
the same time (``EvictionRequestWaitForPodPresenceDuration``)."""


def plan_request(key: Key, snapshot: Snapshot, now: datetime) -> Plan:
    """Plan a request's status, and a new Eviction if it needs one."""
    request = snapshot.eviction_request(key)
    if request is None or is_done(request):
        return Plan()
    pod = request.spec.target.pod
    if pod is None:
        return _plan_status(key, request, conditions.invalid_target_outcome(UNSUPPORTED), now)
    target = ResolvedTarget.find(snapshot, key.namespace, pod)
    evictions = snapshot.evictions_of(key.namespace, pod)
    wait = _remaining_wait_for_pod(request, target, evictions, now)
    if wait is not None:
        return _plan_status(key, request, conditions.AWAITING_TARGET, now).cap_requeue_delay(wait)
    message = _invalid_target_reason(target, evictions, now)
    if message is not None:
        return _plan_status(key, request, conditions.invalid_target_outcome(message), now)
    if is_queued(request) and not target.is_evicted:
        return _plan_queued_status(key, request, now)
    return _sync_with_eviction(key, request, pod, snapshot, now)


def _plan_queued_status(key: Key, request: EvictionRequest, now: datetime) -> Plan:
    """Plan a status update that says why a queued request has not started."""
    if not (blocker := queued_reason(request)):
        return Plan()  # a write now would race with the patch that grants the slot
    return _plan_status(key, request, conditions.in_progress_outcome(f"Queued: {blocker}."), now)


def _sync_with_eviction(
    key: Key, request: EvictionRequest, pod: PodReference, snapshot: Snapshot, now: datetime
) -> Plan:
    """Copy the conditions of the pod's Eviction, and create a new Eviction if one is needed."""
    relevant = relevant_eviction(snapshot.evictions_of(key.namespace, pod))
    outcome = conditions.outcome_for_requests(relevant.status.conditions if relevant else ())
    plan = _plan_status(key, request, outcome, now)
    requests = snapshot.requests_of(key.namespace, pod)
    needs_eviction = relevant is None or (has_ended(relevant) and not has_succeeded(relevant))
    if needs_eviction and any(wants_eviction(other) for other in requests):
        # Create the Eviction first, because the request's status refers to it.
        return Plan((_new_eviction_write(key, request, pod, snapshot), *plan.writes))
    return plan


def _remaining_wait_for_pod(
    request: EvictionRequest, target: ResolvedTarget, evictions: Sequence[Eviction], now: datetime
) -> timedelta | None:
    """Return how much longer to wait for a missing pod to appear, or None not to wait."""
    if evictions or target.found is not None or target.uid_mismatch is not None:
        return None
    left = POD_WAIT - (now - (request.metadata.creation_timestamp or ZERO))
    return left if left > timedelta() else None


def _invalid_target_reason(
    target: ResolvedTarget, evictions: Sequence[Eviction], now: datetime
) -> str | None:
    """Return why the target cannot be evicted, or None if it can."""
    if target.uid_mismatch is not None:
        return target.uid_mismatch
    if not evictions and target.pod is None:
        if target.found is None:
            return "Target pod not found."
        expected, found = target.reference.uid, target.found.metadata.uid
        return f"Target pod UID mismatch: expected {expected}, got {found}."
    if target.is_in_pod_group:
        return POD_GROUP
    return None if evictions else target.responders_error(now)


def _plan_status(key: Key, request: EvictionRequest, outcome: Outcome, now: datetime) -> Plan:
    """Plan a status update, unless the request already has this outcome."""
    stored, generation = request.status, request.metadata.generation
    planned = conditions.build_conditions(outcome, stored.conditions, now)
    is_current = stored.observed_generation == generation
    if is_current and not conditions.conditions_changed(planned, stored.conditions):
        return Plan()
    return Plan((request_status_write(key, planned, generation),))


def _new_eviction_write(
    key: Key, request: EvictionRequest, pod: PodReference, snapshot: Snapshot
) -> Write:
    name = new_eviction_name(pod.name, snapshot.eviction_names(key.namespace))
    # The metadata sync adds the other requesters, and the responders.
    labels = {request.spec.requester: ParticipantRole.REQUESTER}
    return eviction_write(Key(key.namespace, name), pod, labels, [owner_reference(request)])
