"""Confirm with uncached reads what an eviction call rests on, besides the gate and the PDB."""

from collections.abc import Iterable

from cluster.client import Cluster
from cluster.drain.hold.nodes import NodeReader
from cluster.drain.hold.pdbs import read_pdbs
from cluster.failures import ClusterFailure
from cluster.reads import get_or_none
from cluster.resources import EVICTION_REQUESTS
from controller.eviction.caches import InformerCaches, read_request
from controller.eviction.verification import CacheUpdater, StaleCacheError
from controller.evictor.started_pods import reason_to_defer, started_pods
from drain.objects.key import Key
from drain.objects.node import NodeDrainState
from rules.model.api import Eviction, EvictionRequest
from rules.model.lifecycle.request_metadata import allows_default_evictor, node_cordoned_by_command


class UncachedCheck:
    def __init__(
        self, cluster: Cluster, view: InformerCaches, learn_request: CacheUpdater, nodes: NodeReader
    ) -> None:
        self._cluster = cluster
        self._view = view
        self._learn_request = learn_request
        self._nodes = nodes

    async def reason_to_defer(
        self, eviction: Eviction, pod: Key, requests: Iterable[EvictionRequest]
    ) -> str:
        """Return why the call must wait, or "". Raises StaleCacheError and ClusterFailure."""
        if not await self._is_requested(pod, requests):
            raise StaleCacheError(f"the requests for pod {pod} have been withdrawn")
        if not started_pods(self._view, eviction):
            return ""
        pdbs = await read_pdbs(self._cluster, pod.namespace)
        return reason_to_defer(self._view, eviction, pod, pdbs)

    async def _is_requested(self, pod: Key, requests: Iterable[EvictionRequest]) -> bool:
        for cached in filter(allows_default_evictor, requests):
            key = Key(cached.metadata.namespace, cached.metadata.name)
            if document := await get_or_none(self._cluster, EVICTION_REQUESTS, key):
                self._learn_request(document)
                live = read_request(document)
                is_active = live.spec.target == cached.spec.target and allows_default_evictor(live)
                if is_active and not await self._is_uncordoned(pod, live):
                    return True
        return False

    async def _is_uncordoned(self, pod: Key, request: EvictionRequest) -> bool:
        """Whether an uncordon is about to withdraw the request. Raises ClusterFailure."""
        name, entry = node_cordoned_by_command(request), self._view.pods.get(pod)
        if not name or entry is None or entry.value.health.node != name:
            return False
        node = await self._nodes.get_for_drain(name)
        if node.read_error:
            raise ClusterFailure(f"cannot read node {name}: {node.read_error}")
        return node.drain is NodeDrainState.NONE
