"""Workloads whose grant is ending."""

from collections.abc import Iterator
from typing import Final

from cli.forecast.finding import Findings, Occurrence
from cli.forecast.prediction.forecast import Forecast
from rules.guards.allowed_responders import describe_end
from rules.text.hazards import RESTARTS

FINDINGS: Final = Findings()


@FINDINGS.note("expiring-grant")
def _expiring_grants(forecast: Forecast) -> Iterator[Occurrence]:
    """A workload's responder needs a grant that expires within 14 days, or has expired.

    Its pods are still replaced, until the grant is removed.

    Remedy: Ask the cluster's owner to extend the grant, or change the responder in its policy or in
    the pod template (restarts the pods).
    See docs/guards.md#when-a-grant-ends.
    """
    state = forecast.state
    for subject, warnings in state.ending_grants.items():
        for each in warnings:
            yield Occurrence(
                subject,
                f"needs {describe_end(each.grant, state.context.now)}, for {each.responder}",
                "ask the cluster's owner to extend the grant, or change the responder in its "
                f"policy or in the pod template {RESTARTS}",
            )
