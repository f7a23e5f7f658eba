"""The hold of a policy's ``wait``, as the status shows it. No I/O."""

from collections.abc import Iterable, Sequence
from datetime import datetime
from typing import NamedTuple

from drain.hold.clock import reset_clocks, running_waits
from drain.hold.requests import first_hold, has_old_hold, is_open
from rules.model.api import EvictionRequest
from rules.model.hold_record import EvictionHold
from rules.model.lifecycle.turns import ActiveResponder
from rules.model.policies import WAIT_RESPONDER


class PolicyHold(NamedTuple):
    reason: str
    since: datetime | None
    limit: datetime | None = None
    """When ``atMost`` ends the hold. Without a record, it is only in ``reason``.

    After a clock's reset there is none until the next attempt.
    """
    caller: str = ""
    """The user whose ``pods/eviction`` call the gate last held."""
    last_call_time: datetime | None = None


def waiting_holds(
    holds: Iterable[EvictionHold], requests: Sequence[EvictionRequest], now: datetime
) -> list[EvictionHold]:
    """List the records of the pods that a policy holds, also where Usher 0.3 still keeps them."""
    by_pod = {
        (request.metadata.namespace, pod.uid): first_hold(
            request.metadata.namespace, pod, "", [request], None
        )
        for request in filter(has_old_hold, requests)
        if (pod := request.spec.target.pod)
    }
    by_pod |= {(hold.metadata.namespace, hold.spec.pod.uid): hold for hold in holds}
    requested = {
        (each.metadata.namespace, pod.uid)
        for each in requests
        if is_open(each) and (pod := each.spec.target.pod)
    }
    # A pod with an open EvictionRequest stays listed even if no drain tool has retried for hours.
    # Only its clocks are reset then.
    standing = (reset_clocks(hold, now) for key, hold in by_pod.items() if key in requested)
    called = (hold for key, hold in by_pod.items() if key not in requested)
    held = [hold for hold in standing if hold.is_waiting and not hold.is_overridden]
    return [*held, *running_waits(called, now)]


def find_hold(record: EvictionHold | None, turn: ActiveResponder | None) -> PolicyHold | None:
    if record is not None:
        status = record.status
        since = status.clocks.running_since
        return PolicyHold(
            status.reason, since, status.limit_time, status.last_caller, status.last_call_time
        )
    if turn is not None and turn.responder == WAIT_RESPONDER and turn.heartbeat_time:
        return PolicyHold(turn.message, turn.start_time)
    return None
