"""Withdraw the EvictionRequests of the gate and of ``usher drain`` when a drain is abandoned."""

from collections.abc import Mapping
from datetime import timedelta
from typing import Final

import structlog
from prometheus_client import CollectorRegistry, Counter

from cluster.caches.store import Change, Entry
from cluster.drain.hold.events import HoldEvents
from cluster.event import involved_objects
from cluster.process.metrics import MetricFactory
from cluster.reads import get_or_none
from cluster.resources import EVICTION_REQUESTS, PODS
from controller.add_on_base import AddOnContext
from controller.add_ons.gate_requests.planning import GateRequestPlan, plan_gate_request
from controller.eviction.caches import read_request
from controller.eviction.loop import Handler
from controller.eviction.planning.admission import to_admission_request
from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.planning.writes import request_write
from controller.eviction.routing import GATE_REQUEST, WorkItem, target_uid
from controller.metrics import PREFIX
from controller.workloads.pdb_inputs import cached_target_pod
from drain.hold.drain import WithdrawalCause, describe_withdrawal
from drain.objects.key import Key
from drain.objects.node import NodeDrainState
from rules.model.api import EvictionRequest, Intent, PodReference
from rules.model.lifecycle.request_metadata import (
    CORDONED_NODE_ANNOTATION,
    GATE_REQUESTER,
    withdrawal_patch,
)

_MANAGER: Final = "usher-controller-gate"
"""The field manager of withdrawals."""

_log = structlog.get_logger()


class GateReconciler:
    """Withdraws a request when its node is uncordoned, or the gate's client stops retrying."""

    def __init__(self, patience: timedelta, core: AddOnContext) -> None:
        """Create a reconciler that withdraws a request after ``patience`` without a retry."""
        self._idle_timeout = patience
        self._cluster = core.cluster
        self._cache = core.view
        self._writer = core.writer
        self._update_cache = core.learn[EVICTION_REQUESTS.name]
        self._events = HoldEvents(core.record)
        self.counter = withdrawals_counter(core.metrics.registry)
        self._enqueue = core.enqueue
        self._nodes = core.wait_checker.nodes

    @property
    def handlers(self) -> Mapping[str, Handler]:
        return {GATE_REQUEST: self._reconcile}

    async def withdraw_abandoned(self) -> None:
        """Withdraw all abandoned gate requests now. Raises ClusterFailure and NotLeadingError."""
        for entry in self._cache.requests:
            if isinstance(entry.kept, EvictionRequest):
                await self._reconcile(WorkItem(GATE_REQUEST, entry.key, target_uid(entry.kept)))

    def enqueue_all(self) -> None:
        """Queue a check of each active gate request for when it could count as abandoned."""
        for entry in self._cache.requests:
            self._enqueue_request(entry)

    def request_changed(self, change: Change[EvictionRequest]) -> None:
        if change.new is not None:
            self._enqueue_request(change.new)

    def _enqueue_request(self, entry: Entry[EvictionRequest]) -> None:
        if isinstance(entry.kept, EvictionRequest):  # a request that has ended is compressed
            plan = self._plan_now(entry.kept)
            if plan != GateRequestPlan():
                item = WorkItem(GATE_REQUEST, entry.key, target_uid(entry.kept))
                self._enqueue(item, (plan.requeue_after or timedelta()).total_seconds())

    async def _reconcile(self, item: WorkItem) -> timedelta | None:
        """Withdraw the request if it is abandoned; otherwise return when to check again."""
        entry = self._cache.requests.get(item.key)
        if entry is None:
            return None
        plan = await self._plan_request(entry.value)
        if plan.cause is None:
            return plan.requeue_after
        # The cache may not show the latest call yet.
        if (document := await get_or_none(self._cluster, EVICTION_REQUESTS, item.key)) is None:
            return None
        self._update_cache(document)
        request = read_request(document)
        plan = await self._plan_request(request)
        if plan.cause is None:
            return plan.requeue_after
        pod = request.spec.target.pod
        # A client also stops retrying once its eviction has succeeded.
        if pod is not None and await self._pod_exists_not_terminating(item.key.namespace, pod):
            await self._withdraw(item.key, request, pod, plan.cause)
        return None

    async def _plan_request(self, request: EvictionRequest) -> GateRequestPlan:
        plan = self._plan_now(request)
        if not plan.node:
            return plan
        if request.spec.requester != GATE_REQUESTER:
            if (pod := cached_target_pod(self._cache, request)) is None:
                return plan
            if pod.value.health.node != plan.node:  # a tenant must not learn about other nodes
                return GateRequestPlan()
        return self._plan_now(request, await self._nodes.drain_state(plan.node))

    def _plan_now(
        self, request: EvictionRequest, node_state: NodeDrainState | None = None
    ) -> GateRequestPlan:
        time = self._cluster.time
        return plan_gate_request(
            request, time.now(), self._idle_timeout, node_state, trusts_clock=time.is_settled
        )

    async def _pod_exists_not_terminating(self, namespace: str, pod: PodReference) -> bool:
        if (document := await get_or_none(self._cluster, PODS, Key(namespace, pod.name))) is None:
            return False
        metadata = document["metadata"]
        return metadata["uid"] == pod.uid and "deletionTimestamp" not in metadata

    async def _withdraw(
        self, key: Key, request: EvictionRequest, pod: PodReference, cause: WithdrawalCause
    ) -> None:
        """Withdraw the request. Raises Conflict if it has been renewed meanwhile."""
        version = request.metadata.resource_version
        if request.spec.requester == GATE_REQUESTER:
            write = request_write(key, pod, GATE_REQUESTER, Intent.WITHDRAWN, version)
            snapshot = Snapshot(eviction_requests=(request,))
            admission = to_admission_request(write, snapshot, self._cluster.time.now())
            await self._writer.apply(write, admission, _MANAGER)
        else:  # it may be queued
            patch = withdrawal_patch()
            patch["metadata"]["resourceVersion"] = version
            await self._writer.merge(EVICTION_REQUESTS.name, key, patch)
        self.report_withdrawal(request, cause)

    def report_withdrawal(self, request: EvictionRequest, cause: WithdrawalCause) -> None:
        """Count and log a withdrawal, and record its Event."""
        namespace, pod = request.metadata.namespace, request.spec.target.pod or PodReference()
        self.counter.labels(cause).inc()
        node = request.metadata.annotations.get(CORDONED_NODE_ANNOTATION, "")
        reason = describe_withdrawal(cause, node, self._idle_timeout)
        _log.info(f"The eviction was withdrawn: {reason}.", namespace=namespace, pod=pod.name)
        eviction = self._cache.relevant_eviction(namespace, pod.uid)
        if eviction is not None:
            self._events.withdrawn(reason, involved_objects(eviction))


def withdrawals_counter(registry: CollectorRegistry) -> Counter:
    """Register the counter of withdrawn requests, by :class:`WithdrawalCause`."""
    counter = MetricFactory(registry, PREFIX).counter(
        "gate_evictions_withdrawn",
        "Requests withdrawn by the controller, by cause: silence (no retry), uncordoned, preempted "
        "(another caller waited for the same PDB), or refused (a PDB refused the unready pod).",
        "cause",
    )
    for cause in WithdrawalCause:
        counter.labels(cause)
    return counter
