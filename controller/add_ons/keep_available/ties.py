"""Reads whether a held pod can return only to its own node. A watch would cache every volume."""

from collections.abc import Sequence
from math import inf
from time import monotonic
from typing import Any, Final, NamedTuple

from cachetools import LRUCache

from cluster.caches.store import Store
from cluster.client import Cluster, Document
from cluster.drain.hold.nodes import LABEL_SECONDS, NodeReader
from cluster.reads import get_or_none
from cluster.resources import CLAIMS, PODS, Resource
from controller.eviction.caches import PodCacheEntry
from controller.workloads.index import CachedPod
from drain.disruption.ties import is_tied
from drain.disruption.volume_ties import (
    KnownNodes,
    Terms,
    known_nodes,
    nodes_to_compare,
    volume_affinities,
    volumes_fit,
)
from drain.objects.key import Key

_VOLUMES: Final = Resource("", "v1", "persistentvolumes")
_MAX_PODS: Final = 20_000
_NAMES_SECONDS: Final = 5.0
"""Finding the nodes' names takes a pass over the cached pods."""


class _Constraints(NamedTuple):
    node: str = ""
    names_node: bool = False
    volumes: Sequence[Terms] = ()


class TiedPods:
    def __init__(self, cluster: Cluster, nodes: NodeReader, pods: Store[PodCacheEntry]) -> None:
        self._cluster = cluster
        self._is_tied: LRUCache[str, bool] = LRUCache(_MAX_PODS)
        self._other_nodes = _OtherNodes(nodes, pods)
        self._constraints: LRUCache[str, _Constraints] = LRUCache(_MAX_PODS)
        """By UID. Neither a running pod's constraints nor its volumes change."""

    def __contains__(self, uid: str) -> bool:
        return self._is_tied.get(uid, False)

    async def read(self, pod: CachedPod) -> None:
        """Read a pod's constraints once, and compare them with the nodes. Raises ClusterFailure."""
        if (found := self._constraints.get(pod.uid)) is None:
            found = self._constraints[pod.uid] = await self._read(pod.key)
        self._is_tied[pod.uid] = await self._allow_one_node(found)

    async def _allow_one_node(self, found: _Constraints) -> bool:
        if found.names_node or not found.volumes:
            return found.names_node
        return await self._other_nodes.are_ruled_out(found.node, found.volumes)

    async def _read(self, key: Key) -> _Constraints:
        if not (spec := _spec_of(await get_or_none(self._cluster, PODS, key))):
            return _Constraints()
        sources = (each.get("persistentVolumeClaim") for each in spec.get("volumes", ()))
        claims = [Key(key.namespace, each["claimName"]) for each in sources if each]
        volumes = [await self._read_volume(claim) for claim in claims]
        selector, affinity = spec.get("nodeSelector", {}), spec.get("affinity", {})
        node = spec.get("nodeName", "")
        names_node = is_tied(node, selector, affinity, volumes)
        return _Constraints(node, names_node, volume_affinities(volumes))

    async def _read_volume(self, claim: Key) -> dict[str, Any]:
        name = _spec_of(await get_or_none(self._cluster, CLAIMS, claim)).get("volumeName")
        return _spec_of(await get_or_none(self._cluster, _VOLUMES, Key("", name))) if name else {}


def _spec_of(document: Document | None) -> dict[str, Any]:
    return document["spec"] if document else {}


class _OtherNodes:
    """Reads whether another node could mount a held pod's volumes."""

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
