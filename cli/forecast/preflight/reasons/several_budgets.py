"""A pod that matches more than one PodDisruptionBudget cannot be evicted.

Remedy: Change the selectors so that only one PDB matches the pod. Delete a PDB only if it protects
no other pod. If a PDB has an owner, make the change there.

Why: the API server fails such an eviction with HTTP 500, whatever the PDBs allow.
Source: pkg/registry/core/pod/storage/eviction.go of Kubernetes 1.37.2.
Admitted: one PDB for {app: db}
Refused: one for {app: db} and one for {tier: data}, and a pod with both labels
"""

from collections.abc import Sequence

from cli.forecast.preflight.check import (
    CheckFinding,
    DrainEffect,
    PreflightCheck,
    PreflightContext,
)
from cli.forecast.preflight.operators import pdb_owner
from drain.objects.pdb import Pdb
from drain.objects.pod import Pod


def _check(pod: Pod, context: PreflightContext) -> CheckFinding | None:
    budgets = context.pdbs_of(pod)
    if len(budgets) < 2:  # noqa: PLR2004 - "several"
        return None
    names = " and ".join(budget.metadata.name for budget in budgets)
    return CheckFinding(
        DrainEffect.BLOCK,
        f"has the PodDisruptionBudgets {names}: a pod with more than one cannot be evicted",
        _remedy(budgets),
    )


def _remedy(budgets: Sequence[Pdb]) -> str:
    editable = [each.metadata.name for each in budgets if pdb_owner(each) is None]
    if len(editable) == len(budgets):
        return (
            "change the selectors so that only one PDB matches these pods, or delete one that "
            "protects no other pod"
        )
    if editable:
        names = " and ".join(editable)
        return (
            f"leave the pod out of {names}. If no other pod loses its PDB, you can delete {names}, "
            "because a controller owns the rest"
        )
    return "turn one off in the resource that owns it"


REASON = PreflightCheck(
    "several-budgets", __doc__, (DrainEffect.BLOCK,), _check, explains_hang=True
)
