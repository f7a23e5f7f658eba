"""Runs the wait responder in the controller."""

from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

from prometheus_client import CollectorRegistry, Gauge

from cluster.failures import ClusterFailure
from cluster.key import Key
from cluster.store import Change, Entry
from controller.add_on import AddOn, AddOnContext
from controller.eviction.caches import PodCacheEntry
from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.routing import WorkItem, target_uid
from controller.evictor.planning import responder_status_write, status_admission_request
from controller.wait.planning import (
    WaitDecision,
    decide_wait,
    hold_pod_until_timeout,
    next_responder_status,
)
from controller.wait.reader import CACHE_SECONDS, RunningPod, WaitPolicyReader
from rules.api import Eviction, ResponderStatus
from rules.current_eviction import has_ended
from rules.decode import DecodeError
from rules.policies import WAIT_RESPONDER
from rules.turns import find_active_responder

_WORK_ITEM_KIND: Final = "wait"
_FIELD_MANAGER: Final = "usher-wait"
_RECHECK: Final = timedelta(seconds=CACHE_SECONDS)


@dataclass(frozen=True)
class WaitSettings:
    limit: timedelta = timedelta(hours=24)
    """Caps every policy's ``atMost``, so that a tenant cannot hold a node indefinitely."""


def waiting_pods_gauge(registry: CollectorRegistry) -> Gauge:
    description = "Pods that the wait responder holds."
    return Gauge("usher_controller_waiting_pods", description, registry=registry)


class WaitAddOn(AddOn):
    """The wait responder: delays a pod's eviction until its policies' ``spec.wait`` allows it."""

    def __init__(self, settings: WaitSettings, core: AddOnContext) -> None:
        self.handlers = {_WORK_ITEM_KIND: self._reconcile}
        self._limit = settings.limit
        self._core = core
        self._reader = WaitPolicyReader(core.cluster)
        self._pods: dict[WorkItem, tuple[PodCacheEntry | None, RunningPod | None]] = {}
        waiting_pods_gauge(core.metrics.registry).set_function(lambda: len(self._pods))

    async def run(self) -> None:
        for eviction in self._core.view.evictions:
            self._enqueue(eviction)

    def stop(self) -> None:
        self._pods.clear()

    def eviction_changed(self, change: Change[Eviction]) -> None:
        for eviction in filter(None, change):
            self._enqueue(eviction)

    def pod_changed(self, change: Change[PodCacheEntry]) -> None:
        if change.old is None:
            return
        for eviction in self._core.view.evictions_of(change.old.key.namespace, change.old.uid):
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
            self._pods.pop(item, None)
            return None
        pod = Key(item.key.namespace, target.name)
        decision = await self._decide_wait(item, pod, stored.start_time, refresh=False)
        if decision.until is None:
            # A completion is final, so it must not rest on cached data.
            decision = await self._decide_wait(item, pod, stored.start_time, refresh=True)
        now = self._now(stored.start_time)
        if report := next_responder_status(stored, decision, now):
            snapshot = Snapshot(evictions=(eviction,))
            request = status_admission_request(item.key, report, snapshot, now)
            await self._core.writer.apply(
                responder_status_write(item.key, report), request, _FIELD_MANAGER
            )
        return min(decision.until - now, _RECHECK) if decision.until else None

    async def _decide_wait(
        self, item: WorkItem, key: Key, start: datetime, *, refresh: bool
    ) -> WaitDecision:
        try:
            pod = await self._get_running_pod(item, key, refresh=refresh)
            waiting = await self._reader.pod_with_policies(pod, refresh=refresh) if pod else None
        except (ClusterFailure, DecodeError) as error:
            reason = f"cannot read the pod's wait conditions: {error}"
            return hold_pod_until_timeout(reason, start, self._limit, self._now(start))
        return decide_wait(waiting, start, self._limit, self._now(start))

    async def _get_running_pod(
        self, item: WorkItem, key: Key, *, refresh: bool
    ) -> RunningPod | None:
        """Fetch the pod, unless its informer entry is the same as at the last fetch."""
        entry = self._core.view.pods.get(key)
        cached = entry.value if entry else None
        if refresh or item not in self._pods or self._pods[item][0] != cached:
            self._pods[item] = cached, await self._reader.get_running_pod(key, item.target)
        return self._pods[item][1]

    def _now(self, start: datetime) -> datetime:
        """Return the API server's time, at least ``start``: no status may predate its turn."""
        return max(start, self._core.cluster.time.now().replace(microsecond=0))


def _active_wait_status(eviction: Eviction) -> ResponderStatus | None:
    """The wait responder's status entry, while it is Active and has not completed."""
    for report in eviction.status.responders:
        if report.name == WAIT_RESPONDER and not (report.completion_time or has_ended(eviction)):
            turn = find_active_responder(eviction.status)
            return report if turn and turn.responder == WAIT_RESPONDER else None
    return None
