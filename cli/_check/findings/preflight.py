"""The preflight checks, which ``usher drain`` runs too."""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from typing import Final

from cli._check.forecast import Forecast
from cli._check.pods import subject_of
from cli._finding import Finder, Finding, Occurrence
from cli.preflight.catalog import REASONS
from cli.preflight.pods import DrainedPod
from cli.preflight.reasons import _paused, unheard_responders
from cli.preflight.results import _Remark
from rules._warnings.policies import pod_warnings
from rules.field import Path


def _pod_occurrences(
    finding: Finding, forecast: Forecast
) -> Iterator[tuple[DrainedPod, Occurrence]]:
    """Without Usher, or without its gate, only what ``kubectl drain`` would meet matters."""
    is_installed = forecast.state.is_installed
    for each in forecast.evictions:
        result = each.declared if is_installed and not each.is_excluded else each.result
        for remark in result.remarks:
            if remark.reason == finding.name and remark.remedy and isinstance(remark, _Remark):
                yield each.pod, Occurrence(each.subject, remark.summary, remark.remedy)


def _missing_flag(finding: Finding, forecast: Forecast) -> Iterator[Occurrence]:
    """Name the pods for which ``kubectl drain`` refuses to start without the finding's flag."""
    for pod in forecast.pods:
        is_checked = not pod.has_ended and (finding.ends_look or not pod.stays_on_node)
        if is_checked and (found := finding.look(pod, forecast.state.context)):
            yield Occurrence(subject_of(pod), found.text, found.remedy)


def _all_occurrences(finding: Finding, forecast: Forecast) -> Iterator[Occurrence]:
    return (occurrence for _, occurrence in _pod_occurrences(finding, forecast))


def _unheard_responders(forecast: Forecast) -> Iterator[Occurrence]:
    """A misspelled responder never reports, and ``unknown-responder`` has the better remedy."""
    for pod, occurrence in _pod_occurrences(unheard_responders.REASON, forecast):
        if all(warning.reason != "UnknownResponder" for warning in pod_warnings(pod, Path())):
            yield occurrence


def _finder(finding: Finding) -> Finder:
    if finding is unheard_responders.REASON:
        return _unheard_responders
    return partial(_missing_flag if finding.flag else _all_occurrences, finding)


FINDINGS: Final = tuple(
    replace(each, find=_finder(each))
    for each in REASONS
    if each is not _paused.REASON  # installation.py reports it once, for the controller
)
