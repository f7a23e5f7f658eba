"""Keep each EvictionHold up to date between calls, and delete it when nothing depends on it."""

from contextlib import suppress
from datetime import timedelta
from functools import partial
from typing import Final

from prometheus_client import Counter

from cluster.event import pod_reference
from cluster.failures import Conflict, NotFound
from cluster.resources import EVICTION_REQUESTS
from controller.add_on_base import AddOnContext
from controller.eviction.routing import WorkItem
from controller.holds.checker import needs_no_retry
from drain.hold.clock import met_policies
from drain.hold.node import NodeState
from drain.hold.phases import HoldInputs
from drain.hold.requests import awaits_responders, has_old_hold, is_open
from drain.hold.review import Observation, OpenRequests, may_have_missed_cordon, review_hold
from drain.objects.key import Key
from drain.objects.node import NodeDrainState
from rules.model.api import TERMINAL_PHASES, EvictionRequest
from rules.model.hold_record import EvictionHold, Phase
from rules.model.lifecycle import old_hold_format
from rules.model.lifecycle.request_metadata import is_done, last_eviction_call_time
from rules.text.times import ZERO

GATE_HOLD: Final = "gate-hold"
"""The work queue item for one pod's record."""
_FREQUENT_REVIEW: Final = timedelta(seconds=5)
"""How soon an uncordon is noticed, or the reset of a clock recorded."""
_RARE_REVIEW: Final = timedelta(seconds=30)


class HoldReconciler:
    def __init__(self, patience: timedelta, core: AddOnContext, withdrawals: Counter) -> None:
        """Create a reconciler that counts each wait that it gives up in ``withdrawals``."""
        self._patience = patience
        self._core = core
        self._wait_checker = core.wait_checker
        self._holds = core.wait_checker.holds
        self._withdrawals = withdrawals
        self._holds.listeners.append(lambda key: self._enqueue(*key))
        self._wait_checker.replacements.listeners.append(self._replacement_changed)

    async def enqueue_all(self) -> None:
        await self._holds.informer.synced.wait()
        for hold in self._holds:
            self._enqueue(hold.metadata.namespace, hold.metadata.name)
        for entry in self._core.view.requests:
            if pod := entry.value.spec.target.pod:
                self.enqueue_pod(entry.key.namespace, pod.uid)

    def enqueue_pod(self, namespace: str, uid: str) -> None:
        if self._holds.get(namespace, uid) or self._unrecorded_request(namespace, uid):
            self._enqueue(namespace, uid)

    def _replacement_changed(self, namespace: str, uid: str) -> None:
        hold = self._holds.get(namespace, uid)
        if hold and self._wait_checker.stopped_command(hold):
            self._enqueue(namespace, uid)

    def _enqueue(self, namespace: str, uid: str) -> None:
        self._core.enqueue(WorkItem(GATE_HOLD, Key(namespace, uid), uid), 0)

    def _unrecorded_request(self, namespace: str, uid: str) -> EvictionRequest | None:
        """Return a request that calls for a record, in case the gate has not written one."""
        request = self._core.view.gate_request(namespace, uid)
        if request is None or not self._holds.informer.synced.is_set():
            return None
        is_pending = is_open(request) and not is_done(request)
        return request if is_pending or has_old_hold(request) else None

    async def run(self, item: WorkItem) -> timedelta | None:
        """Reconcile one record. Raises ClusterFailure and NotLeadingError."""
        namespace, uid = item.key
        is_followed = await self._follow_upstream_wait(namespace, uid)
        hold = self._holds.get(namespace, uid)
        if hold is None:
            request = self._unrecorded_request(namespace, uid)
            if request is None or request.spec.target.pod is None:
                return None
            hold = self._wait_checker.hold_of(Key(namespace, request.spec.target.pod.name), uid)
        # The node is read after the record, so a cordon that the record shows is never missed.
        seen, time = await self._observe(hold), self._core.cluster.time
        patience = self._patience if time.is_settled or not self._patience else timedelta.max
        new, given_up = review_hold(hold, seen, patience, time.now())
        with suppress(Conflict, NotFound):  # the watch is about to report the change
            if new is None:
                await self._remove(hold)
            elif (
                hold.status.phase == Phase.NONE
                and not await self._wait_checker.is_still_requested(hold)
            ):
                return None
            elif new != hold or not hold.is_stored:
                await self._holds.write(new)
            if given_up:
                self._withdrawals.labels(given_up.cause).inc()
                pod = pod_reference(namespace, hold.spec.pod)
                self._wait_checker.events.withdrawn(given_up.reason, [pod])
        if new is None:
            return None
        return _FREQUENT_REVIEW if is_followed or _may_end_soon(new) else _RARE_REVIEW

    async def _follow_upstream_wait(self, namespace: str, uid: str) -> bool:
        """Decide again for a requested pod that waits beside the upstream controller.

        Otherwise only the upstream evictor's calls would, and they can be 10 minutes apart.
        """
        hold = self._holds.get(namespace, uid)
        if not (hold and hold.is_waiting and self._core.is_standing_down()):
            return False
        if not any(map(needs_no_retry, self._wait_checker.open_requests(namespace, uid))):
            return False
        await self._wait_checker.attempt(Key(namespace, hold.spec.pod.name), uid)
        return True

    async def _observe(self, hold: EvictionHold) -> Observation:
        namespace, uid = hold.metadata.namespace, hold.spec.pod.uid
        key = Key(namespace, hold.spec.pod.name)
        if hold.status.phase == Phase.GONE or await self._is_leaving(key, uid):
            return Observation(is_leaving=True)
        is_requested = any(map(needs_no_retry, self._wait_checker.open_requests(namespace, uid)))
        inputs = HoldInputs(None) if is_requested else await self._read_inputs(key, hold)
        gate_request = self._core.view.gate_request(namespace, uid)
        return Observation(
            inputs,
            requests=self._open_requests(namespace, uid),
            is_withdrawn=gate_request is not None and not is_open(gate_request),
            is_usher_paused=self._core.lead.pause is not None,
            stopped_command=self._wait_checker.stopped_command(hold),
        )

    def _open_requests(self, namespace: str, uid: str) -> OpenRequests | None:
        requests = partial(self._wait_checker.open_requests, namespace, uid)
        if (first := next(requests(), None)) is None:
            return None
        eviction = self._wait_checker.unfinished_eviction(namespace, uid)
        # An Eviction answers for all active requests, and a queued request would be the first.
        deciding = [first] if eviction else requests()
        awaits = any(awaits_responders(each, eviction) for each in deciding)
        if any(map(needs_no_retry, requests())):
            return OpenRequests(awaits)
        calls = (last_eviction_call_time(each) or ZERO for each in requests())
        return OpenRequests(awaits, max(calls, default=ZERO))

    async def _is_leaving(self, key: Key, uid: str) -> bool:
        pods = self._core.view.pods
        if (pod := pods.get(key)) is None or pod.uid != uid:  # gone, or too new for the cache
            return pods.was_deleted(uid) or await self._wait_checker.pods.read(key, uid) is None
        return pod.value.health.is_deleted or pod.value.health.phase in TERMINAL_PHASES

    async def _read_inputs(self, key: Key, hold: EvictionHold) -> HoldInputs:
        node, clocks = await self._read_node(hold), hold.status.clocks
        if not (clocks.policies or clocks.start_time):
            return HoldInputs(None, node)
        pod = await self._wait_checker.pods.get(key, hold.spec.pod.uid)
        return (await self._wait_checker.inputs(key, pod, node))._replace(node=node)

    async def _read_node(self, hold: EvictionHold) -> NodeState:
        nodes, now = self._wait_checker.nodes, self._core.cluster.time.now()
        node = await nodes.get(hold.spec.node, now)
        if _ends_with_uncordon(hold) and node.drain is NodeDrainState.NONE:
            return await nodes.read(hold.spec.node)  # the cached node may predate the cordon
        if may_have_missed_cordon(hold, now) and node.is_cordoned:
            return await nodes.read(hold.spec.node)  # or an uncordon
        return node

    async def _remove(self, hold: EvictionHold) -> None:
        request = self._core.view.gate_request(hold.metadata.namespace, hold.spec.pod.uid)
        if request is not None and has_old_hold(request):  # first, or it would seed a new record
            key = Key(hold.metadata.namespace, request.metadata.name)
            await self._core.writer.merge(
                EVICTION_REQUESTS.name, key, old_hold_format.REMOVAL_PATCH
            )
        if hold.is_stored:
            await self._holds.delete(hold)


def _ends_with_uncordon(hold: EvictionHold) -> bool:
    return hold.is_open and hold.status.cordoned and not hold.status.autoscaler


def _may_end_soon(hold: EvictionHold) -> bool:
    """Whether its drain or one of its clocks can end without any event."""
    may_end = _ends_with_uncordon(hold) or bool(met_policies(hold.status))
    return may_end and not hold.status.requested
