"""Start queued requests as slots (concurrent evictions) become free in their namespace.

Only the leader does this, so the limits hold with any number of webhook replicas.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from datetime import timedelta
from typing import Final, NamedTuple

import structlog

from cluster.caches.store import Change
from cluster.event import Event, pod_reference
from cluster.failures import ClusterFailure, Conflict, NotFound
from cluster.resources import EVICTION_REQUESTS
from controller.add_on_base import AddOnContext
from controller.add_ons.gate_requests.queue_planning import (
    GateRequestUpdate,
    QueueAction,
    QueueSnapshot,
    dequeue_request,
    grants_to_confirm,
    plan_queue_updates,
)
from controller.add_ons.gate_requests.queue_reader import FreshFacts, QueueReader
from controller.add_ons.gate_requests.surge_limiter import SurgeLimiter
from controller.add_ons.gate_requests.surge_line import SurgeLine
from controller.eviction.pdbs import pdbs_in_namespace
from controller.eviction.routing import WorkItem, target_uid
from controller.workloads.pdb_inputs import PdbStatusCorrector
from drain.hold.drain import WithdrawalCause
from drain.objects.key import Key
from drain.objects.pdb import Pdb
from rules.model.api import EvictionRequest, PodReference
from rules.model.decode import DecodeError
from rules.model.lifecycle.request_metadata import (
    BLOCKER_ANNOTATION,
    GATE_REQUESTER,
    RETRY_WINDOW,
    is_done,
    is_marked_as_queued,
    is_queued,
    queued_reason,
    wants_eviction,
)
from rules.model.lifecycle.slot_requests import SLOTS_ANNOTATION

GATE_SLOTS: Final = "gate-slots"
"""The work queue item for the slots of one namespace."""
_BATCH_SECONDS: Final = 0.2
"""Changes within this time share one pass: a drain queues all pods of a node at once."""
_RESYNC: Final = timedelta(seconds=5)
"""Nodes are not watched, and offers expire."""

_log = structlog.get_logger()


class _Plan(NamedTuple):
    state: QueueSnapshot
    line: SurgeLine
    updates: list[GateRequestUpdate]
    surge_obstacles: Mapping[str, str]


class GateQueueReconciler:
    """Starts a namespace's queued gate requests as PDBs and concurrency limits allow."""

    def __init__(
        self,
        patience: timedelta,
        core: AddOnContext,
        withdrawn: Callable[[EvictionRequest, WithdrawalCause], None],
    ) -> None:
        """Create a reconciler that calls ``withdrawn`` for each request that it withdraws."""
        self._idle_timeout = patience
        self._core = core
        self._on_withdrawn = withdrawn
        self._pdbs = PdbStatusCorrector(core.view)
        self._reader = QueueReader(core, self._pdbs)
        self._surges = SurgeLimiter(core)
        self._requests: dict[str, dict[str, EvictionRequest]] = {}
        """The active and queued requests that take slots, by namespace and name. One that ends in
        the queue stays until its annotations are removed."""
        self._unconfirmed: set[Key] = set()
        """Requests whose grant may have been written. They hold a slot until the cache updates."""

    def enqueue_all(self) -> None:
        """Enqueue every namespace with gate requests. Call it as a new leader, once caches sync."""
        self._unconfirmed.clear()
        for namespace in self._requests:
            self.enqueue_namespace(namespace)

    def enqueue_namespace(self, namespace: str) -> None:
        """Enqueue the namespace if it has an active or queued gate request."""
        if namespace in self._requests:
            self._core.enqueue(WorkItem(GATE_SLOTS, Key(namespace, GATE_SLOTS), ""), _BATCH_SECONDS)

    def request_changed(self, change: Change[EvictionRequest]) -> None:
        key = next(entry.key for entry in change if entry is not None)
        self._unconfirmed.discard(key)
        requests = self._requests.pop(key.namespace, {})
        requests.pop(key.name, None)
        request = change.new.value if change.new else None
        if request is not None and (_holds_slot(request) or is_marked_as_queued(request)):
            requests[key.name] = request
        if requests:
            self._requests[key.namespace] = requests
        self.enqueue_namespace(key.namespace)

    def pdb_changed(self, change: Change[Pdb]) -> None:
        self._pdbs.pdb_changed(change, self._core.cluster.time.now())
        self.enqueue_namespace(next(entry.key.namespace for entry in change if entry is not None))

    async def run(self, item: WorkItem) -> timedelta | None:
        """Start or block a namespace's queued gate requests, and return the requeue delay.

        Raises ClusterFailure and NotLeadingError.
        """
        namespace, caches = item.key.namespace, self._core.view
        # Nodes are read after this copy, so a cordon that a request records is never missed.
        known = list(self._requests.get(namespace, {}).values())
        if not known:
            return None
        requests = [each for each in known if not is_done(each)]
        state, line, updates, obstacles = await self._plan_with_fresh_grants(namespace, requests)
        # Nothing has been awaited since the plan, so no other namespace has taken the same node.
        for update in updates:
            if update.action is QueueAction.GRANT and self._is_current(update.request):
                self._unconfirmed.add(Key(namespace, update.request.metadata.name))
        now = self._core.cluster.time.now()
        updates += (
            dequeue_request(each)
            for each in known
            if is_done(each) or (is_queued(each) and caches.pods.was_deleted(target_uid(each)))
        )
        failures = [failure for each in updates if (failure := await self._patch_request(each))]
        await self._surges.reset_clocks(state, line, updates, obstacles)
        if failures:
            raise failures[0]
        # An active request without recent calls can only be requeued, which takes a PDB.
        needs_pass = bool(state.held and pdbs_in_namespace(caches, namespace)) or any(
            now - each.last_attempt_time < RETRY_WINDOW for each in state.held
        )
        return _RESYNC if needs_pass or any(map(is_queued, requests)) else None

    async def _plan_with_fresh_grants(
        self, namespace: str, requests: Sequence[EvictionRequest]
    ) -> _Plan:
        """Plan from the caches, and again from uncached reads if that would start a responder."""
        plan = await self._plan(namespace, requests)
        if not (doubtful := grants_to_confirm(plan.state, plan.updates)):
            return plan
        try:
            fresh = await self._reader.read_fresh_facts(namespace, doubtful.values())
        except (ClusterFailure, DecodeError) as error:
            _log.warning(
                "cannot confirm that the PDB allows a disruption",
                namespace=namespace,
                error=str(error),
            )
            plan = await self._plan(namespace, requests)  # another namespace may have begun a surge
            unread = set(grants_to_confirm(plan.state, plan.updates))
        else:
            plan = await self._plan(namespace, requests, fresh)
            unread = grants_to_confirm(plan.state, plan.updates).keys() - doubtful.keys()
        confirmed = [each for each in plan.updates if each.request.metadata.name not in unread]
        return plan._replace(updates=confirmed)

    async def _plan(
        self, namespace: str, requests: Sequence[EvictionRequest], fresh: FreshFacts | None = None
    ) -> _Plan:
        state, obstacles = await self._reader.read(namespace, requests, self._unconfirmed, fresh)
        now = self._core.cluster.time.now()
        line = self._surges.line(state, self._granted_requests(), self._blocked_requests())
        updates = plan_queue_updates(
            state, now, self._idle_timeout, line=line, surge_obstacles=obstacles
        )
        return _Plan(state, line, list(updates), obstacles)

    def _granted_requests(self) -> Iterator[EvictionRequest]:
        for namespace, requests in self._requests.items():
            for name, request in requests.items():
                if wants_eviction(request) or Key(namespace, name) in self._unconfirmed:
                    yield request

    def _blocked_requests(self) -> Iterator[EvictionRequest]:
        for requests in self._requests.values():
            yield from filter(queued_reason, requests.values())

    def _is_current(self, request: EvictionRequest) -> bool:
        metadata = request.metadata
        return self._requests.get(metadata.namespace, {}).get(metadata.name) is request

    async def _patch_request(self, update: GateRequestUpdate) -> ClusterFailure | None:
        """Patch one gate request. A failure is returned, so that it does not hold up other pods."""
        request = update.request
        key = Key(request.metadata.namespace, request.metadata.name)
        if not self._is_current(request):
            return None  # it has changed, and another pass is already queued
        try:
            await self._core.writer.merge(EVICTION_REQUESTS.name, key, update.patch)
        except Conflict, NotFound:
            return None  # the watch is about to report the change
        except ClusterFailure as failure:
            return failure
        if update.action is QueueAction.PREEMPT:
            self._on_withdrawn(request, WithdrawalCause.PREEMPTED)
        elif update.action is QueueAction.REQUEUE:
            self._on_withdrawn(request, WithdrawalCause.REFUSED)
        elif update.action is QueueAction.BLOCK and not queued_reason(request):
            message = f"The eviction is queued: {update.annotations[BLOCKER_ANNOTATION]}."
            pod = pod_reference(key.namespace, request.spec.target.pod or PodReference())
            self._core.record(Event("EvictionQueued", message), [pod])
        return None


def _holds_slot(request: EvictionRequest) -> bool:
    is_gate = request.spec.requester == GATE_REQUESTER
    takes_slots = is_gate or SLOTS_ANNOTATION in request.metadata.annotations
    return takes_slots and wants_eviction(request) and not is_done(request)
