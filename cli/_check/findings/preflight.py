"""The preflight checks, which ``usher drain`` runs too."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from cli._check.finders import pod_occurrences
from cli._check.forecast import Forecast
from cli._finding import Occurrence
from cli.preflight.catalog import REASONS
from cli.preflight.reasons import _paused, unheard_responders
from rules._warnings.policies import pod_warnings
from rules.field import Path


def _unheard_responders(forecast: Forecast) -> Iterator[Occurrence]:
    """A misspelled responder never reports, and ``unknown-responder`` has the better remedy."""
    for pod, occurrence in pod_occurrences(unheard_responders.REASON, forecast):
        if all(warning.reason != "UnknownResponder" for warning in pod_warnings(pod, Path())):
            yield occurrence


FINDINGS: Final = tuple(
    replace(each, find=_unheard_responders) if each is unheard_responders.REASON else each
    for each in REASONS
    if each is not _paused.REASON  # installation.py reports it once, for the controller
)
