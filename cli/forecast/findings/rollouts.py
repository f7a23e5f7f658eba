"""Rollouts that can delete a workload's only ready pod, which no admission webhook can prevent.

Holding the new pod would be worse: once it is ready, it is the only pod, on a drained node.
"""

from collections.abc import Iterator
from datetime import timedelta
from typing import Final

from cli.forecast.finding import Findings, Occurrence
from cli.forecast.prediction.forecast import Forecast
from cli.forecast.prediction.pods import subject_of
from cli.forecast.preflight.predicted_protection import keeps_available
from cli.forecast.preflight.waits import selecting_policies
from drain.disruption.workload_protection import EVICTION_TIME, replaces_early
from drain.objects.key import Key
from drain.objects.pod import Pod

FINDINGS: Final = Findings()


@FINDINGS.note("unfinished-rollout")
def _unfinished_rollouts(forecast: Forecast) -> Iterator[Occurrence]:
    """A rollout can delete the only ready pod just as the drain evicts its successor.

    Remedy: Wait for the rollout to finish, or set `minReadySeconds: 15`.
    See docs/keep-available.md#unavailable-pods-and-rollouts.
    """
    state = forecast.state
    patient = {
        Key(each.metadata.namespace, f"Deployment/{each.metadata.name}")
        for each in state.deployments
        if timedelta(seconds=each.spec.min_ready_seconds) >= EVICTION_TIME
    }
    for pod in forecast.pods:
        if pod.workload_key in patient or not _replaces_only_ready_pod(pod, forecast):
            continue
        if any(map(keeps_available, selecting_policies(pod, state.context))):
            yield Occurrence(
                subject_of(pod),
                "is in a rollout, and goes down if its new pod becomes ready just as the drain "
                "evicts it",
                "wait for the rollout to finish, or set minReadySeconds to "
                f"{EVICTION_TIME.total_seconds():.0f}",
            )


def _replaces_only_ready_pod(pod: Pod, forecast: Forecast) -> bool:
    if not (pod.is_unready and replaces_early(pod.workload)):
        return False
    match forecast.replicas.get(pod.workload_key):
        case [only]:
            return not only.is_unready and only.controller != pod.controller
    return False
