"""Keeps the pod cache right for pods that it holds with only some of their labels."""

import asyncio
from collections.abc import Iterator
from itertools import chain
from typing import Final

import structlog
from cachetools import LRUCache

from cluster.caches.informer import Informer
from cluster.caches.policy_cache import PolicyCache
from cluster.caches.store import Change, Store
from cluster.client import Cluster
from cluster.failures import ClusterFailure
from cluster.reads import get_or_none
from cluster.resources import PODS
from controller.eviction.caches import PodCacheEntry
from controller.eviction.pod_labels import PartialLabels
from drain.objects.key import Key
from drain.objects.pdb import Pdb
from rules.model.policies import LabelSelector

_MAX_NAMESPACES: Final = 256
_INTERVAL_SECONDS: Final = 1.0
"""The pause after each pass, so that a burst of new selectors shares one."""

_log = structlog.get_logger()


class SelectedLabels:
    """Knows which labels the policies and PDBs select by, and reads pods again for new ones."""

    def __init__(
        self,
        cluster: Cluster,
        pods: Informer[PodCacheEntry],
        policies: PolicyCache,
        pdbs: Store[Pdb],
    ) -> None:
        self._cluster = cluster
        self._pods = pods
        self._policies = policies
        self._pdbs = pdbs
        self._keys: LRUCache[str, frozenset[str]] = LRUCache(_MAX_NAMESPACES)
        self._partial_pods: set[Key] = set()
        self._is_pass_due = asyncio.Event()
        policies.listeners.append(self.selectors_changed)

    def keys_in(self, namespace: str) -> frozenset[str]:
        """Return the label keys in the selectors that apply to a namespace's pods."""
        if (keys := self._keys.get(namespace)) is None:
            named = map(_keys_of, filter(None, self._selectors(namespace)))
            keys = self._keys[namespace] = frozenset(chain.from_iterable(named))
        return keys

    def selectors_changed(self) -> None:
        if self._keys:
            self._keys.clear()
        if self._partial_pods:
            self._is_pass_due.set()

    def pod_changed(self, change: Change[PodCacheEntry]) -> None:
        old, new = change
        if old is not None:
            self._partial_pods.discard(old.key)
        if new is not None and isinstance(new.value.labels, PartialLabels):
            self._partial_pods.add(new.key)
            self._is_pass_due.set()  # a selector may have arrived during the pod's list

    async def run(self) -> None:
        while True:
            await self._is_pass_due.wait()
            self._is_pass_due.clear()
            for key in sorted(self._partial_pods):
                await asyncio.sleep(0)
                if self._may_lack_label(key):
                    await self._read_again(key)
            await asyncio.sleep(_INTERVAL_SECONDS)

    def _selectors(self, namespace: str) -> Iterator[LabelSelector | None]:
        for scope in (namespace, ""):
            for policy in self._policies.watched_policies(scope).all:
                yield policy.spec.pod_selector
        for pdb in self._pdbs.find("namespace", namespace):
            yield pdb.value.spec.selector

    def _may_lack_label(self, key: Key) -> bool:
        entry = self._pods.store.get(key)
        if entry is None or not isinstance(labels := entry.value.labels, PartialLabels):
            return False
        return not self.keys_in(key.namespace) <= labels.selected_keys

    async def _read_again(self, key: Key) -> None:
        try:
            document = await get_or_none(self._cluster, PODS, key)
        except ClusterFailure as failure:
            _log.warning("cannot read a pod's labels; retrying", pod=str(key), error=str(failure))
            self._is_pass_due.set()
            await asyncio.sleep(_INTERVAL_SECONDS)
            return
        if document is not None:
            self._pods.decode_again(document)


def _keys_of(selector: LabelSelector) -> Iterator[str]:
    yield from selector.match_labels
    yield from (each.key for each in selector.match_expressions)
