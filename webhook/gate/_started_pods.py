"""Find out whether a pod shares a PDB with a pod whose responders have started.

The API server counts such a pod as healthy until it turns unready, so it would admit one eviction
too many. The controller's queue counts it from the start.
"""

from time import monotonic
from typing import Final

import structlog
from cachetools import TTLCache

from cluster.client import Cluster
from cluster.facts import EVICTEE_SECONDS, ClusterStateFinder
from cluster.failures import Forbidden
from cluster.resources import DISRUPTION_BUDGETS
from rules._holds import may_disrupt
from rules.decode import decode
from rules.facts import PodToEvict, PodToEvictLookup
from rules.mutation import ApiMode
from rules.pdbs import DisruptionBudget
from rules.policies import selector_matches
from webhook.gate._findings import EvictionCall
from webhook.gate.cache import GateCache
from webhook.gate.decision import classify_pod

_MAX_NAMESPACES: Final = 256

_log = structlog.get_logger()


class StartedPods:
    def __init__(
        self, cluster: Cluster, finder: ClusterStateFinder, cache: GateCache, mode: ApiMode
    ) -> None:
        self._cluster = cluster
        self._finder = finder
        self._cache = cache
        self._mode = mode
        self._pdbs: TTLCache[str, list[DisruptionBudget]] = TTLCache(
            _MAX_NAMESPACES, EVICTEE_SECONDS, monotonic
        )
        self._has_warned = False

    async def shared_pdb(self, call: EvictionCall, pod: PodToEvict) -> str:
        """Return the name of a PDB that selects both ``pod`` and a started pod, or ""."""
        started = self._cache.started_pods(call.namespace)
        pdbs = await self._list_pdbs(call.namespace) if started else ()
        if not (pdbs := [pdb for pdb in pdbs if _selects(pdb, pod)]):
            return ""
        lookups = {PodToEvictLookup(call.namespace, each.name): each.uid for each in started}
        facts = await self._finder.find(call.user, dict.fromkeys(lookups, True))
        for lookup, uid in lookups.items():
            other = facts.pod_to_evict(lookup)
            responders = classify_pod(other, uid, self._mode, call.now).responders
            if other and may_disrupt(each.name for each in responders):
                for pdb in pdbs:
                    if _selects(pdb, other):
                        return pdb.metadata.name
        return ""

    async def _list_pdbs(self, namespace: str) -> list[DisruptionBudget]:
        if (pdbs := self._pdbs.get(namespace)) is not None:
            return pdbs
        pages = self._cluster.encoded_pages(DISRUPTION_BUDGETS, namespace, is_cache_enough=True)
        try:
            pdbs = [decode(DisruptionBudget, each) async for page in pages for each in page.items]
        except Forbidden as denial:
            # A role written for an earlier release lacks this permission, and drains must end.
            if not self._has_warned:
                _log.warning("the gate cannot see PodDisruptionBudgets", error=denial.explanation)
            pdbs, self._has_warned = [], True
        self._pdbs[namespace] = pdbs
        return pdbs


def _selects(pdb: DisruptionBudget, pod: PodToEvict) -> bool:
    return pdb.spec.selector is not None and selector_matches(pdb.spec.selector, pod.labels)
