"""Attaches the gate's reconcilers to the controller."""

from collections.abc import Iterator
from datetime import timedelta

from cluster.caches.store import Change, decode_metadata
from controller.add_on_base import AddOn, AddOnContext
from controller.add_ons.gate_requests.hold_reconciler import GATE_HOLD, HoldReconciler
from controller.add_ons.gate_requests.queue_reconciler import GATE_SLOTS, GateQueueReconciler
from controller.add_ons.gate_requests.reconciler import GateReconciler
from controller.eviction.caches import PodCacheEntry
from controller.eviction.routing import WorkItem, target_uid
from drain.objects.pdb import Pdb
from rules.model.api import Eviction, EvictionRequest
from rules.model.decode import Encoded
from rules.model.lifecycle.request_metadata import is_queued


class GateAddOn(AddOn):
    work_while_paused = frozenset({GATE_HOLD})  # a pause must not keep an old clock

    def __init__(self, patience: timedelta, core: AddOnContext) -> None:
        self._core = core
        self._withdrawals = GateReconciler(patience, core)
        self._slots = GateQueueReconciler(patience, core, self._withdrawals.report_withdrawal)
        self._holds = HoldReconciler(patience, core, self._withdrawals.counter)
        self.handlers = {
            **self._withdrawals.handlers,
            GATE_SLOTS: self._slots.run,
            GATE_HOLD: self._holds.run,
        }

    async def prepare(self) -> None:
        """Withdraw the gate requests that were abandoned while no controller was working."""
        await self._withdrawals.withdraw_abandoned()

    async def run(self) -> None:
        self._withdrawals.enqueue_all()
        self._slots.enqueue_all()
        await self._holds.enqueue_all()

    async def run_while_paused(self) -> None:
        await self._holds.enqueue_all()

    def pods_waiting_for(self, item: WorkItem) -> Iterator[str]:
        """The pods that are queued in a namespace wait for its slots."""
        for entry in self._core.view.requests:
            is_open = isinstance(entry.kept, EvictionRequest)
            if is_open and entry.key.namespace == item.namespace and is_queued(entry.kept):
                yield target_uid(entry.kept)

    def request_changed(self, change: Change[EvictionRequest]) -> None:
        self._withdrawals.request_changed(change)
        self._slots.request_changed(change)
        if entry := change.new or change.old:
            self._holds.enqueue_pod(entry.key.namespace, target_uid(entry.value))

    def eviction_changed(self, change: Change[Eviction]) -> None:
        if entry := change.new or change.old:
            self._holds.enqueue_pod(entry.key.namespace, target_uid(entry.value))

    def on_pod_event(self, document: Encoded) -> None:
        """Review a pod's hold. This sees annotations too, which the pod cache drops."""
        if len(self._core.wait_checker.holds.informer.store):
            metadata = decode_metadata(document)
            self._holds.enqueue_pod(metadata.namespace, metadata.uid)

    def pod_changed(self, change: Change[PodCacheEntry]) -> None:
        if change.old is not None:
            self._slots.enqueue_namespace(change.old.key.namespace)
            self._holds.enqueue_pod(change.old.key.namespace, change.old.uid)

    def pdb_changed(self, change: Change[Pdb]) -> None:
        self._slots.pdb_changed(change)
