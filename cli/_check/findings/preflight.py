"""The reasons of the preflight of ``usher drain``. Each one is a finding under its own name."""

from collections.abc import Iterator
from functools import partial
from typing import Final

from cli._check.finding import Finding, Occurrence
from cli._check.forecast import Forecast
from cli._check.pods import stays_on_node, subject_of
from cli.preflight._closed_pdbs import UNSCHEDULABLE
from cli.preflight._spent_pdb import NEW_NODE_REMEDY
from cli.preflight.catalog import REASONS
from cli.preflight.check import PreflightCheck
from cli.preflight.pods import DrainedPod
from cli.preflight.results import PreflightFinding
from rules._warnings.workloads import pod_warnings
from rules.field import Path


def _remarks(reason: PreflightCheck, forecast: Forecast) -> Iterator[Occurrence]:
    """Without Usher, or without its gate, only what ``kubectl drain`` would meet matters."""
    is_installed = forecast.state.is_installed
    for each in forecast.evictions:
        result = each.declared if is_installed and not each.is_excluded else each.result
        for remark in result.remarks:
            if remark.reason == reason.name and remark.remedy and not _is_typo(remark, each.pod):
                yield Occurrence(each.subject, _shared_message(remark), remark.remedy)


def _shared_message(remark: PreflightFinding) -> str:
    """One missing node blocks many PDBs. Without their names, they share one line."""
    if remark.remedy != NEW_NODE_REMEDY:
        return remark.problem
    error = remark.problem.rpartition(UNSCHEDULABLE)[2]
    return f"is held by a PDB that waits for a pod that {UNSCHEDULABLE}{error}"


def _is_typo(remark: PreflightFinding, pod: DrainedPod) -> bool:
    """A misspelled responder never reports, and ``unknown-responder`` has the better remedy."""
    return remark.reason == "unheard-responders" and any(
        each.reason == "UnknownResponder" for each in pod_warnings(pod, Path())
    )


def _missing_flag(reason: PreflightCheck, forecast: Forecast) -> Iterator[Occurrence]:
    """Name the pods for which ``kubectl drain`` refuses to start without the reason's flag."""
    for pod in forecast.pods:
        is_checked = not pod.has_ended and (reason.ends_look or not stays_on_node(pod))
        if is_checked and (found := reason.look(pod, forecast.state.context)):
            message, _, remedy = found.text.rpartition("; ")
            yield Occurrence(subject_of(pod), message, remedy)


FINDINGS: Final = tuple(
    Finding(
        reason.name,
        reason.doc.partition("\n")[0],
        partial(_missing_flag if reason.flag else _remarks, reason),
        reason.is_note,
        reason.flag,
    )
    for reason in REASONS
    if reason.name != "paused"  # installation.py reports it once, for the controller
)
