"""Read the cached pods and PDBs that decide which queued requests may start."""

from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Final

from msgspec.structs import replace

from cluster.caches.store import Change, Entry
from controller.eviction.caches import InformerCaches, PodCacheEntry, unpack_pod
from controller.eviction.pdbs import pdbs_in_namespace, pod_for_pdb_check
from controller.eviction.planning.target import ResolvedTarget
from drain.disruption.pdb_outlook import recount
from drain.disruption.pdbs import pdb_selects_pod
from drain.disruption.slots import STUCK_TIME, EvictionCandidate
from drain.objects.key import Key
from drain.objects.pdb import Pdb
from drain.objects.pod import PodForPdbCheck
from rules.model.api import EVICTOR, EvictionRequest, PodReference

_RECREATION_TIME: Final = timedelta(seconds=15)
"""How long a PDB that has lost a pod still expects it."""


def cached_target_pod(
    view: InformerCaches, request: EvictionRequest
) -> Entry[PodCacheEntry] | None:
    """Return the cached pod that a request is for, never a successor of the same name."""
    target = request.spec.target.pod or PodReference()
    entry = view.pods.get(Key(request.metadata.namespace, target.name))
    return entry if entry is not None and entry.uid == target.uid else None


def to_eviction_candidate(
    entry: Entry[PodCacheEntry], now: datetime, *, is_node_draining: bool = False
) -> EvictionCandidate:
    pod = unpack_pod(entry)
    target = ResolvedTarget(PodReference(name=entry.key.name, uid=entry.uid), pod)
    responders = tuple(each.name for each in target.responders if each.name != EVICTOR)
    if now - (pod.metadata.deletion_timestamp or now) >= STUCK_TIME:
        responders = ()  # a finalizer or a dead node must not block the rest of the workload
    workload = entry.value.health.workload
    return EvictionCandidate(
        entry.key.name, pod_for_pdb_check(entry), responders, workload, is_node_draining
    )


class PdbStatusCorrector:
    """Recounts PDBs' healthy pods, as their status lags. It never allows more disruptions."""

    def __init__(self, view: InformerCaches) -> None:
        self._cache = view
        self._shrunk: dict[Key, tuple[datetime, int]] = {}
        """When a PDB's ``expectedPods`` last dropped, and its value before that."""

    def pdb_changed(self, change: Change[Pdb], now: datetime) -> None:
        """Remember when a PDB's ``status.expectedPods`` drops, and its value before that.

        With an absolute ``minAvailable``, a PDB expects only the pods that exist. Until a deleted
        pod is recreated, it would look like one that allows 0 with all pods healthy.
        """
        old, new = change
        if old and not new:
            self._shrunk.pop(old.key, None)
        elif old and new and new.value.status.expected_pods < old.value.status.expected_pods:
            self._shrunk[old.key] = now, old.value.status.expected_pods

    def pdbs_for_pods(
        self,
        namespace: str,
        pods: Sequence[PodForPdbCheck],
        now: datetime,
        listed: Sequence[Pdb] | None,
    ) -> list[Pdb] | None:
        """Return the PDBs that select any of ``pods``, or None before the first list of PDBs.

        ``listed`` replaces the namespace's cached PDBs.
        """
        if self._cache.budgets.synced_version < 0:
            return None
        pdbs = pdbs_in_namespace(self._cache, namespace) if listed is None else listed
        pdbs = [each for each in pdbs if any(pdb_selects_pod(each, pod) for pod in pods)]
        if not pdbs:
            return []
        entries = (each for each in self._cache.pods if each.key.namespace == namespace)
        cached = list(map(pod_for_pdb_check, entries))
        return [self._expect_lost_pods(recount(pdb, cached), now) for pdb in pdbs]

    def _expect_lost_pods(self, pdb: Pdb, now: datetime) -> Pdb:
        since, before = self._shrunk.get(Key(pdb.metadata.namespace, pdb.metadata.name), (now, 0))
        still_expected = before if now - since < _RECREATION_TIME else 0
        expected = max(pdb.status.expected_pods, still_expected)
        return replace(pdb, status=replace(pdb.status, expected_pods=expected))
