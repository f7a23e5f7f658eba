"""A pod that must go down goes last: whom it waits for, and until when.

If it went first, it could stay down for as long as Usher holds the node's other pods. It may be
able to run only on this node, and their replacements may need it in order to start. A pod
that is *tied* to its node goes last for the same reason, even if its workload can spare it.
"""

from collections.abc import Iterable, Iterator
from datetime import datetime, timedelta
from operator import attrgetter
from typing import Final, NamedTuple

from msgspec.structs import replace

from drain.hold.clock import last_call_time
from drain.hold.limits import WaitDecision
from drain.hold.phases import HoldInputs, decide_hold, record_interval
from drain.hold.workload_answer import WorkloadAnswer, is_idle, record_answer
from rules.model.hold_record import EvictionHold, LastPlace, Phase, Protection

_CALL_DELAY: Final = timedelta(minutes=1)
"""How much later than usual a call may be recorded, because it is first stored on a request."""
_ARRIVAL_LIMIT: Final = timedelta(minutes=1)
"""How long a pod awaits the drain's other calls if the leader stops. A takeover is shorter."""
_RENEWAL_TIME: Final = timedelta(seconds=30)
"""A limit that moves with the time is written again only this long before it would pass."""
_TOLERANCE: Final = timedelta(minutes=1)
"""How far the stored limit of a pod that may yet be saved can differ from its neighbors'."""


class HeldNeighbor(NamedTuple):
    """A pod that a policy holds for its own sake, and not only to let it go last."""

    pod: str
    """Its ``namespace/name``."""
    workload: str
    """Its workload's ``namespace/Kind/name``, if ``keepAvailable`` protects it."""
    limit: datetime
    is_provisional: bool
    called_until: datetime
    """The latest time at which its last call can have come. Not every call is recorded."""
    is_tied: bool = False
    uid: str = ""

    def name_in(self, namespace: str) -> str:
        """Name the pod for the users of ``namespace``, who may not learn another tenant's names."""
        return self.pod if self.pod.startswith(f"{namespace}/") else self.uid

    def goes_before(self, workload: str, *, is_tied: bool) -> bool:
        """Whether a pod of ``workload`` that goes last may wait for this one.

        A tied pod also waits for the replicas that can move, because they would get no turn while
        it is away.
        """
        return self.workload != workload or (is_tied and not self.is_tied)


def held_neighbor(hold: EvictionHold, inputs: HoldInputs, now: datetime) -> HeldNeighbor | None:
    """Describe a pod that others must wait for. None waits for a PDB or a user's responder."""
    decision = _own_decision(hold, inputs, now)
    limit = _own_limit(decision, inputs)
    if limit is None or inputs.is_disrupted or not hold.is_open or is_idle(hold):
        return None
    status = hold.status
    if status.phase == Phase.RELEASED and decision.is_provisional:
        return None  # another rule refused its eviction, and only a further call starts a wait
    called_until = last_call_time(status, now) + record_interval(status, now) + _CALL_DELAY
    return HeldNeighbor(
        _pod_name(hold),
        _workload_name(hold),
        limit,
        decision.is_provisional,
        called_until,
        uid=hold.spec.pod.uid,
    )


def has_pod_to_await(
    hold: EvictionHold, workload: str, neighbors: Iterable[HeldNeighbor], now: datetime
) -> bool:
    """Whether a tied pod of ``workload`` must let a neighbor go first."""
    name, called = f"{hold.metadata.namespace}/{workload}", last_call_time(hold.status, now)
    return any(awaited_neighbors(_pod_name(hold), name, called, neighbors, now, is_tied=True))


def plan_last_place(
    hold: EvictionHold,
    answer: WorkloadAnswer,
    inputs: HoldInputs,
    neighbors: Iterable[HeldNeighbor],
    now: datetime,
    *,
    are_calls_arriving: bool,
) -> LastPlace | None:
    """Return what a pod waits for if it is tied, or if its workload would go down without it.

    It is stored before the pod's own wait ends, because the gate ends that without the leader.
    """
    if not is_on_drained_node(hold, inputs):
        return None
    now, stored = now.replace(microsecond=0), _place_to_keep(hold)
    hold = record_answer(hold, answer, inputs, now)
    workload = hold.status.workload
    called = last_call_time(hold.status, now)
    names = _pod_name(hold), _workload_name(hold)
    awaits_turn = workload.takes_turns and not workload.awaits_neighbors
    awaited = awaited_neighbors(*names, called, neighbors, now, is_tied=answer.is_tied)
    if latest := next(awaited, None):
        place = LastPlace(latest.name_in(hold.metadata.namespace), latest.limit)
        may_be_saved = workload.may_be_saved(has_surge_ended=inputs.has_surge_ended)
        if stored and (may_be_saved or are_calls_arriving) and _is_close(stored, place, now):
            place = stored
        elif latest.is_provisional:
            place = _keep_stored(stored, place, now)
    elif are_calls_arriving and not awaits_turn:
        place = _keep_stored(stored, LastPlace("", now + _ARRIVAL_LIMIT), now)
    else:
        return None
    own_limit = _own_decision(hold, inputs, now).until if awaits_turn else None
    return place if extends_wait(place.limit_time, own_limit) else None


def awaited_neighbors(
    pod: str,
    workload: str,
    called: datetime,
    neighbors: Iterable[HeldNeighbor],
    now: datetime,
    *,
    is_tied: bool = False,
) -> Iterator[HeldNeighbor]:
    """Yield the pods that ``pod`` waits for. It shares the limit of the first.

    A tool that calls for this pod alone may not turn to a neighbor until this one is gone.
    """
    for each in sorted(neighbors, key=attrgetter("limit", "pod"), reverse=True):
        is_held = each.limit > now and each.called_until >= called
        if is_held and each.pod != pod and each.goes_before(workload, is_tied=is_tied):
            yield each


def extends_wait(limit: datetime, own_limit: datetime | None) -> bool:
    """Whether going last, until ``limit``, outlasts a pod's own hold."""
    return own_limit is None or own_limit < limit


def is_on_drained_node(hold: EvictionHold, inputs: HoldInputs) -> bool:
    """Whether the pod's node is being drained, or may be because it cannot be read.

    cluster-autoscaler removes its taint between two attempts, and while it is paused.
    """
    if inputs.node.is_drained_for(inputs.tolerations) or not inputs.node.is_known:
        return True
    return hold.status.cordoned or hold.status.deferred


def _place_to_keep(hold: EvictionHold) -> LastPlace | None:
    """Return the stored place, unless it names a pod of another namespace, as 0.15 stored it."""
    stored = hold.status.workload.last
    namespace = stored.after.rpartition("/")[0] if stored else ""
    return stored if namespace in ("", hold.metadata.namespace) else None


def _keep_stored(stored: LastPlace | None, place: LastPlace, now: datetime) -> LastPlace:
    """Spare a write for each second by which a limit moves while its clock has not started."""
    if stored is None or stored.after != place.after:
        return place
    return stored if now + _RENEWAL_TIME <= stored.limit_time <= place.limit_time else place


def _is_close(stored: LastPlace, place: LastPlace, now: datetime) -> bool:
    """Spare a write for each pod of the node that the drain calls for, or that leaves."""
    is_lasting = bool(stored.after) and now + _RENEWAL_TIME <= stored.limit_time
    return is_lasting and abs(place.limit_time - stored.limit_time) <= _TOLERANCE


def _own_decision(hold: EvictionHold, inputs: HoldInputs, now: datetime) -> WaitDecision:
    workload = replace(hold.status.workload, last=None)
    if workload.awaits_neighbors:
        workload = replace(workload, protection=Protection.NONE.value)
    return decide_hold(hold.with_status(workload=workload), inputs, now)


def _own_limit(decision: WaitDecision, inputs: HoldInputs) -> datetime | None:
    return decision.until or (None if inputs.has_surge_ended else decision.surge_until)


def _pod_name(hold: EvictionHold) -> str:
    return f"{hold.metadata.namespace}/{hold.spec.pod.name}"


def _workload_name(hold: EvictionHold) -> str:
    return f"{hold.metadata.namespace}/{hold.status.workload.name}"
