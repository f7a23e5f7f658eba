"""The preflight checks, which ``usher drain`` runs too."""

from collections.abc import Iterator
from functools import partial
from typing import Final

from cli.forecast.finding import Occurrence, finding_of
from cli.forecast.prediction.forecast import Forecast
from cli.forecast.prediction.pods import subject_of
from cli.forecast.preflight.catalog import REASONS
from cli.forecast.preflight.check import PreflightCheck
from cli.forecast.preflight.reasons import paused, unheard_responders
from drain.objects.pod import Pod
from rules.field import Path
from rules.warnings.policies import pod_warnings


def _remarks(check: PreflightCheck, forecast: Forecast) -> Iterator[Occurrence]:
    """Without Usher, or without its gate, only what ``kubectl drain`` would meet matters."""
    is_installed = forecast.state.is_installed
    for each in forecast.evictions:
        result = each.declared if is_installed and not each.is_excluded else each.result
        for remark in result.remarks:
            is_reported = remark.reason == check.name and remark.remedy
            if is_reported and remark.summary and not _is_covered(check, each.pod):
                yield Occurrence(each.subject, remark.summary, remark.remedy)


def _is_covered(check: PreflightCheck, pod: Pod) -> bool:
    """A misspelled responder never reports, and ``unknown-responder`` has the better remedy."""
    warnings = (each.reason for each in pod_warnings(pod, Path()))
    return check is unheard_responders.REASON and "UnknownResponder" in warnings


def _missing_flag(check: PreflightCheck, forecast: Forecast) -> Iterator[Occurrence]:
    """Name the pods for which ``kubectl drain`` refuses to start without the check's flag."""
    for pod in forecast.pods:
        is_checked = not pod.has_ended and (check.skips_later_checks or not pod.stays_on_node)
        if is_checked and (found := check.look(pod, forecast.state.context)):
            yield Occurrence(subject_of(pod), found.text, found.remedy)


FINDINGS: Final = tuple(
    finding_of(each, partial(_missing_flag if each.flag else _remarks, each))
    for each in REASONS
    if each is not paused.REASON  # installation.py reports it once, for the controller
)
