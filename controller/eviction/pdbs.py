"""Look up cached pods and PodDisruptionBudgets in the form that the check of PDBs takes."""

from cluster.caches.store import Entry
from controller.eviction.caches import InformerCaches, PodCacheEntry
from drain.objects.pdb import Pdb
from drain.objects.pod import PodForPdbCheck


def pod_for_pdb_check(entry: Entry[PodCacheEntry]) -> PodForPdbCheck:
    labels, health = dict(entry.value.labels), entry.value.health
    return PodForPdbCheck(
        entry.key.namespace, labels, health.phase, health.is_ready, health.is_deleted
    )


def pdbs_in_namespace(view: InformerCaches, namespace: str) -> list[Pdb]:
    return [entry.value for entry in view.budgets.find("namespace", namespace)]
