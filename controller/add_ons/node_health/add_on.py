"""Attaches node health evictions to the controller."""

from collections.abc import Mapping

from cluster.caches.store import Change
from cluster.leases.controller_lease import RATE_LIMITS_ANNOTATION
from controller.add_on_base import AddOn, AddOnContext
from controller.add_ons.node_health.index import with_node_and_tolerations
from controller.add_ons.node_health.reconciler import NodeHealthSettings, NodeReconciler
from controller.eviction.caches import PodCacheEntry
from rules.model.api import EvictionRequest
from rules.model.decode import Encoded


class NodeHealthAddOn(AddOn):
    """Requests the eviction of pods on failed nodes."""

    def __init__(self, settings: NodeHealthSettings, core: AddOnContext) -> None:
        self._mode = core.mode
        self._leader = core.lead
        self._restored_after: int | None = None
        """The takeover after which the rate limits were last read from the Lease."""
        self._reconciler = NodeReconciler(
            settings,
            core.cluster,
            core.view,
            core.writer,
            core.lead,
            core.record,
            core.metrics,
            core.enqueue,
        )
        self.informers = (self._reconciler.informer,)
        self.handlers = self._reconciler.handlers

    async def run(self) -> None:
        await self._reconciler.start()
        self._restored_after = self._leader.takeovers

    def stop(self) -> None:
        self._reconciler.stop()

    def extend_cached_pod(self, pod: PodCacheEntry, document: Encoded, /) -> PodCacheEntry:
        return with_node_and_tolerations(pod, document, self._mode)

    def pod_changed(self, change: Change[PodCacheEntry]) -> None:
        """Update the index of pods by node."""
        self._reconciler.pod_changed(change)

    def request_changed(self, change: Change[EvictionRequest]) -> None:
        """Update the index of the EvictionRequests that node health created."""
        self._reconciler.request_changed(change)

    def lease_annotations(self) -> Mapping[str, str]:
        """Return the zones' rate limiter state as a Lease annotation, for the next leader."""
        if self._restored_after != self._leader.takeovers:
            return {}  # A new leader that is paused or still starting has not read the state yet.
        buckets = self._reconciler.serialize_rate_limits()
        return {} if buckets is None else {RATE_LIMITS_ANNOTATION: buckets}
