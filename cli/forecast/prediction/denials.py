"""Predict what becomes of a drain when Usher denies replacements. No I/O."""

from collections import defaultdict
from collections.abc import Iterable, Sequence

from cli.forecast.objects.pdb_index import pdb_key
from cli.forecast.prediction.outcome import Outcome
from cli.forecast.prediction.pods import PodForecast
from cli.forecast.preflight.check import PreflightContext
from drain.disruption.pdb_outlook import is_healthy
from drain.objects.key import Key


def with_spent_pdbs(
    evictions: Sequence[PodForecast], context: PreflightContext
) -> list[PodForecast]:
    """Each denied replacement uses up one of its PDB's disruptions, even after an uncordon."""
    members = defaultdict[Key, list[PodForecast]](list)
    for each in evictions if context.denied_replacements else ():
        if len(each.result.budgets) == 1 and is_healthy(each.pod.pdb_check_input):
            members[pdb_key(each.result.budgets[0])].append(each)
    outcomes = {
        each.pod.key: outcome
        for pods in members.values()
        if (outcome := _outcome_under_pdb(pods, context))
        for each in pods
    }
    return [
        each.at_best(outcomes[each.pod.key]) if each.pod.key in outcomes else each
        for each in evictions
    ]


def _outcome_under_pdb(pods: Sequence[PodForecast], context: PreflightContext) -> Outcome | None:
    allowed = max(pods[0].result.budgets[0].status.disruptions_allowed, 0)
    denials = list(filter(None, (context.denied_replacements.get(e.pod.key) for e in pods)))
    if not denials or len(pods) <= allowed or len(denials) < allowed:
        return None
    # Under a PDB that allows 0, a switchover may still let the pod go.
    is_certain = 0 < allowed < sum(each.is_certain for each in denials)
    return Outcome.BLOCKED if is_certain else Outcome.MAY_BLOCK


def denied_workloads(
    evictions: Iterable[PodForecast], context: PreflightContext
) -> tuple[set[str], set[str]]:
    """Return the workloads that will lose a pod for good, and those that may."""
    certain: set[str] = set()
    possible: set[str] = set()
    for each in evictions:
        denial = context.denied_replacements.get(each.pod.key)
        if denial and not (each.has_gate_denial or _is_kept_by_closed_pdb(each)):
            (certain if denial.is_certain else possible).add(each.subject)
    return certain, possible


def _is_kept_by_closed_pdb(each: PodForecast) -> bool:
    is_closed = any(budget.status.disruptions_allowed <= 0 for budget in each.result.budgets)
    return is_closed and each.outcome is Outcome.BLOCKED
