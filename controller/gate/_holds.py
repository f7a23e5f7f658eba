"""Remove the held label from gate requests whose hold has ended, and give up abandoned waits."""

from collections.abc import Callable
from contextlib import suppress
from datetime import timedelta
from typing import Final

from cluster.event import pod_reference
from cluster.failures import Conflict, NotFound
from cluster.key import Key
from cluster.resources import EVICTION_REQUESTS
from cluster.store import Entry
from controller.add_on import AddOnContext
from controller.eviction.planning.request import is_done
from controller.eviction.routing import WorkItem, target_uid
from controller.gate._hold_planning import HoldState, plan_hold
from controller.gate.nodes import NodeDrainCache
from controller.gate.planning import WithdrawalCause, withdrawal_event
from rules._holds import HELD_LABEL, WAIT_RETRY_WINDOW, is_in_wait_phase
from rules.api import TERMINAL_PHASES, EvictionRequest, PodReference
from rules.request_metadata import GATE_REQUESTER

GATE_HOLD: Final = "gate-hold"
"""The work queue item for one gate request that holds its pod or is in its wait phase."""
_CLOCK_RECHECK: Final = timedelta(minutes=1)


class HoldReconciler:
    def __init__(
        self,
        patience: timedelta,
        core: AddOnContext,
        withdrawn: Callable[[EvictionRequest, WithdrawalCause], None],
    ) -> None:
        """Create a reconciler that calls ``withdrawn`` for each wait that it gives up."""
        self._patience = patience
        self._core = core
        self._on_withdrawn = withdrawn
        self._nodes = NodeDrainCache(core.cluster)

    def enqueue(self, entry: Entry[EvictionRequest]) -> None:
        request = entry.value
        if request.spec.requester == GATE_REQUESTER and (
            HELD_LABEL in request.metadata.labels or is_in_wait_phase(request)
        ):
            self._core.enqueue(WorkItem(GATE_HOLD, entry.key, target_uid(request)), 0)

    def enqueue_all(self) -> None:
        for entry in self._core.view.requests:
            self.enqueue(entry)

    def enqueue_pod(self, namespace: str, uid: str) -> None:
        for entry in self._core.view.requests_of(namespace, uid):
            self.enqueue(entry)

    async def run(self, item: WorkItem) -> timedelta | None:
        """Reconcile one request. Raises ClusterFailure and NotLeadingError."""
        time = self._core.cluster.time
        if (entry := self._core.view.requests.get(item.key)) is None:
            return None
        # The node is read after the request, so a cordon that the request records is never missed.
        request = entry.value
        plan = plan_hold(await self._read_state(request), time.now(), self._patience)
        if plan.cause is WithdrawalCause.SILENCE and not time.is_settled:
            return _CLOCK_RECHECK
        if plan.metadata is None:
            return plan.requeue_after
        patch = {"metadata": plan.metadata | {"resourceVersion": request.metadata.resource_version}}
        with suppress(Conflict, NotFound):  # the watch is about to report the change
            await self._core.writer.merge(EVICTION_REQUESTS.name, item.key, patch)
            if plan.cause is not None:
                self._report(request, plan.cause)
        return None

    async def _read_state(self, request: EvictionRequest) -> HoldState:
        namespace, target = request.metadata.namespace, request.spec.target.pod or PodReference()
        pods, eviction = (
            self._core.view.pods,
            self._core.waits.unfinished_eviction(namespace, target.uid),
        )
        pod = pods.get(Key(namespace, target.name))
        if pod is None or pod.uid != target.uid:  # it is gone, or too new for the cache
            return HoldState(request, eviction, is_done(request) or pods.was_deleted(target.uid))
        health = pod.value.health
        is_leaving = health.is_deleted or health.phase in TERMINAL_PHASES
        needs_node = health.node and not is_leaving and is_in_wait_phase(request)
        drain = await self._nodes.get(health.node) if needs_node else None
        return HoldState(request, eviction, is_leaving, health.node, drain)

    def _report(self, request: EvictionRequest, cause: WithdrawalCause) -> None:
        namespace, pod = request.metadata.namespace, request.spec.target.pod or PodReference()
        self._on_withdrawn(request, cause)
        if not self._core.view.evictions_of(namespace, pod.uid):  # else that has the Event
            event = withdrawal_event(cause, request, max(self._patience, WAIT_RETRY_WINDOW))
            self._core.record(event, [pod_reference(namespace, pod)])
