"""Runs the node health planner and queues the resulting writes.

A node's rate limit token is recorded as spent in the Lease before its first request is sent, so the
next leader cannot spend it again.
"""

import asyncio
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import timedelta
from itertools import compress
from typing import Final
from uuid import UUID

from cluster import clock
from cluster.caches.informer import Informer
from cluster.caches.store import Change
from cluster.client import Cluster
from cluster.failures import NotFound
from cluster.leases.controller_lease import LeaderRole
from cluster.recorder import Record
from cluster.resources import NODES
from controller.add_ons.node_health.deadline import OverduePodDeleter
from controller.add_ons.node_health.index import NodeHealthIndex, read_node
from controller.add_ons.node_health.metrics import NodeMetrics, ZoneCollector
from controller.add_ons.node_health.planning.plan import (
    REQUESTER,
    TIMING,
    EvictionTiming,
    NodeHealthPlan,
    PodBatch,
    plan_node_health,
)
from controller.add_ons.node_health.planning.zones import DEFAULTS, Node, ZoneRateLimits
from controller.add_ons.node_health.rate_limiter import ZoneRateLimiter
from controller.add_ons.node_health.recorder import NodeRecorder
from controller.add_ons.node_health.requests import DryRunRequestWriter, NodeRequestWriter
from controller.eviction.caches import InformerCaches, PodCacheEntry
from controller.eviction.loop import Handler
from controller.eviction.planning.admission import to_admission_request
from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.planning.writes import request_write
from controller.eviction.routing import NODE_DEADLINE, NODE_REQUEST, PLANNING, WorkItem
from controller.eviction.writer import Writer
from controller.metrics import Metrics
from drain.objects.key import Key
from rules.evaluate import evaluate
from rules.model.api import EvictionRequest, Intent, PodReference

TICK: Final = WorkItem(PLANNING, Key("", ""), "")
"""The work queue item that plans for all nodes."""
DEBOUNCE_SECONDS: Final = 0.5
"""The debounce delay before a plan. A plan can take 0.1 seconds, and the rates are far slower."""
STALE_CACHE_RETRY_SECONDS: Final = 5.0
"""The retry delay when the node cache is unavailable or turned out to be stale."""


@dataclass(frozen=True)
class NodeHealthSettings:
    limits: ZoneRateLimits = DEFAULTS
    requester: str = REQUESTER
    dry_run: bool = False
    """Whether to only log and count the evictions."""
    timing: EvictionTiming = TIMING


def validate_requester_name(requester: str) -> str | None:
    pod = PodReference(name="pod", uid=str(UUID(int=0)))
    write = request_write(Key("default", "request"), pod, requester, Intent.EVICTION)
    denied = evaluate(to_admission_request(write, Snapshot(), clock.now())).denied
    return denied[0].error.message if denied else None


class NodeReconciler:
    """Watches nodes, and plans evictions while this replica leads."""

    def __init__(
        self,
        settings: NodeHealthSettings,
        cluster: Cluster,
        view: InformerCaches,
        writer: Writer,
        lead: LeaderRole,
        record: Record,
        metrics: Metrics,
        add: Callable[[WorkItem, float], None],
    ) -> None:
        """Create a reconciler. ``add(item, seconds)`` enqueues a work item after a delay."""
        self._settings = settings
        self._cluster = cluster
        self._leader = lead
        self._enqueue = add
        self._is_leading = False
        self._plan: NodeHealthPlan | None = None
        self._nodes = nodes = NodeHealthIndex(settings.requester)
        self.counters = counters = NodeMetrics(metrics.registry)
        metrics.registry.register(ZoneCollector(lambda: self.plan, cluster.time.now))
        self.informer = Informer(
            cluster, NODES, read_node, nodes.store, self.node_changed, metrics.reading_failures
        )
        self._limiter = ZoneRateLimiter(cluster.time.now, lead.margin)
        self._requests = (
            DryRunRequestWriter(nodes, counters)
            if settings.dry_run
            else NodeRequestWriter(settings.requester, nodes, view, writer, self._limiter, counters)
        )
        self._deadline = OverduePodDeleter(cluster, nodes, self.informer, writer, record, counters)
        self._recorder = NodeRecorder(nodes, lead, record, counters, dry_run=settings.dry_run)

    @property
    def handlers(self) -> Mapping[str, Handler]:
        return {
            PLANNING: self._reconcile,
            NODE_REQUEST: self._requests.run,
            NODE_DEADLINE: self._deadline.run,
        }

    async def start(self) -> None:
        """Wait until the node cache is current, then start planning."""
        await self.informer.catch_up()
        self._requests.clear()
        self._deadline.clear()
        self._recorder.clear()
        self._limiter.restore(self._leader.inherited)
        self._is_leading = True
        self._enqueue(TICK, 0.0)

    def stop(self) -> None:
        """Stop planning evictions, but keep the zones' rate limiter state for the Lease."""
        self._is_leading = False
        self._plan = None

    def node_changed(self, change: Change[Node]) -> None:
        self._enqueue_if_needed(self._nodes.update_node(change, self._limiter.now()))

    def pod_changed(self, change: Change[PodCacheEntry]) -> None:
        self._nodes.follow_pod_timer(change, self._limiter.now())
        self._enqueue_if_needed(self._nodes.update_pod(change))

    def request_changed(self, change: Change[EvictionRequest]) -> None:
        self._enqueue_if_needed(self._nodes.update_request(change))

    def _enqueue_if_needed(self, is_needed: bool) -> None:  # noqa: FBT001 - from the index
        if is_needed and self._is_leading:
            self._enqueue(TICK, DEBOUNCE_SECONDS)

    @property
    def plan(self) -> NodeHealthPlan | None:
        """The latest node health plan with current rate limiter state, or None on a standby."""
        return (
            replace(self._plan, token_buckets=self._limiter.current_buckets())
            if self._plan
            else None
        )

    def serialize_rate_limits(self) -> str | None:
        """Encode the zones' token buckets for the Lease, or return None in a dry run."""
        return None if self._settings.dry_run else self._limiter.serialize()

    async def _reconcile(self, _: WorkItem) -> timedelta | None:
        """Plan evictions for all failed and tainted nodes, and enqueue the resulting writes.

        Raises ClusterFailure, with nothing queued, if reading a node or writing the Lease fails.
        """
        if self.informer.not_ready_reason is not None:
            # Never evict a pod based on a cache that may be stale.
            return timedelta(seconds=STALE_CACHE_RETRY_SECONDS)
        plan = self._new_plan()
        self._requests.drop_superseded_requests(plan)
        self._limiter.update(plan.token_buckets, plan.outage)
        planned, tainted = plan.turns, self._requests.pods_not_yet_queued(plan.tainted)
        batches, verified = await self._spend_rate_limit_tokens(planned, tainted)
        plan = replace(plan, turns=batches, tainted=verified)
        try:
            self._plan = plan
            self._recorder.record(plan, self._requests.new_withdrawals(plan))
            for item in (*self._requests.schedule(plan), *self._deadline.schedule(plan)):
                self._enqueue(item, 0.0)
        finally:
            self._unmark_nodes_in_flight(plan.turns)
        waits = [plan.requeue_after, self._requests.next_retry_delay()]
        if len(plan.turns + plan.tainted) < len(planned + tainted):
            waits.append(timedelta(seconds=STALE_CACHE_RETRY_SECONDS))
        return min((wait for wait in waits if wait is not None), default=None)

    def _new_plan(self) -> NodeHealthPlan:
        now = self._limiter.now()
        snapshot = self._nodes.snapshot(
            self._requests.requests_by_pod_uid(),
            self._limiter.buckets_before_refill(now),
            self._limiter.time_since_update,
            self._limiter.outage,
        )
        return plan_node_health(snapshot, now, self._settings.limits, self._settings.timing)

    async def _spend_rate_limit_tokens(
        self, planned: tuple[PodBatch, ...], tainted: tuple[PodBatch, ...]
    ) -> tuple[tuple[PodBatch, ...], tuple[PodBatch, ...]]:
        """Reread the nodes about to be evicted, and store their spent tokens in the Lease.

        Returns the verified batches. Those of ``planned`` stay in flight until the caller unmarks
        them. Batches of ``tainted`` nodes cost no token.
        """
        for batch in planned:
            self._limiter.begin_request(batch.node.zone)
        try:
            verified = await self._drop_stale_nodes(tainted)
            batches = await self._drop_stale_nodes(planned)
            if batches and not self._settings.dry_run:
                await self._leader.keep()
        except Exception:
            self._cancel_node_evictions(planned)
            raise
        self._cancel_node_evictions([batch for batch in planned if batch not in batches])
        return batches, verified

    async def _drop_stale_nodes(self, batches: tuple[PodBatch, ...]) -> tuple[PodBatch, ...]:
        """Keep the pod batches whose cached node matches a live read. Raises ClusterFailure."""
        verified = await asyncio.gather(*(self._is_node_unchanged(batch.node) for batch in batches))
        return tuple(compress(batches, verified))

    async def _is_node_unchanged(self, node: Node) -> bool:
        """Refresh ``node`` from the API server and return whether it is unchanged.

        A stalled watch can go unnoticed for minutes. Raises ClusterFailure.
        """
        try:
            self.informer.cache_response(await self._cluster.get(NODES, Key("", node.name)))
        except NotFound:
            return False  # the pod garbage collector deletes its pods
        return self._nodes.nodes.get(node.name) == node

    def _cancel_node_evictions(self, batches: Sequence[PodBatch]) -> None:
        """Cancel the planned eviction of these nodes, and refund their rate limit tokens."""
        self._unmark_nodes_in_flight(batches)
        for batch in batches:
            self._limiter.refund_token(batch.node.zone, batch.node.name)

    def _unmark_nodes_in_flight(self, batches: Iterable[PodBatch]) -> None:
        """Stop counting these nodes as in flight: the rate limiter now counts each request."""
        for batch in batches:
            self._limiter.end_request(batch.node.zone, has_arrived=False)
