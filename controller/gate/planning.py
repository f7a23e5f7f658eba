"""Decide when to withdraw an active gate request.

An abandoned drain sends no signal: its calls just stop.
"""

from datetime import datetime, timedelta
from enum import StrEnum
from typing import Final, NamedTuple

from cluster.event import Event
from controller.eviction.planning.request import is_done
from rules.api import EvictionRequest
from rules.request_metadata import (
    AUTOSCALER_ANNOTATION,
    CORDONED_NODE_ANNOTATION,
    GATE_REQUESTER,
    is_descheduler_request,
    last_eviction_call_time,
    wants_eviction,
)
from rules.times import format_duration

IDLE_TIMEOUT: Final = timedelta(minutes=20)
"""How long a request stays active without a call. cluster-autoscaler gives up on a node after 2
minutes, and returns after 10 (``--scale-down-unneeded-time``) unless other nodes keep it busy."""
MIN_IDLE_TIMEOUT: Final = timedelta(minutes=1)
"""The gate records retries only every 30 to 45 s."""
NODE_CHECK_INTERVAL: Final = timedelta(seconds=5)
"""How often the node of a request is checked for an uncordon."""


class WithdrawalCause(StrEnum):
    """Why a gate request is withdrawn. The values are metric labels."""

    SILENCE = "silence"
    """No call arrived in time."""
    UNCORDONED = "uncordoned"
    PREEMPTED = "preempted"
    """Its caller stopped retrying, and another caller needs its slot."""
    REFUSED = "refused"
    """Its responders have made the pod unready, and a PDB refuses to evict it."""


class GateRequestPlan(NamedTuple):
    cause: WithdrawalCause | None = None
    """Why to withdraw it, or None to keep it."""
    requeue_after: timedelta | None = None
    node: str = ""
    """If this node is no longer being drained, withdraw the request."""


def plan_gate_request(
    request: EvictionRequest, now: datetime, patience: timedelta
) -> GateRequestPlan:
    """Decide whether to withdraw ``request``. ``patience`` is the idle timeout; zero is never."""
    if request.spec.requester != GATE_REQUESTER or not wants_eviction(request) or is_done(request):
        return GateRequestPlan()
    if not patience or is_descheduler_request(request):
        return GateRequestPlan()
    last_call = last_eviction_call_time(request) or request.metadata.creation_timestamp or now
    idle = now - last_call
    if idle >= patience:
        return GateRequestPlan(WithdrawalCause.SILENCE)
    node = request.metadata.annotations.get(CORDONED_NODE_ANNOTATION, "")
    if not node or AUTOSCALER_ANNOTATION in request.metadata.annotations:
        return GateRequestPlan(requeue_after=patience - idle)
    return GateRequestPlan(requeue_after=min(NODE_CHECK_INTERVAL, patience - idle), node=node)


def withdrawal_event(
    cause: WithdrawalCause, request: EvictionRequest, patience: timedelta
) -> Event:
    node = request.metadata.annotations.get(CORDONED_NODE_ANNOTATION, "")
    reasons = {
        WithdrawalCause.SILENCE: f"the caller has not retried for {format_duration(patience)}",
        WithdrawalCause.UNCORDONED: f"node {node} was uncordoned",
        WithdrawalCause.PREEMPTED: (
            "the caller has stopped retrying, and another pod needs the slot"
        ),
        WithdrawalCause.REFUSED: (
            "a PodDisruptionBudget refuses to evict the pod, which its responders have made unready"
        ),
    }
    return Event("EvictionWithdrawn", f"The eviction was withdrawn: {reasons[cause]}.")
