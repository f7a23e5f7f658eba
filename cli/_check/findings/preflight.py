"""The preflight checks. The report words some of them differently than ``usher drain`` does."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from cli._check.finders import reported_remarks
from cli._check.forecast import Forecast
from cli._finding import Occurrence
from cli.preflight._closed_pdbs import why_unscheduled
from cli.preflight._index import pdb_key
from cli.preflight._spent_pdb import NEW_NODE_REMEDY, find_spent_pdb
from cli.preflight.catalog import REASONS
from cli.preflight.reasons import _paused, spent_budget, unheard_responders
from rules._warnings.workloads import pod_warnings
from rules.field import Path


def _spent_pdbs(forecast: Forecast) -> Iterator[Occurrence]:
    """One missing node blocks many PDBs. Without their names, they share one line."""
    for each, remark in reported_remarks(spent_budget.REASON, forecast):
        message = remark.problem
        context = replace(forecast.state.context, budgets=each.result.budgets, policies=())
        if remark.remedy == NEW_NODE_REMEDY and (spent := find_spent_pdb(each.pod, context)):
            awaited = spent.unready_member or context.unscheduled_pods[pdb_key(spent.budget)]
            message = f"is held by a PDB that waits for a pod that {why_unscheduled(awaited)}"
        yield Occurrence(each.subject, message, remark.remedy)


def _unheard_responders(forecast: Forecast) -> Iterator[Occurrence]:
    """A misspelled responder never reports, and ``unknown-responder`` has the better remedy."""
    for each, remark in reported_remarks(unheard_responders.REASON, forecast):
        if all(warning.reason != "UnknownResponder" for warning in pod_warnings(each.pod, Path())):
            yield Occurrence(each.subject, remark.problem, remark.remedy)


_FINDERS: Final = {spent_budget.REASON: _spent_pdbs, unheard_responders.REASON: _unheard_responders}
FINDINGS: Final = tuple(
    replace(each, find=_FINDERS.get(each))
    for each in REASONS
    if each is not _paused.REASON  # installation.py reports it once, for the controller
)
