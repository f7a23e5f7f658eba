"""Decide when to withdraw a request of the gate or ``usher drain``: when its drain is given up."""

from datetime import datetime, timedelta
from typing import Final, NamedTuple

from controller.eviction.planning.expired_requests import has_missed_deadline
from drain.hold.drain import WithdrawalCause, drain_of_request, give_up_cause
from drain.hold.requests import is_open
from drain.objects.node import NodeDrainState
from rules.model.api import EvictionRequest
from rules.model.lifecycle.request_metadata import (
    CORDONED_NODE_ANNOTATION,
    GATE_REQUESTER,
    is_descheduler_request,
    is_done,
    last_eviction_call_time,
    node_cordoned_by_command,
    wants_eviction,
)

IDLE_TIMEOUT: Final = timedelta(minutes=20)
"""How long a request stays active without a call. cluster-autoscaler gives up on a node after 2
minutes, and returns after 10 (``--scale-down-unneeded-time``) unless other nodes keep it busy."""
MIN_IDLE_TIMEOUT: Final = timedelta(minutes=1)
"""The gate records retries only every 30 to 45 s."""
NODE_CHECK_INTERVAL: Final = timedelta(seconds=5)
"""How often the node of a request is checked for an uncordon."""
_CLOCK_RECHECK: Final = timedelta(minutes=1)
"""When to check again while the clock is untrusted."""


class GateRequestPlan(NamedTuple):
    cause: WithdrawalCause | None = None
    """Why to withdraw it, or None to keep it."""
    requeue_after: timedelta | None = None
    node: str = ""
    """If this node is no longer being drained, withdraw the request."""


def plan_gate_request(
    request: EvictionRequest,
    now: datetime,
    patience: timedelta,
    node_state: NodeDrainState | None,
    *,
    trusts_clock: bool = True,
) -> GateRequestPlan:
    """Decide whether to withdraw ``request``. ``patience`` is the idle timeout; zero is never.

    If the plan names a node, ask again with that node's state. Without ``trusts_clock``, silence
    withdraws nothing, but an uncordon still does.
    """
    if request.spec.requester != GATE_REQUESTER:
        return _plan_command_request(request, node_state)
    if not wants_eviction(request) or is_done(request):
        return GateRequestPlan()
    if not patience or (is_descheduler_request(request) and not has_missed_deadline(request)):
        return GateRequestPlan()
    last_call = last_eviction_call_time(request) or request.metadata.creation_timestamp or now
    if not trusts_clock:
        last_call, patience = now, min(patience, _CLOCK_RECHECK)
    drain = drain_of_request(request, last_call)
    if cause := give_up_cause(drain, node_state, patience, now):
        return GateRequestPlan(cause)
    remaining = patience - (now - last_call)
    if not drain.ends_with_uncordon:
        return GateRequestPlan(requeue_after=remaining)
    node = request.metadata.annotations[CORDONED_NODE_ANNOTATION]
    return GateRequestPlan(requeue_after=min(NODE_CHECK_INTERVAL, remaining), node=node)


def _plan_command_request(
    request: EvictionRequest, node_state: NodeDrainState | None
) -> GateRequestPlan:
    """``usher drain`` makes no calls, so only an uncordon shows that its drain was given up."""
    node = node_cordoned_by_command(request)
    if not node or not is_open(request) or is_done(request):
        return GateRequestPlan()
    if has_missed_deadline(request):  # see time_until_withdrawal
        return GateRequestPlan()
    if node_state is NodeDrainState.NONE:
        return GateRequestPlan(WithdrawalCause.UNCORDONED)
    return GateRequestPlan(requeue_after=NODE_CHECK_INTERVAL, node=node)
