"""Find the PDBs that may select a pod, without testing every selector."""

from collections.abc import Iterable

from cluster.key import Key
from drain.disruption.pdbs import DisruptionBudget, pdb_selects_pod
from drain.disruption.selector_index import SelectorIndex
from drain.objects.pod import PodForPdbCheck


def pdb_index(budgets: Iterable[DisruptionBudget]) -> SelectorIndex[DisruptionBudget]:
    return SelectorIndex((each.metadata.namespace, each.spec.selector, each) for each in budgets)


def selecting_pdbs(
    index: SelectorIndex[DisruptionBudget], pod: PodForPdbCheck
) -> list[DisruptionBudget]:
    """Unlike ``pdbs_for_pod``, this includes the PDBs that the pod's eviction would skip."""
    candidates = index.candidates(pod.namespace, pod.labels)
    return [each for each in candidates if pdb_selects_pod(each, pod)]


def pdb_key(budget: DisruptionBudget) -> Key:
    return Key(budget.metadata.namespace, budget.metadata.name)
