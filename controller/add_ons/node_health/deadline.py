"""Deletes the pods of failed nodes that were not evicted within ``--node-health-deadline``.

Like Kubernetes' taint eviction, this bypasses PDBs and responders.
"""

from collections.abc import Iterator
from contextlib import suppress

import structlog

from cluster.caches.informer import Informer
from cluster.client import Cluster
from cluster.event import object_reference
from cluster.failures import Conflict, NotFound
from cluster.recorder import Record
from cluster.resources import NODES
from controller.add_ons.node_health.index import NodeHealthIndex
from controller.add_ons.node_health.metrics import NodeMetrics
from controller.add_ons.node_health.planning.events import overdue_deletion_event
from controller.add_ons.node_health.planning.plan import NodeHealthPlan
from controller.add_ons.node_health.planning.zones import Node
from controller.eviction.routing import NODE_DEADLINE, WorkItem
from controller.eviction.writer import Writer
from drain.objects.key import Key

_log = structlog.get_logger()


class OverduePodDeleter:
    """Deletes the pods of failed nodes whose eviction has passed the node health deadline."""

    def __init__(
        self,
        cluster: Cluster,
        nodes: NodeHealthIndex,
        informer: Informer[Node],
        writer: Writer,
        record: Record,
        metrics: NodeMetrics,
    ) -> None:
        self._cluster = cluster
        self._nodes = nodes
        self._informer = informer
        self._writer = writer
        self._record = record
        self._metrics = metrics
        self.clear()

    def clear(self) -> None:
        """Forget the overdue pods. Call it only while no deletion is running."""
        self._overdue: set[WorkItem] = set()
        """The overdue pods of the last plan."""
        self._pending: set[WorkItem] = set()

    def schedule(self, plan: NodeHealthPlan) -> Iterator[WorkItem]:
        """Remember which pods are past the deadline, and yield a work item for each new one."""
        self._overdue = {WorkItem(NODE_DEADLINE, each.key, each.pod_uid) for each in plan.overdue}
        new = self._overdue - self._pending
        self._pending |= new
        yield from sorted(new)

    async def run(self, item: WorkItem) -> None:
        """Delete the pod, if it is still overdue and its node is down at this moment.

        Raises ClusterFailure, and what :class:`controller.eviction.writer.Writer` raises.
        """
        if node := self._failed_node(item):
            with suppress(NotFound):  # the pod garbage collector deletes the pods of a deleted node
                self._informer.cache_response(await self._cluster.get(NODES, Key("", node.name)))
                await self._delete(item)
        self._pending.discard(item)

    def _failed_node(self, item: WorkItem) -> Node | None:
        """Return the pod's node if it is unhealthy and the pod is still overdue."""
        node = self._nodes.node_of_pod(item.target)
        return node if item in self._overdue and node and not node.is_healthy else None

    async def _delete(self, item: WorkItem) -> None:
        """Delete the pod, unless the refreshed node has recovered."""
        pod, node = self._nodes.pod_by_uid(item.target), self._failed_node(item)
        if pod is None or node is None:
            return
        # The pod may already be deleted or recreated.
        with suppress(NotFound, Conflict):
            await self._writer.delete_pod(pod.key, pod.uid)
            self._metrics.overdue.labels(*node.zone).inc()
            event = overdue_deletion_event(node)
            _log.warning(event.message, namespace=pod.key.namespace, pod=pod.key.name)
            self._record(event, [object_reference("v1", "Pod", pod.key, pod.uid)])
