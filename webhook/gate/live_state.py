"""Uncached API reads that the gate makes before it admits an eviction or answers 404."""

from collections.abc import Sequence
from datetime import datetime

from cluster._reads import get_or_none
from cluster.client import Cluster
from cluster.key import Key
from cluster.lookups import LookupClient
from cluster.resources import NODES
from rules._drain.node import NodeDrainState, node_drain_state
from rules._text.times import ZERO, parse_time
from rules.facts import PodToEvict, PodToEvictLookup
from webhook.gate._pause import PauseReader


class UncachedReader:
    """Reads pods, nodes and the controller's Lease, uncached. Methods may raise ClusterFailure."""

    def __init__(self, cluster: Cluster, leases: Sequence[Key]) -> None:
        """``leases`` lists the possible locations of the controller's Lease, likeliest first."""
        self._cluster = cluster
        self._pause = PauseReader(cluster, leases)
        self.find_lease = self._pause.find_lease

    async def get_pod(self, lookup: PodToEvictLookup) -> PodToEvict | None:
        return await LookupClient(self._cluster).get_pod_to_evict(lookup, is_cache_enough=False)

    async def is_draining(self, node: str) -> bool:
        return await self.draining_since(node) is not None

    async def draining_since(self, node: str) -> datetime | None:
        """Return when the node was cordoned, or None if it is not being drained.

        The time is Go's zero time if it is unknown.
        """
        document = await get_or_none(self._cluster, NODES, Key("", node))
        if document is None or node_drain_state(document) is NodeDrainState.NONE:
            return None
        times = (
            parse_time(each["time"])
            for each in document["metadata"].get("managedFields", ())
            if "time" in each and "f:unschedulable" in each.get("fieldsV1", {}).get("f:spec", ())
        )
        return min(times, default=ZERO)

    async def pause_reason(self) -> str | None:
        """Return the reason given to ``usher pause``, which may be "", or None if not paused."""
        return await self._pause.read()
