"""Admission webhooks, besides Usher's, that can stop a drain."""

from collections.abc import Iterator
from typing import Final

from cli._check.forecast import Forecast
from cli._finding import Findings, Occurrence

FINDINGS: Final = Findings()


@FINDINGS.problem("self-blocking-webhook")
def _deadlocks(forecast: Forecast) -> Iterator[Occurrence]:
    """The drain evicts all pods of a webhook that must admit their replacements."""
    for each in forecast.deadlocks:
        yield Occurrence(
            each.webhook,
            f"must admit new pods, including its own. Once the drain has evicted "
            f"{' and '.join(each.workloads)}, no pod that it covers can be created",
            "exclude its own pods with its namespaceSelector or objectSelector",
        )


@FINDINGS.note("other-webhook")
def _on_evictions(forecast: Forecast) -> Iterator[Occurrence]:
    """A webhook besides Usher's can deny evictions."""
    for each in forecast.webhooks:
        if each.is_general:
            message = "sees evictions among many other requests"
            yield Occurrence(each.subject, message, "make sure that none of its rules denies them")
        else:
            yield Occurrence(each.subject, "can deny evictions", "look up what it waits for")
