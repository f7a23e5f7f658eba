"""Keep each EvictionHold up to date between calls, and delete it when nothing depends on it."""

from contextlib import suppress
from datetime import datetime, timedelta
from typing import Final

from prometheus_client import Counter

from cluster.event import Event, pod_reference
from cluster.failures import Conflict, NotFound
from cluster.key import Key
from cluster.resources import EVICTION_REQUESTS
from controller._hold.checker import needs_no_retry
from controller.add_on import AddOnContext
from controller.eviction.planning.request import is_done
from controller.eviction.routing import WorkItem
from rules._hold import old_format
from rules._hold.conditions import busy_policies
from rules._hold.node import NodeState
from rules._hold.phases import MET_TIME, Observation, review_hold
from rules._hold.record import EvictionHold, Phase
from rules._hold.requests import awaits_responders, has_old_hold, is_open
from rules.api import TERMINAL_PHASES, EvictionRequest
from rules.node_drain import NodeDrainState
from rules.request_metadata import GATE_REQUESTER, last_eviction_call_time

GATE_HOLD: Final = "gate-hold"
"""The work queue item for one pod's record."""
_FREQUENT_REVIEW: Final = timedelta(seconds=5)
"""How soon an uncordon is noticed, or a clock cleared."""
_RARE_REVIEW: Final = timedelta(seconds=30)


class HoldReconciler:
    def __init__(self, patience: timedelta, core: AddOnContext, withdrawals: Counter) -> None:
        """Create a reconciler that counts each wait that it gives up in ``withdrawals``."""
        self._patience = patience
        self._core = core
        self._waits = core.waits
        self._holds = core.waits.holds
        self._withdrawals = withdrawals
        self._met_since: dict[str, dict[str, datetime]] = {}
        """By pod UID; see :attr:`Observation.met_since`."""
        self._holds.listeners.append(lambda key: self._enqueue(*key))

    async def enqueue_all(self) -> None:
        self._met_since.clear()
        await self._holds.informer.synced.wait()
        for hold in self._holds:
            self._enqueue(hold.metadata.namespace, hold.metadata.name)
        for entry in self._core.view.requests:
            if pod := entry.value.spec.target.pod:
                self.enqueue_pod(entry.key.namespace, pod.uid)

    def enqueue_pod(self, namespace: str, uid: str) -> None:
        if self._holds.get(namespace, uid) or self._unrecorded_request(namespace, uid):
            self._enqueue(namespace, uid)

    def _enqueue(self, namespace: str, uid: str) -> None:
        self._core.enqueue(WorkItem(GATE_HOLD, Key(namespace, uid), uid), 0)

    def _unrecorded_request(self, namespace: str, uid: str) -> EvictionRequest | None:
        """Return a request that calls for a record, in case the gate has not written one."""
        if self._holds.informer.synced.is_set():
            for entry in self._core.view.requests_of(namespace, uid):
                request = entry.value
                is_gate = request.spec.requester == GATE_REQUESTER
                if has_old_hold(request) or (is_gate and is_open(request) and not is_done(request)):
                    return request
        return None

    async def run(self, item: WorkItem) -> timedelta | None:
        """Reconcile one record. Raises ClusterFailure and NotLeadingError."""
        namespace, uid = item.key
        hold = self._holds.get(namespace, uid)
        if hold is None:
            self._met_since.pop(uid, None)
            request = self._unrecorded_request(namespace, uid)
            if request is None or request.spec.target.pod is None:
                return None
            hold = self._waits.hold_of(Key(namespace, request.spec.target.pod.name), uid)
        # The node is read after the record, so a cordon that the record shows is never missed.
        seen, time = await self._observe(hold), self._core.cluster.time
        patience = self._patience if time.is_settled or not self._patience else timedelta.max
        new = review_hold(hold, seen, patience, time.now())
        with suppress(Conflict, NotFound):  # the watch is about to report the change
            if new is None or new.status.phase == Phase.NONE:
                await self._remove(hold)
                return None
            if hold.status.phase == Phase.NONE and not await self._waits.is_still_requested(hold):
                return None
            if new != hold or not hold.is_stored:
                await self._holds.write(new)
            if hold.is_waiting and new.status.phase == Phase.ABANDONED and hold.status.callers:
                self._report(new, is_uncordoned=hold.status.cordoned and not new.status.cordoned)
        may_change = (hold.is_open and hold.status.cordoned) or seen.met_since
        return _FREQUENT_REVIEW if may_change and not seen.is_requested else _RARE_REVIEW

    async def _observe(self, hold: EvictionHold) -> Observation:
        namespace, uid = hold.metadata.namespace, hold.spec.pod.uid
        key = Key(namespace, hold.spec.pod.name)
        if hold.status.phase == Phase.GONE or await self._is_leaving(key, uid):
            return Observation(is_leaving=True)
        seen = Observation()
        if not any(map(needs_no_retry, self._waits.open_requests(namespace, uid))):
            seen = (await self._track_conditions(key, hold))._replace(
                node=await self._read_node(hold)
            )
        requests = self._waits.open_requests(namespace, uid)
        eviction = self._waits.unfinished_eviction(namespace, uid)
        awaits = any(awaits_responders(each, eviction) for each in requests)
        calls = (last_eviction_call_time(r) for r in requests if r.spec.requester == GATE_REQUESTER)
        return seen._replace(
            is_requested=any(map(needs_no_retry, requests)),
            gate_call=max(filter(None, calls), default=None),
            awaits_responders=awaits,
            has_finished=bool(requests) and not awaits,
        )

    async def _is_leaving(self, key: Key, uid: str) -> bool:
        pods = self._core.view.pods
        if (pod := pods.get(key)) is None or pod.uid != uid:  # gone, or too new for the cache
            return pods.was_deleted(uid) or await self._waits.read_pod(key, uid) is None
        return pod.value.health.is_deleted or pod.value.health.phase in TERMINAL_PHASES

    async def _read_node(self, hold: EvictionHold) -> NodeState:
        nodes = self._waits.nodes
        node = await nodes.get(hold.spec.node, self._core.cluster.time.now())
        is_uncordoned = hold.status.cordoned and node.drain is NodeDrainState.NONE
        return await nodes.read(hold.spec.node) if is_uncordoned else node

    async def _track_conditions(self, key: Key, hold: EvictionHold) -> Observation:
        uid, clocks = hold.spec.pod.uid, hold.status.clocks
        before = self._met_since.pop(uid, {})
        if not clocks.start_time:
            return Observation()
        pod = (await self._waits.inputs(key, await self._waits.cached_pod(key, uid))).pod
        now = self._core.cluster.time.now()
        names = {each.policy for each in clocks.policies}
        busy = busy_policies(pod, now) if pod else frozenset()
        met = self._met_since[uid] = {name: before.get(name, now) for name in names - busy}
        # A pause between two jobs counts, even if the next one has just begun.
        long_met = {name: since for name, since in before.items() if now - since >= MET_TIME}
        return Observation(met_since=long_met | met, is_busy=bool(busy - long_met.keys()))

    async def _remove(self, hold: EvictionHold) -> None:
        for entry in self._core.view.requests_of(hold.metadata.namespace, hold.spec.pod.uid):
            if has_old_hold(entry.value):  # first, or it would seed a new record
                await self._core.writer.merge(
                    EVICTION_REQUESTS.name, entry.key, old_format.REMOVAL_PATCH
                )
        if hold.is_stored:
            await self._holds.delete(hold)

    def _report(self, hold: EvictionHold, *, is_uncordoned: bool) -> None:
        self._withdrawals.labels("uncordoned" if is_uncordoned else "silence").inc()
        event = Event("EvictionWithdrawn", f"The eviction was withdrawn: {hold.status.reason}.")
        self._core.record(event, [pod_reference(hold.metadata.namespace, hold.spec.pod)])
