"""Read whether nodes are being drained. A watch would cache every node for the sake of a few."""

import asyncio
from time import monotonic
from typing import Final

from cachetools import TTLCache

from cluster.client import Cluster
from cluster.failures import NotFound
from cluster.key import Key
from cluster.resources import NODES
from rules.node_drain import NodeDrainState, node_drain_state

_CACHE_SECONDS: Final = 2.0
_MAX_NODES: Final = 1024


class NodeDrainCache:
    """Looks up whether nodes are being drained, and briefly caches those that are.

    Other nodes are not cached: a stale "not drained" would withdraw a drain that has just begun.
    """

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._drained: TTLCache[str, NodeDrainState] = TTLCache(
            _MAX_NODES, _CACHE_SECONDS, monotonic
        )
        self._lock = asyncio.Lock()

    async def get(self, name: str) -> NodeDrainState:
        """Return a node's drain state; a deleted one counts as cordoned. Raises ClusterFailure."""
        async with self._lock:
            if (drain := self._drained.get(name)) is not None:
                return drain
            try:
                drain = node_drain_state(await self._cluster.get(NODES, Key("", name)))
            except NotFound:
                drain = NodeDrainState.CORDONED
            if drain is not NodeDrainState.NONE:
                self._drained[name] = drain
            return drain
