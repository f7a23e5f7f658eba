"""Reads PDBs uncached, before a decision that rests on them lets a ready pod go."""

from collections.abc import Mapping

from cluster.client import Cluster
from cluster.failures import ClusterFailure
from cluster.resources import DISRUPTION_BUDGETS
from drain.disruption.workload_protection import may_leave_to_pdb
from drain.objects.pdb import Pdb
from rules.model.decode import DecodeError
from rules.model.policies import selector_matches


async def read_pdbs(cluster: Cluster, namespace: str) -> tuple[Pdb, ...]:
    """Raises ClusterFailure and DecodeError."""
    return await cluster.list(DISRUPTION_BUDGETS, Pdb, namespace)


async def read_pdb_problem(cluster: Cluster, namespace: str, labels: Mapping[str, str]) -> str:
    """Return why a pod with these labels cannot be left to a PDB, or "" if it can."""
    try:
        pdbs = await read_pdbs(cluster, namespace)
    except (ClusterFailure, DecodeError) as error:
        return f"cannot read its PodDisruptionBudget: {error}"
    selecting = [
        each
        for each in pdbs
        if each.spec.selector is not None and selector_matches(each.spec.selector, labels)
    ]
    if not selecting:
        return "no PodDisruptionBudget selects the pod any more"
    if not any(map(may_leave_to_pdb, selecting)):
        return "its PodDisruptionBudget now expects only one pod"
    return ""
