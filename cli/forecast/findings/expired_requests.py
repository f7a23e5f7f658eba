"""The failed EvictionRequests that Kubernetes' own controller would carry out."""

from collections.abc import Iterator
from datetime import datetime
from typing import Final

from cli.forecast.finding import Findings, Occurrence
from cli.forecast.prediction.forecast import Forecast
from controller.add_ons.node_health.planning.plan import request_name
from controller.eviction.planning.expired_requests import has_missed_deadline
from rules.model.api import EvictionRequest
from rules.model.lifecycle.request_metadata import allows_default_evictor, deadline_of

FINDINGS: Final = Findings()


@FINDINGS.note("expired-request")
def _expired_requests(forecast: Forecast) -> Iterator[Occurrence]:
    """Kubernetes' own controller would evict the pod of a failed request.

    The request has missed its deadline, and that controller knows no deadlines.

    Remedy: Before you turn that controller on, withdraw all requests for the pod, the one with the
    earliest deadline last.
    See docs/native-api.md#before-you-turn-on-the-upstream-controller.
    """
    state = forecast.state
    running = {(pod.key.namespace, pod.metadata.uid) for pod in forecast.pods if pod.is_active}
    for request in state.requests:
        target = request.spec.target.pod
        if target is None or (request.metadata.namespace, target.uid) not in running:
            continue
        # Node health still wants the pod gone. It withdraws its request when the node recovers.
        is_wanted = request.metadata.name == request_name(target.uid)
        if is_wanted or not _is_expired(request, state.context.now):
            continue
        yield Occurrence(
            f"{request.metadata.namespace}/EvictionRequest/{request.metadata.name}",
            "has missed its deadline, but would evict its pod if you turned on Kubernetes' own "
            "eviction controller",
            "before you do that, withdraw all requests for the pod, the one with the earliest "
            "deadline last",
        )


def _is_expired(request: EvictionRequest, now: datetime) -> bool:
    """The gate holds the upstream evictor for a request that does not allow the default evictor."""
    is_overdue = has_missed_deadline(request) or (deadline_of(request) or now) < now
    return is_overdue and allows_default_evictor(request)
