"""The preflight checks, which ``usher drain`` runs too."""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from typing import Final

from cli._check.forecast import Forecast
from cli._check.pods import subject_of
from cli._finding import Finding, Occurrence
from cli.preflight.catalog import REASONS
from cli.preflight.pods import DrainedPod
from cli.preflight.reasons import _paused, unheard_responders
from cli.preflight.results import _Remark
from rules._warnings.policies import pod_warnings
from rules.field import Path


def _remarks(finding: Finding, forecast: Forecast) -> Iterator[Occurrence]:
    """Without Usher, or without its gate, only what ``kubectl drain`` would meet matters."""
    is_installed = forecast.state.is_installed
    for each in forecast.evictions:
        result = each.declared if is_installed and not each.is_excluded else each.result
        for remark in result.remarks:
            is_reported = remark.reason == finding.name and remark.remedy
            if is_reported and isinstance(remark, _Remark) and not _is_covered(finding, each.pod):
                yield Occurrence(each.subject, remark.summary, remark.remedy)


def _is_covered(finding: Finding, pod: DrainedPod) -> bool:
    """A misspelled responder never reports, and ``unknown-responder`` has the better remedy."""
    warnings = (each.reason for each in pod_warnings(pod, Path()))
    return finding is unheard_responders.REASON and "UnknownResponder" in warnings


def _missing_flag(finding: Finding, forecast: Forecast) -> Iterator[Occurrence]:
    """Name the pods for which ``kubectl drain`` refuses to start without the finding's flag."""
    for pod in forecast.pods:
        is_checked = not pod.has_ended and (finding.ends_look or not pod.stays_on_node)
        if is_checked and (found := finding.look(pod, forecast.state.context)):
            yield Occurrence(subject_of(pod), found.text, found.remedy)


FINDINGS: Final = tuple(
    replace(each, find=partial(_missing_flag if each.flag else _remarks, each))
    for each in REASONS
    if each is not _paused.REASON  # installation.py reports it once, for the controller
)
