"""Runs the wait responder, which holds the Evictions of explicit requests, and the prober."""

from datetime import timedelta
from typing import Final

from prometheus_client import CollectorRegistry, Gauge

from cluster.caches.store import Change, Entry, decode_metadata
from controller.add_on_base import AddOn, AddOnContext
from controller.add_ons.wait_responder.planning import next_responder_status
from controller.add_ons.wait_responder.prober import Prober
from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.routing import WorkItem, target_uid
from controller.evictor.planning import responder_status_write, status_admission_request
from drain.objects.key import Key
from rules.model.api import Eviction, ResponderStatus
from rules.model.decode import Encoded
from rules.model.hold_record import CLOCK_ERROR
from rules.model.lifecycle.current_eviction import has_ended
from rules.model.lifecycle.turns import find_active_responder
from rules.model.policies import WAIT_RESPONDER

_WORK_ITEM_KIND: Final = "wait"
_FIELD_MANAGER: Final = "usher-wait"
_RECHECK: Final = timedelta(seconds=10)
"""How soon a waiting pod sees a change of its policies or of its node."""
_FIRST_REPORT_DELAY: Final = timedelta(seconds=2)


def waiting_pods_gauge(registry: CollectorRegistry) -> Gauge:
    description = "Pods that the wait responder holds."
    return Gauge("usher_controller_waiting_pods", description, registry=registry)


class WaitAddOn(AddOn):
    """The wait responder: delays a pod's eviction until its policies' ``spec.wait`` allows it."""

    def __init__(self, core: AddOnContext) -> None:
        self.handlers = {_WORK_ITEM_KIND: self._reconcile}
        self._core = core
        self._wait_checker = core.wait_checker
        self._waiting: set[WorkItem] = set()
        self._prober = Prober(core, self._wait_checker) if core.installation.probes else None
        waiting_pods_gauge(core.metrics.registry).set_function(lambda: len(self._waiting))
        self._wait_checker.holds.listeners.append(lambda key: self._enqueue_pod(*key))

    async def run(self) -> None:
        for eviction in self._core.view.evictions:
            self._enqueue(eviction)
        if self._prober:
            await self._prober.run()

    def stop(self) -> None:
        self._waiting.clear()

    def eviction_changed(self, change: Change[Eviction]) -> None:
        for eviction in filter(None, change):
            self._enqueue(eviction)

    def on_pod_event(self, document: Encoded) -> None:
        """Recheck a waiting pod. This sees annotations too, which the pod cache drops."""
        if not (self._waiting or self._prober or self._wait_checker.pods):
            return
        metadata = decode_metadata(document)
        key = Key(metadata.namespace, metadata.name)
        self._wait_checker.pods.on_pod_event(key, metadata.uid, document)
        self._enqueue_pod(metadata.namespace, metadata.uid)
        if self._prober:
            self._prober.pod_changed(metadata.uid)

    def _enqueue_pod(self, namespace: str, uid: str) -> None:
        for eviction in self._core.view.evictions_of(namespace, uid):
            self._enqueue(eviction)

    def _enqueue(self, entry: Entry[Eviction]) -> None:
        eviction = entry.value
        if _active_wait_status(eviction):
            self._core.enqueue(WorkItem(_WORK_ITEM_KIND, entry.key, target_uid(eviction)), 0)

    async def _reconcile(self, item: WorkItem) -> timedelta | None:
        entry = self._core.view.evictions.get(item.key)
        eviction = entry.value if entry else Eviction()
        stored, target = _active_wait_status(eviction), eviction.spec.target.pod
        if not (stored and stored.start_time and target and target.uid == item.target):
            self._waiting.discard(item)
            return None
        self._waiting.add(item)
        decision = await self._wait_checker.attempt(
            Key(item.key.namespace, target.name), target.uid
        )
        server_time = self._core.cluster.time.now().replace(microsecond=0)
        now = max(stored.start_time, server_time)  # no status may predate its turn
        end = decision.until or decision.limit
        if end and end <= now and (decision.holds or now - end < CLOCK_ERROR):
            return CLOCK_ERROR  # the gate checks the evictor's call, and must see the end too
        if decision.awaits_workload and now - stored.start_time < _FIRST_REPORT_DELAY:
            return _FIRST_REPORT_DELAY  # most pods get a turn at once, and reports are rare
        if report := next_responder_status(stored, decision, now):
            snapshot = Snapshot(evictions=(eviction,))
            request = status_admission_request(item.key, report, snapshot, server_time)
            await self._core.writer.apply(
                responder_status_write(item.key, report), request, _FIELD_MANAGER
            )
        return min(decision.until - now, _RECHECK) if decision.until else None


def _active_wait_status(eviction: Eviction) -> ResponderStatus | None:
    """The wait responder's status entry, while it is Active and has not completed."""
    for report in eviction.status.responders:
        if report.name == WAIT_RESPONDER and not (report.completion_time or has_ended(eviction)):
            turn = find_active_responder(eviction.status)
            return report if turn and turn.responder == WAIT_RESPONDER else None
    return None
