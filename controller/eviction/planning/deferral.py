"""Defer status updates that a later one is about to replace.

A request's first status says only that its Eviction has started, and pods without responders, or
with only surge, are often gone within seconds. The wait for the last responder's report takes at
most 5 s.
"""

from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from controller.eviction.plan import ReconcileKind
from controller.eviction.planning.conditions import AWAITING_REPORT
from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.planning.writes import EVICTION_REQUESTS, Plan, Write
from drain.objects.key import Key
from rules.model.api import EVICTOR, EvictionRequest
from rules.model.lifecycle.current_eviction import relevant_eviction
from rules.model.lifecycle.states import CLOCK_SKEW
from rules.model.policies import SURGE_RESPONDER

INTERIM_DELAY: Final = timedelta(seconds=15)
"""How long the request for such a pod may lack a status. Most evictions take less,
even with a thousand at once.
"""


def defer_interim_status(
    sync: ReconcileKind, plan: Plan, key: Key, snapshot: Snapshot, now: datetime
) -> Plan:
    """Return ``plan`` without the interim status updates that a later one will soon replace."""
    if sync == ReconcileKind.REQUEST:
        return _defer_first_request_status(plan, key, snapshot, now)
    if sync == ReconcileKind.EVICTION:
        return _skip_interim_eviction_status(plan, key, snapshot)
    return plan


def _skip_interim_eviction_status(plan: Plan, key: Key, snapshot: Snapshot) -> Plan:
    """Drop the Eviction's "waiting for the last responder" update: it ends within 5 s anyway."""
    eviction = snapshot.eviction(key)
    if eviction is None or not eviction.status.target_responders:
        return plan
    writes = tuple(write for write in plan.writes if not _awaits_last_responder(write))
    return replace(plan, writes=writes)


def _awaits_last_responder(write: Write) -> bool:
    return any(
        condition["message"] == AWAITING_REPORT.target_evicted.message
        for condition in write.apply["status"]["conditions"]
    )


def _defer_first_request_status(plan: Plan, key: Key, snapshot: Snapshot, now: datetime) -> Plan:
    """Defer a request's first status update until its Eviction changes, up to INTERIM_DELAY."""
    request = snapshot.eviction_request(key)
    reports = [write for write in plan.writes if write.resource == EVICTION_REQUESTS]
    if request is None or not reports or request.status.observed_generation is not None:
        return plan
    others = plan.drop_writes_to_resource(EVICTION_REQUESTS)
    pod = request.spec.target.pod
    if others.writes and pod and snapshot.evictions_of(key.namespace, pod):
        return plan  # only its status says that the request has had its new Eviction
    remaining = INTERIM_DELAY if others.writes else _remaining_deferral(key, request, snapshot, now)
    if remaining <= timedelta() or any(report.sets_terminal_condition for report in reports):
        return plan
    return others.cap_requeue_delay(remaining)


def _remaining_deferral(
    key: Key, request: EvictionRequest, snapshot: Snapshot, now: datetime
) -> timedelta:
    """Return how much longer a request's first status update may be deferred."""
    pod = request.spec.target.pod
    if pod is None:
        return timedelta()
    relevant = relevant_eviction(snapshot.evictions_of(key.namespace, pod))
    responders = {each.name for each in relevant.status.target_responders} if relevant else set()
    if responders - {EVICTOR, SURGE_RESPONDER}:
        return timedelta()
    created = [request.metadata.creation_timestamp]
    created += [relevant.metadata.creation_timestamp] if relevant else []
    remaining = INTERIM_DELAY - (now - max(filter(None, created), default=now - INTERIM_DELAY))
    # A longer time means that the clocks disagree.
    return remaining if remaining < INTERIM_DELAY + CLOCK_SKEW else timedelta()
