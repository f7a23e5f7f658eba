"""Find the PDBs that may select a pod, without testing every selector."""

from collections.abc import Iterable

from drain.disruption.pdbs import pdb_selects_pod
from drain.disruption.selector_index import SelectorIndex
from drain.objects.key import Key
from drain.objects.pdb import Pdb
from drain.objects.pod import PodForPdbCheck


def pdb_index(budgets: Iterable[Pdb]) -> SelectorIndex[Pdb]:
    return SelectorIndex((each.metadata.namespace, each.spec.selector, each) for each in budgets)


def selecting_pdbs(index: SelectorIndex[Pdb], pod: PodForPdbCheck) -> list[Pdb]:
    """Unlike ``pdbs_for_pod``, this includes the PDBs that the pod's eviction would skip."""
    candidates = index.candidates(pod.namespace, pod.labels)
    return [each for each in candidates if pdb_selects_pod(each, pod)]


def pdb_key(budget: Pdb) -> Key:
    return Key(budget.metadata.namespace, budget.metadata.name)
