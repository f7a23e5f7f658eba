"""A pod waits for its operator while a PodDisruptionBudget that the operator manages allows 0.

That is a PDB that selects only a workload's primary, or one that custom resources own together with
its pods. Rook's PDB for OSDs counts even while it allows a disruption. Do not loosen such a PDB: it
protects the primary or the data until the operator has acted.

Remedy: Check that the operator is running, and that it reacts to a cordon.

Why: such operators switch over or lift the PDB once the node is cordoned, so the drain can finish.
Source: the controllers of CloudNativePG, Zalando's Postgres operator, Longhorn and Rook.
Admitted: {disruptionsAllowed: 1}
Refused: {minAvailable: 1} for the primary of a database with two standbys
"""

from cli.forecast.preflight.check import (
    CheckFinding,
    DrainEffect,
    PreflightCheck,
    PreflightContext,
)
from cli.forecast.preflight.operators import Operator, find_operator
from cli.forecast.preflight.spent_pdb import find_spent_pdb
from drain.objects.pod import Pod


def _check(pod: Pod, context: PreflightContext) -> CheckFinding | None:
    if (operator := _awaited_operator(pod, context)) is None:
        return None
    return CheckFinding(DrainEffect.WARN, operator.behavior, operator.remedy)


def _awaited_operator(pod: Pod, context: PreflightContext) -> Operator | None:
    if spent := find_spent_pdb(pod, context):
        return spent.operator if spent.waits_for_operator else None
    budgets = context.pdbs_of(pod)
    operator = find_operator(pod, budgets[0], context) if len(budgets) == 1 else None
    return operator if operator and operator.swaps_open_pdb else None


REASON = PreflightCheck("operator-budget", __doc__, (DrainEffect.WARN,), _check, is_note=True)
