"""Reads whether another node could mount a held pod's volumes."""

import asyncio
from collections.abc import Mapping, Sequence
from math import inf
from time import monotonic
from typing import Final

from cachetools import TTLCache

from cluster._reads import get_or_none
from cluster.client import Cluster
from cluster.key import Key
from cluster.resources import NODES
from cluster.store import Store
from controller.eviction.caches import PodCacheEntry
from rules._drain.disruption.volume_ties import (
    MAX_COMPARED_NODES,
    KnownNodes,
    Terms,
    known_nodes,
    nodes_to_compare,
    volumes_fit,
)

_NAMES_SECONDS: Final = 5.0
"""Finding the nodes' names takes a pass over the cached pods."""
_LABELS_SECONDS: Final = 300.0


class OtherNodes:
    def __init__(self, cluster: Cluster, pods: Store[PodCacheEntry]) -> None:
        self._cluster = cluster
        self._pods = pods
        self._known, self._known_time = KnownNodes(), -inf
        self._labels: TTLCache[str, Mapping[str, str]] = TTLCache(
            MAX_COMPARED_NODES, _LABELS_SECONDS, monotonic
        )
        self._lock = asyncio.Lock()

    async def are_ruled_out(self, node: str, affinities: Sequence[Terms]) -> bool:
        """Whether the volumes are known to fit no node but ``node``. Raises ClusterFailure."""
        others = nodes_to_compare(node, affinities, self._known_nodes())
        for name in others:
            if volumes_fit(affinities, await self._labels_of(name)):
                return False
        return bool(others)

    def _known_nodes(self) -> KnownNodes:
        if monotonic() - self._known_time >= _NAMES_SECONDS:
            health = (entry.value.health for entry in self._pods)
            self._known = known_nodes((each.node, each.workload) for each in health)
            self._known_time = monotonic()
        return self._known

    async def _labels_of(self, name: str) -> Mapping[str, str]:
        async with self._lock:  # a drain asks for all pods of a node at once
            if (labels := self._labels.get(name)) is None:
                node = await get_or_none(self._cluster, NODES, Key("", name))
                labels = self._labels[name] = node["metadata"].get("labels", {}) if node else {}
            return labels
