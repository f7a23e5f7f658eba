"""Which unready pods ``keepAvailable`` protects: those that the drain may have made unready.

Some stores are ready only while all of their members are up, and any probe can fail once. A pod
that never became ready, that crashes, or that broke before the drain is not worth a wait.
"""

from collections.abc import Iterable, Sequence
from datetime import datetime

from drain.objects.pod_status import READY
from rules.model.api import Condition, ConditionStatus
from rules.model.facts import UnreadyReplica
from rules.model.hold_record import CLOCK_ERROR, EvictionHold, Phase
from rules.model.lifecycle.states import condition_of


def lost_readiness_time(
    conditions: Sequence[Condition], start_time: datetime | None
) -> datetime | None:
    """Return when a pod turned unready, or None if it is ready or has never been.

    A kubelet sets a pod's first Ready condition no later than its start time.
    """
    ready = condition_of(conditions, READY)
    if ready is None or ready.status == ConditionStatus.TRUE:
        return None
    since = ready.last_transition_time
    return since if since and start_time and since > start_time else None


def may_be_unready_from_drain(
    pod: UnreadyReplica, hold: EvictionHold | None, workload_holds: Iterable[EvictionHold]
) -> bool:
    """Whether the pod turned unready while it was held, or after its workload had lost a pod."""
    if hold and hold.is_kept_available:
        return True
    if pod.since is None:
        return False
    losses = filter(None, map(_loss_time, workload_holds))
    return any(time <= pod.since + CLOCK_ERROR for time in losses)


def _loss_time(hold: EvictionHold) -> datetime | None:
    """Return when a drain can have evicted the record's pod, unless its workload has recovered.

    For a pod that went at its limit, no recovery is recorded, but the record soon ends.
    """
    status = hold.status
    if status.workload.awaits_replacement:
        return status.workload.turn_time
    return status.last_call_time if status.phase == Phase.GONE and status.expired else None
