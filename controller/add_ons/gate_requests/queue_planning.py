"""Plan which queued requests get a slot: permission to start their pod's responders.

The gate or ``usher drain`` queues a request, and the leader decides::

    queued --> granted (intent Eviction: the responders start)
      ^  |        | the pod is unready, and its PDB keeps refusing
      |  |        v
      |  `---> blocked --> offered
      `---- the caller retries ---'

A blocked request is never granted directly. Its caller was told that nothing happened and may have
evicted another pod instead, so only a new call can claim a free slot.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from datetime import datetime, timedelta
from enum import Enum, auto
from typing import Any, Final, NamedTuple

from controller.add_ons.gate_requests.surge_line import (
    MAX_OFFERS,
    NODE_IS_BUSY,
    SurgeLine,
)
from drain.disruption.pdb_outlook import needs_always_allow
from drain.disruption.pdbs import PdbDenial, find_pdb_denial, pdb_selects_pod, pdbs_for_pod
from drain.disruption.slots import EvictionBlocker, EvictionCandidate, find_blocker
from drain.hold.clock import LONGEST_SILENCE
from drain.hold.drain import drain_of_request, give_up_cause
from drain.hold.limits import NOT_HELD, WaitDecision
from drain.hold.responders import may_disrupt
from drain.objects.node import NodeDrainState
from drain.objects.pdb import Pdb
from rules.model.api import EvictionRequest, Intent
from rules.model.lifecycle.request_metadata import (
    AUTOSCALER_ANNOTATION,
    BLOCKER_ANNOTATION,
    CORDONED_NODE_ANNOTATION,
    GATE_REQUESTER,
    OFFER_ANNOTATION,
    QUEUE_ANNOTATIONS,
    QUEUED_ANNOTATION,
    RETRY_WINDOW,
    is_descheduler_request,
    is_queued,
    last_eviction_call_time,
    time_from_annotation,
    wants_eviction,
    withdrawal_patch,
)
from rules.model.lifecycle.slot_requests import (
    PREEMPTION_ANNOTATION,
    REFUSAL_TIME_ANNOTATION,
    REFUSALS_ANNOTATION,
    is_backing_off,
    refusal_count,
)
from rules.text.times import ZERO, format_time

OFFER_TIME: Final = timedelta(seconds=10)
"""How long a slot is offered to one pod before the next gets the offer too. Offering it to all at
once would cost three writes per queued pod."""
CYCLE_TIME: Final = timedelta(seconds=15)
"""How long a periodic caller, such as the descheduler, may take from a queued pod to the pod that
holds the slot. The slot is not taken away in between."""
_LEAVE_QUEUE: Final[Mapping[str, None]] = dict.fromkeys(QUEUE_ANNOTATIONS)
_GIVE_UP: Final[Mapping[str, None]] = withdrawal_patch()["metadata"]["annotations"]
_REFUSAL_TIME: Final = timedelta(seconds=60)
"""How long after its last responder an unready pod may wait for its PDB."""
_HOPELESS_REFUSAL_TIME: Final = timedelta(seconds=10)
"""The same, if the workload has no other pod that could become healthy."""


class QueueAction(Enum):
    """How a gate request changes in the eviction queue: it starts, waits or leaves."""

    GRANT = auto()
    BLOCK = auto()
    OFFER = auto()
    DEQUEUE = auto()
    PREEMPT = auto()
    """Withdraw it: its caller has stopped retrying, and another caller needs the slot."""
    RECORD_DRAIN = auto()
    """Record who drains the node, which decides whether uncordoning withdraws the request."""
    REQUEUE = auto()
    """Withdraw and block it, so that its responders put the pod back in service."""
    YIELD = auto()
    """Withdraw and queue it: a policy holds the pod, and a waiting pod holds no slot."""


_INTENTS: Final = {
    QueueAction.GRANT: Intent.EVICTION,
    QueueAction.PREEMPT: Intent.WITHDRAWN,
    QueueAction.REQUEUE: Intent.WITHDRAWN,
    QueueAction.YIELD: Intent.WITHDRAWN,
}


class GateRequestUpdate(NamedTuple):
    action: QueueAction
    request: EvictionRequest
    annotations: Mapping[str, str | None]

    @property
    def patch(self) -> dict[str, Any]:
        """The merge patch for the request. It causes a conflict if the request has changed."""
        version = self.request.metadata.resource_version
        metadata = {"resourceVersion": version, "annotations": dict(self.annotations)}
        intent = _INTENTS.get(self.action)
        return {"metadata": metadata} | ({"spec": {"intent": str(intent)}} if intent else {})


class GatedPod(NamedTuple):
    """A pod with an active or queued request of the gate or ``usher drain``."""

    request: EvictionRequest
    pod: EvictionCandidate
    node: str
    drain: NodeDrainState | None
    """None if the node could not be read, or if the request is not the gate's."""
    finished_time: datetime | None = None
    """When its last responder finished."""
    wait: WaitDecision = NOT_HELD
    """Whether a policy holds it. The gate checks that before it queues a request."""
    waiting_since: datetime | None = None
    """Since when the wait responder has held the pod of an active request of ``usher drain``."""

    @property
    def last_attempt_time(self) -> datetime:
        return last_eviction_call_time(self.request) or ZERO

    @property
    def queued_time(self) -> datetime:
        return time_from_annotation(self.request, QUEUED_ANNOTATION) or ZERO

    def has_annotation(self, annotation: str) -> bool:
        return annotation in self.request.metadata.annotations


class QueueSnapshot(NamedTuple):
    """One namespace's PDBs and its pods with an active or queued EvictionRequest."""

    held: Sequence[GatedPod]
    requested: Mapping[str, EvictionCandidate]
    """By name, the pods that have an active request from another requester."""
    budgets: Sequence[Pdb] | None
    """None if the controller has not been able to list them."""


def dequeue_request(request: EvictionRequest) -> GateRequestUpdate:
    return GateRequestUpdate(QueueAction.DEQUEUE, request, _GIVE_UP)


def plan_queue_updates(
    state: QueueSnapshot,
    now: datetime,
    patience: timedelta,
    *,
    line: SurgeLine,
    surge_obstacles: Mapping[str, str],
) -> Iterator[GateRequestUpdate]:
    """Yield the updates that start, block or drop gate requests, at most one per request.

    A request leaves the queue after ``patience`` without a call; zero means never. The slot limits
    hold even if only some updates are applied. ``surge_obstacles`` says, by workload, why surge
    cannot replace its pods.
    """
    queue = _EvictionSlotAllocator(state, now, patience or LONGEST_SILENCE, line, surge_obstacles)
    updates: dict[str, GateRequestUpdate] = {}
    for held in sorted(state.held, key=queue.sort_key):
        planned: list[GateRequestUpdate] = []
        if not is_queued(held.request):
            # A webhook replica with a stale cache may queue a request that is already active.
            if held.has_annotation(QUEUED_ANNOTATION):
                planned.append(GateRequestUpdate(QueueAction.DEQUEUE, held.request, _LEAVE_QUEUE))
            elif denial := _lasting_denial(held, state, now):
                planned.append(_requeue_request(held.request, denial, now))
            elif held.waiting_since and pdbs_for_pod(held.pod.pod, state.budgets or ()):
                planned.append(_yield_slot(held.request, now))
        elif _is_request_abandoned(held, now, patience):
            planned.append(dequeue_request(held.request))
        else:
            planned.extend(queue.plan_updates(held))
        if changes := _drain_annotations(held):
            planned.append(GateRequestUpdate(QueueAction.RECORD_DRAIN, held.request, changes))
        for update in planned:
            updates.setdefault(update.request.metadata.name, update)
    yield from updates.values()


class _EvictionSlotAllocator:
    """Decides for each queued pod of a namespace, in order, whether its eviction may start."""

    def __init__(
        self,
        state: QueueSnapshot,
        now: datetime,
        patience: timedelta,
        line: SurgeLine,
        surge_obstacles: Mapping[str, str],
    ) -> None:
        active = [
            each
            for each in state.held
            if wants_eviction(each.request)
            # A held pod that stays in service is checked again when it goes, also by surge.
            and (each.pod.needs_slot or not each.wait.holds)
            # Under a PDB, a waiting pod counts until it is back in the queue.
            and (not each.waiting_since or pdbs_for_pod(each.pod.pod, state.budgets or ()))
        ]
        self._pdbs = state.budgets
        self._now = now
        self._patience = patience
        self._started = {**state.requested, **{each.pod.name: each.pod for each in active}}
        self._offered: dict[str, EvictionCandidate] = {}
        self._line = line
        self._surge_obstacles = surge_obstacles
        self._surging_nodes: set[str] = set()
        """The nodes on which this pass starts a surge."""
        self._offers_by_node: Counter[str] = Counter()
        others = {each.pod.name for each in active if each.request.spec.requester != GATE_REQUESTER}
        self._idle = [
            each
            for each in sorted(active, key=lambda each: each.last_attempt_time)
            if not (
                self._is_client_retrying(each)
                or self._has_slow_caller(each)
                or is_descheduler_request(each.request)
                or each.pod.pod.is_deleted
                or each.pod.name in state.requested
                or each.pod.name in others
            )
        ]

    def sort_key(self, held: GatedPod) -> tuple[bool, bool, bool, datetime, str]:
        """Order pods with a retrying client first, then those not yet blocked, then by wait.

        A primary comes after all others, because it must see whether a standby gets a slot.
        """
        is_blocked = held.has_annotation(BLOCKER_ANNOTATION)
        is_silent = not self._is_client_retrying(held)
        return held.pod.is_primary, is_silent, is_blocked, held.queued_time, held.pod.name

    def plan_updates(self, held: GatedPod) -> Iterator[GateRequestUpdate]:
        if held.wait.holds:
            yield from _block_request(held, held.wait.message)
        elif (blocker := self._find_blocker(held.pod) or self._backoff(held)) is not None:
            yield from _block_request(held, blocker.message)
            yield from self._preempt_idle_request(held, set(blocker.holders))
        elif self._is_node_busy(held) or self._would_overtake_line(held):
            yield from _block_request(held, NODE_IS_BUSY.message)
        elif self._is_client_retrying(held) and not held.has_annotation(BLOCKER_ANNOTATION):
            if self._is_in_line(held):
                self._surging_nodes.add(held.node)
            self._started[held.pod.name] = held.pod
            changes = {**_LEAVE_QUEUE, **_drain_annotations(held), **self._old_preemption(held)}
            yield GateRequestUpdate(QueueAction.GRANT, held.request, changes)
        elif not self._is_offered_to_another(held):
            yield from self._reserve_slot_for_retry(held)

    def _is_in_line(self, held: GatedPod) -> bool:
        return held.request.metadata.name in self._line.waiting

    def _is_node_busy(self, held: GatedPod) -> bool:
        others = self._line.running.get(held.node, frozenset()) - {held.request.metadata.name}
        return self._is_in_line(held) and (bool(others) or held.node in self._surging_nodes)

    def _would_overtake_line(self, held: GatedPod) -> bool:
        """A first call can be part of the round that began the last surge. A retry is not."""
        has_retried = held.last_attempt_time > held.queued_time
        is_new = not (has_retried or held.has_annotation(BLOCKER_ANNOTATION))
        return is_new and self._is_in_line(held) and held.node in self._line.queued_nodes

    def _is_offered_to_another(self, held: GatedPod) -> bool:
        if self._is_in_line(held) and self._offers_by_node[held.node] >= MAX_OFFERS:
            return True
        return self._find_blocker(held.pod, self._offered.values()) is not None

    def _find_blocker(
        self, pod: EvictionCandidate, reserved: Iterable[EvictionCandidate] = ()
    ) -> EvictionBlocker | None:
        if pod.name in self._started:
            return None
        if self._pdbs is None and pod.needs_slot:
            return EvictionBlocker(
                "Usher's controller cannot list PodDisruptionBudgets; see its log"
            )
        started = (*self._started.values(), *reserved)
        obstacle = self._surge_obstacles.get(pod.workload, "")
        return find_blocker(pod, started, self._pdbs or (), surge_obstacle=obstacle)

    def _backoff(self, held: GatedPod) -> EvictionBlocker | None:
        refused = time_from_annotation(held.request, REFUSAL_TIME_ANNOTATION)
        if not is_backing_off(refusal_count(held.request), refused, self._now):
            return None
        return EvictionBlocker("a PodDisruptionBudget refused the last attempt; backing off")

    def _reserve_slot_for_retry(self, held: GatedPod) -> Iterator[GateRequestUpdate]:
        offered = time_from_annotation(held.request, OFFER_ANNOTATION)
        if offered is None:
            offered = self._now
            changes = {
                BLOCKER_ANNOTATION: "the PDB has room, but the caller has not retried",
                OFFER_ANNOTATION: format_time(offered),
            }
            yield GateRequestUpdate(QueueAction.OFFER, held.request, changes)
        if self._is_client_retrying(held) and self._now - offered < OFFER_TIME:
            self._offered[held.pod.name] = held.pod
            if self._is_in_line(held):
                self._offers_by_node[held.node] += 1

    def _preempt_idle_request(
        self, waiter: GatedPod, holders: AbstractSet[str]
    ) -> Iterator[GateRequestUpdate]:
        has_retried = waiter.last_attempt_time > waiter.queued_time
        if not has_retried or not CYCLE_TIME <= self._now - waiter.last_attempt_time < RETRY_WINDOW:
            return
        for holder in self._idle:
            # cluster-autoscaler alternates between nodes. If it could take a slot from itself, a
            # slow responder would be canceled at every attempt.
            is_same_autoscaler = all(
                each.has_annotation(AUTOSCALER_ANNOTATION) for each in (holder, waiter)
            )
            is_left_out = (
                waiter.last_attempt_time - holder.last_attempt_time >= RETRY_WINDOW - CYCLE_TIME
            )
            if holder.pod.name in holders and is_left_out and not is_same_autoscaler:
                self._idle.remove(holder)
                changes = {**_GIVE_UP, PREEMPTION_ANNOTATION: format_time(self._now)}
                yield GateRequestUpdate(QueueAction.PREEMPT, holder.request, changes)
                return

    def _has_slow_caller(self, held: GatedPod) -> bool:
        """A caller that came back after a preemption had not stopped, so its pod keeps the slot.

        Otherwise the pods of a slow caller could cancel each other's responders forever.
        """
        has_returned = held.has_annotation(PREEMPTION_ANNOTATION)
        return has_returned and self._now - held.last_attempt_time < self._patience

    def _old_preemption(self, held: GatedPod) -> dict[str, None]:
        """Return the change that removes the preemption of an earlier drain."""
        time = time_from_annotation(held.request, PREEMPTION_ANNOTATION)
        is_old = time is not None and held.queued_time - time >= self._patience
        return {PREEMPTION_ANNOTATION: None} if is_old else {}

    def _is_client_retrying(self, held: GatedPod) -> bool:
        return self._now - held.last_attempt_time < RETRY_WINDOW


def _block_request(held: GatedPod, reason: str) -> Iterator[GateRequestUpdate]:
    wanted = {BLOCKER_ANNOTATION: reason, OFFER_ANNOTATION: None}
    stored = held.request.metadata.annotations
    if any(stored.get(name) != value for name, value in wanted.items()):
        yield GateRequestUpdate(QueueAction.BLOCK, held.request, wanted)


def _lasting_denial(held: GatedPod, state: QueueSnapshot, now: datetime) -> PdbDenial | None:
    """Return the PDB's denial if it keeps a pod out of service after its responders finished."""
    pod = held.pod.pod
    # Withdrawing cancels nothing while another requester wants the pod evicted.
    is_withdrawable = held.pod.needs_slot and held.pod.name not in state.requested
    if held.finished_time is None or pod.is_ready or not is_withdrawable:
        return None
    denial = find_pdb_denial(pod, pdbs_for_pod(pod, state.budgets or ()))
    if denial is None:
        return None
    budget = denial.budgets[0]
    is_hopeless = needs_always_allow(budget, pod) and budget.status.expected_pods == 1
    limit = _HOPELESS_REFUSAL_TIME if is_hopeless else _REFUSAL_TIME
    return denial if now - held.finished_time >= limit else None


def _requeue_request(
    request: EvictionRequest, denial: PdbDenial, now: datetime
) -> GateRequestUpdate:
    names = " and ".join(each.metadata.name for each in denial.budgets)
    changes = {
        QUEUED_ANNOTATION: format_time(now),
        BLOCKER_ANNOTATION: f"PodDisruptionBudget {names} blocks the unready pod: {denial.reason}",
        REFUSALS_ANNOTATION: str(refusal_count(request) + 1),
        REFUSAL_TIME_ANNOTATION: format_time(now),
    }
    return GateRequestUpdate(QueueAction.REQUEUE, request, changes)


def _yield_slot(request: EvictionRequest, now: datetime) -> GateRequestUpdate:
    changes = {QUEUED_ANNOTATION: format_time(now), BLOCKER_ANNOTATION: "a policy holds the pod"}
    return GateRequestUpdate(QueueAction.YIELD, request, changes)


def _is_request_abandoned(held: GatedPod, now: datetime, idle_timeout: timedelta) -> bool:
    # `usher drain` renews only queued requests, so it needs time to notice a requeue.
    drain = drain_of_request(held.request, max(held.last_attempt_time, held.queued_time))
    return held.pod.pod.is_deleted or bool(give_up_cause(drain, held.drain, idle_timeout, now))


def _drain_annotations(held: GatedPod) -> dict[str, str | None]:
    if held.drain in (None, NodeDrainState.NONE) or is_descheduler_request(held.request):
        return {}
    wanted = {
        CORDONED_NODE_ANNOTATION: held.node,
        AUTOSCALER_ANNOTATION: "true" if held.drain is NodeDrainState.AUTOSCALER else None,
    }
    stored = held.request.metadata.annotations
    return {name: value for name, value in wanted.items() if stored.get(name) != value}


def grants_to_confirm(state: QueueSnapshot, updates: Iterable[GateRequestUpdate]) -> dict[str, str]:
    """Return the pod's name for each request whose grant no later check could correct.

    The gate, the API server and surge check again before a pod is removed. They cannot undo what a
    responder has done, nor do they count a started pod that is still ready.
    """
    granted = {each.request.metadata.name for each in updates if each.action is QueueAction.GRANT}
    pods = (*(each.pod for each in state.held), *state.requested.values())
    disruptive = [pod for pod in pods if may_disrupt(pod.responders)] if granted else []
    names = {}
    for held in (each for each in state.held if each.request.metadata.name in granted):
        pdbs = pdbs_for_pod(held.pod.pod, state.budgets or ())
        shares_pdb = any(pdb_selects_pod(pdb, pod.pod) for pdb in pdbs for pod in disruptive)
        if shares_pdb or may_disrupt(held.pod.responders):
            names[held.request.metadata.name] = held.pod.name
    return names
