"""Reads whether another node could mount a held pod's volumes."""

from collections.abc import Sequence
from math import inf
from time import monotonic
from typing import Final

from cluster.caches.store import Store
from cluster.drain.hold.nodes import LABEL_SECONDS, NodeReader
from controller.eviction.caches import PodCacheEntry
from drain.disruption.volume_ties import (
    KnownNodes,
    Terms,
    known_nodes,
    nodes_to_compare,
    volumes_fit,
)

_NAMES_SECONDS: Final = 5.0
"""Finding the nodes' names takes a pass over the cached pods."""


class OtherNodes:
    def __init__(self, nodes: NodeReader, pods: Store[PodCacheEntry]) -> None:
        self._nodes = nodes
        self._pods = pods
        self._known, self._known_time = KnownNodes(), -inf

    async def are_ruled_out(self, node: str, affinities: Sequence[Terms]) -> bool:
        """Whether the volumes are known to fit no node but ``node``. Raises ClusterFailure."""
        others = nodes_to_compare(node, affinities, self._known_nodes())
        for name in others:
            other = await self._nodes.require(name, LABEL_SECONDS)
            if volumes_fit(affinities, other.labels):
                return False
        return bool(others)

    def _known_nodes(self) -> KnownNodes:
        if monotonic() - self._known_time >= _NAMES_SECONDS:
            health = (entry.value.health for entry in self._pods)
            self._known = known_nodes((each.node, each.workload) for each in health)
            self._known_time = monotonic()
        return self._known
