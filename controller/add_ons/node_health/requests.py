"""Creates, withdraws and deletes node health's EvictionRequests.

Each request is a work queue item, so a rejected one does not delay the others.
"""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from datetime import timedelta
from time import monotonic
from typing import Final, NamedTuple

import structlog

from cluster import clock
from cluster.caches.store import Entry
from cluster.failures import (
    ClusterFailure,
    Forbidden,
    NotFound,
    Rejected,
    ServerFailure,
    Unreachable,
)
from controller.add_ons.node_health.index import NodeHealthIndex, as_node_health_request
from controller.add_ons.node_health.metrics import NodeMetrics
from controller.add_ons.node_health.planning.plan import NodeHealthPlan, PodBatch, request_key
from controller.add_ons.node_health.planning.pods import NodeHealthRequest, NodePod
from controller.add_ons.node_health.planning.zones import Node, Zone
from controller.add_ons.node_health.rate_limiter import ZoneRateLimiter
from controller.eviction.caches import InformerCaches
from controller.eviction.ownership import NODE_HEALTH_MANAGER
from controller.eviction.planning.admission import to_admission_request
from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.planning.writes import EVICTION_REQUESTS, request_write
from controller.eviction.routing import NODE_REQUEST, WorkItem, target_uid
from controller.eviction.writer import InvalidWriteError, Writer
from rules.model.api import EvictionRequest, Intent, PodReference

REFUSED_SECONDS: Final = 300.0
"""The delay before a rejected request is retried."""
_AMBIGUOUS_FAILURES: Final = (Unreachable, ServerFailure)
"""The failures after which a write may still have been applied."""

_log = structlog.get_logger()


class _PendingWrite(NamedTuple):
    intent: Intent | None
    """The intent to write. None deletes the request."""
    pod_name: str
    zone: Zone
    is_limited: bool = True
    """Whether the write counts against the zone's rate limit."""


class _RejectedRequest(NamedTuple):
    """An EvictionRequest that could not be created, and when to try again."""

    retry_at: float
    """The retry time on the monotonic clock."""
    placeholder: NodeHealthRequest
    """A placeholder that keeps the planner from requesting the pod again."""


class NodeRequestWriter:
    """Carries out the EvictionRequest writes of node health plans."""

    def __init__(
        self,
        requester: str,
        nodes: NodeHealthIndex,
        view: InformerCaches,
        writer: Writer,
        limiter: ZoneRateLimiter,
        metrics: NodeMetrics,
    ) -> None:
        self._requester = requester
        self._nodes = nodes
        self._cache = view
        self._writer = writer
        self._limiter = limiter
        self._metrics = metrics
        self.clear()

    def clear(self) -> None:
        """Forget all pending and rejected writes. Call it only while no write is running."""
        self._pending: dict[WorkItem, _PendingWrite] = {}
        self._in_flight: dict[WorkItem, Zone] = {}
        """The items that :class:`ZoneRateLimiter` counts as in flight."""
        self._sending: set[WorkItem] = set()
        self._rejected: dict[str, _RejectedRequest] = {}
        self._deleted: set[str] = set()
        """The UIDs of deleted requests that are still in the cache."""
        self._is_down = False

    # --- for plans ------------------------------------------------------------------------------

    def requests_by_pod_uid(self) -> dict[str, NodeHealthRequest]:
        """Return node health's requests by pod UID, with placeholders for rejected creations."""
        now = monotonic()
        self._rejected = {uid: each for uid, each in self._rejected.items() if each.retry_at > now}
        placeholders = {uid: each.placeholder for uid, each in self._rejected.items()}
        return placeholders | self._nodes.requests()

    def next_retry_delay(self) -> timedelta | None:
        """Return the time until the next rejected request may be retried."""
        retry_at = min((each.retry_at for each in self._rejected.values()), default=None)
        return timedelta(seconds=max(retry_at - monotonic(), 0.0)) if retry_at is not None else None

    def drop_superseded_requests(self, plan: NodeHealthPlan) -> None:
        """Drop a zone's unsent EvictionRequests when ``plan`` starts to evict its next node.

        A total outage drops them in all zones, because tolerations restart afterwards.
        """
        zones = {batch.node.zone for batch in plan.turns}
        for item, write in tuple(self._pending.items()):
            is_superseded = plan.status.is_down or (write.is_limited and write.zone in zones)
            if write.intent is Intent.EVICTION and is_superseded:
                self._drop_pending_write(item)

    def schedule(self, plan: NodeHealthPlan) -> Iterator[WorkItem]:
        """Remember the EvictionRequests to write, and yield a work item for each new one."""
        self._is_down = plan.status.is_down
        wanted = dict(self._planned_writes(plan))
        for item, write in tuple(self._pending.items()):
            if write.intent is not Intent.EVICTION and item not in wanted:
                self._drop_pending_write(item)
        for item, write in wanted.items():
            if self._pending.get(item) == write:
                continue
            self._drop_pending_write(item)
            self._pending[item] = write
            if write.intent is Intent.EVICTION:
                self._begin_write(item, write)
            yield item

    def pods_not_yet_queued(self, turns: Iterable[PodBatch]) -> tuple[PodBatch, ...]:
        """Return each tainted node's pods, except those whose request is already in the queue."""
        remaining = (
            PodBatch(node, tuple(pod for pod in pods if not self._is_creation_queued(pod, node)))
            for node, pods in turns
        )
        return tuple(batch for batch in remaining if batch.pods)

    def _is_creation_queued(self, pod: NodePod, node: Node) -> bool:
        return _pending_creation(pod, node, is_limited=False) in self._pending.items()

    def new_withdrawals(self, plan: NodeHealthPlan) -> list[NodeHealthRequest]:
        """Return the requests that ``plan`` withdraws, except those already in the work queue."""
        return [
            each for each in plan.withdrawals if self._pending_intent(each) is not Intent.WITHDRAWN
        ]

    def _pending_intent(self, request: NodeHealthRequest) -> Intent | None:
        write = self._pending.get(WorkItem(NODE_REQUEST, request.key, request.pod_uid))
        return write.intent if write is not None else None

    def _planned_writes(self, plan: NodeHealthPlan) -> Iterator[tuple[WorkItem, _PendingWrite]]:
        for request in plan.withdrawals:
            node = self._nodes.node_of_pod(request.pod_uid)
            write = _PendingWrite(Intent.WITHDRAWN, request.pod_name, node.zone if node else Zone())
            yield WorkItem(NODE_REQUEST, request.key, request.pod_uid), write
        deletions = [self._cache.requests.get(key) for key in plan.deletions]
        self._deleted &= {entry.uid for entry in deletions if entry}
        for entry in deletions:
            if entry is not None and entry.uid not in self._deleted:
                yield WorkItem(NODE_REQUEST, entry.key, target_uid(entry.value)), _DELETE
        for node, pods in plan.turns:
            yield from (_pending_creation(pod, node, is_limited=True) for pod in pods)
        for node, pods in plan.tainted:
            yield from (_pending_creation(pod, node, is_limited=False) for pod in pods)

    # --- the work -------------------------------------------------------------------------------

    async def run(self, item: WorkItem) -> None:
        """Create, withdraw or delete the item's request. Raises the errors of ``Writer.apply``."""
        write = self._pending.get(item)
        if write is None:
            return
        entry = self._cache.requests.get(item.key)
        if write.intent is Intent.EVICTION:
            await self._create(item, write, entry)
        elif entry is not None and write.intent is Intent.WITHDRAWN:
            await self._apply(item, write.pod_name, write.intent, entry.value)
            self._metrics.withdrawn.labels(*write.zone).inc()
        elif entry is not None:
            await self._delete(entry)
        if self._pending.get(item) is write:
            self._drop_pending_write(item)

    async def _create(
        self, item: WorkItem, write: _PendingWrite, entry: Entry[EvictionRequest] | None
    ) -> None:
        node = self._nodes.node_of_pod(item.target)
        if node is None or self._is_down or not self._nodes.pod_needs_eviction(item.target):
            return  # the node recovered while the item was queued
        if write.is_limited and node.is_healthy:
            return
        if entry is not None:
            if as_node_health_request(entry, self._requester) is None:
                _log.warning(
                    "cannot request the eviction, because another EvictionRequest has its name",
                    namespace=item.key.namespace,
                    name=item.key.name,
                    pod=write.pod_name,
                )
            self._retry_creation_later(item, write)
            return
        self._begin_write(item, write)
        self._sending.add(item)
        try:
            await self._apply(item, write.pod_name, Intent.EVICTION)
        except (ClusterFailure, InvalidWriteError) as failure:
            self._end_write(item, has_arrived=isinstance(failure, _AMBIGUOUS_FAILURES))
            if isinstance(failure, (Forbidden, Rejected, InvalidWriteError)):
                self._retry_creation_later(item, write)
            raise
        finally:
            self._sending.discard(item)
        self._end_write(item, has_arrived=True)
        self._metrics.asked.labels(*write.zone).inc()

    async def _apply(
        self, item: WorkItem, pod_name: str, intent: Intent, stored: EvictionRequest | None = None
    ) -> None:
        pod = PodReference(name=pod_name, uid=item.target)
        write = request_write(item.key, pod, self._requester, intent)
        snapshot = Snapshot(eviction_requests=(stored,) if stored else ())
        admission = to_admission_request(write, snapshot, clock.now())
        await self._writer.apply(write, admission, NODE_HEALTH_MANAGER)

    async def _delete(self, entry: Entry[EvictionRequest]) -> None:
        with suppress(NotFound):  # already deleted
            await self._writer.delete(EVICTION_REQUESTS, entry.key, entry.value.metadata)
        self._deleted.add(entry.uid)

    def _retry_creation_later(self, item: WorkItem, write: _PendingWrite) -> None:
        placeholder = NodeHealthRequest(item.key, item.target, write.pod_name, is_deleted=True)
        self._rejected[item.target] = _RejectedRequest(monotonic() + REFUSED_SECONDS, placeholder)
        self._drop_pending_write(item)

    def _begin_write(self, item: WorkItem, write: _PendingWrite) -> None:
        if item not in self._in_flight and write.is_limited:
            self._in_flight[item] = write.zone
            self._limiter.begin_request(write.zone)

    def _end_write(self, item: WorkItem, *, has_arrived: bool) -> None:
        if item in self._in_flight:
            self._limiter.end_request(self._in_flight.pop(item), has_arrived=has_arrived)

    def _drop_pending_write(self, item: WorkItem) -> None:
        self._pending.pop(item, None)
        if item not in self._sending:
            self._end_write(item, has_arrived=False)


_DELETE: Final = _PendingWrite(None, "", Zone())


def _pending_creation(
    pod: NodePod, node: Node, *, is_limited: bool
) -> tuple[WorkItem, _PendingWrite]:
    write = _PendingWrite(Intent.EVICTION, pod.key.name, node.zone, is_limited)
    return WorkItem(NODE_REQUEST, request_key(pod), pod.uid), write


class DryRunRequestWriter:
    """The dry-run counterpart of :class:`NodeRequestWriter`, which keeps its requests in memory.

    It ignores the real requests of an earlier run.
    """

    def __init__(self, nodes: NodeHealthIndex, metrics: NodeMetrics) -> None:
        self._nodes = nodes
        self._metrics = metrics
        self.clear()

    def clear(self) -> None:
        self._simulated: dict[str, NodeHealthRequest] = {}

    def requests_by_pod_uid(self) -> dict[str, NodeHealthRequest]:
        return self._simulated

    def next_retry_delay(self) -> None:
        """Return None: simulated requests are never rejected."""

    def drop_superseded_requests(self, plan: NodeHealthPlan) -> None:
        """Do nothing: a dry run has no unsent requests."""

    def pods_not_yet_queued(self, turns: Iterable[PodBatch]) -> tuple[PodBatch, ...]:
        """Return every node's pods unfiltered: a dry run queues nothing."""
        return tuple(turns)

    def new_withdrawals(self, plan: NodeHealthPlan) -> list[NodeHealthRequest]:
        """Return all withdrawals: a dry run queues nothing."""
        return list(plan.withdrawals)

    async def run(self, item: WorkItem) -> None:
        """Do nothing: a dry run has no work queue items."""

    def schedule(self, plan: NodeHealthPlan) -> Iterator[WorkItem]:
        """Apply the plan to the simulated requests."""
        for request in plan.withdrawals:
            del self._simulated[request.pod_uid]
            node = self._nodes.node_of_pod(request.pod_uid)
            self._metrics.withdrawn.labels(*(node.zone if node else Zone())).inc()
        ended = set(plan.deletions)
        self._simulated = {uid: r for uid, r in self._simulated.items() if r.key not in ended}
        for batch in plan.turns + plan.tainted:
            self._metrics.asked.labels(*batch.node.zone).inc(len(batch.pods))
            for pod in batch.pods:
                self._simulated[pod.uid] = NodeHealthRequest(
                    request_key(pod), pod.uid, pod.key.name
                )
        return iter(())
