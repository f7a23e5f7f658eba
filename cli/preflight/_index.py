"""Find the PDBs that may select a pod, without testing every selector."""

from collections.abc import Iterable

from rules._selector_index import SelectorIndex
from rules.pdbs import DisruptionBudget


def pdb_index(budgets: Iterable[DisruptionBudget]) -> SelectorIndex[DisruptionBudget]:
    return SelectorIndex((each.metadata.namespace, each.spec.selector, each) for each in budgets)
