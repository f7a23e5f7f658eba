"""What stops ``kubectl drain`` besides PDBs and Usher."""

from collections.abc import Iterator
from typing import Final

from cli._check.forecast import Forecast
from cli._finding import Findings, Occurrence

FINDINGS: Final = Findings()


@FINDINGS.problem("node-not-ready")
def _unready_nodes(forecast: Forecast) -> Iterator[Occurrence]:
    """No kubelet may confirm that the node's pods have stopped."""
    for stop in (each for each in forecast.stops if each.stuck_pod is None):
        yield Occurrence(
            stop.subject,
            "is not ready, so its evicted pods can stay Terminating",
            "repair the node, or shut it down and delete it",
        )


@FINDINGS.problem("stuck-pod")
def _stuck_pods(forecast: Forecast) -> Iterator[Occurrence]:
    """The drain would wait for a pod that does not finish terminating."""
    for stop in forecast.stops:
        if stop.stuck_pod is None:
            continue
        message = "is still Terminating after its grace period"
        remedy = "read the log of its node's kubelet"
        if finalizers := stop.stuck_pod.metadata.finalizers:
            message += f", with the finalizers {', '.join(finalizers)}"
            remedy = "repair the controller that removes them"
        yield Occurrence(stop.subject, message, remedy)
