"""Predict for a dry run which workloads will have no ready pod, as ``usher check`` does."""

from collections.abc import Sequence

from cli.drain.spec import DrainSpec
from cli.forecast.prediction.forecast import Forecast, forecast_drain
from cli.forecast.prediction.outages import Outage, find_outages
from cli.forecast.preflight.results import PreflightResult
from cli.forecast.reading.drain import read_for_outages
from cli.forecast.reading.preflight import explain_denials
from cli.forecast.state import ClusterState
from cli.terminal.log_lines import echo_inert
from cluster.client import Cluster
from cluster.failures import Forbidden
from drain.disruption.workload_protection import is_service
from drain.objects.key import Key
from rules.text.texts import printable


async def predict_outages(
    cluster: Cluster,
    state: ClusterState,
    spec: DrainSpec,
    results: Sequence[PreflightResult],
    forecast: Forecast | None,
) -> list[Outage]:
    """Pass a ``forecast`` that has all pods and nodes, to save reading them again."""
    pods = [each.pod for each in results if not (each.is_skipped or each.is_kept)]
    if not any(is_service(pod.workload, pod.spec.restart_policy) for pod in pods):
        return []
    if (forecast := forecast or await _read_forecast(cluster, state, spec)) is None:
        return []
    # The forecast drains whole nodes, but the command may evict only some of their pods.
    evicted = {pod.key for pod in pods}
    return [
        each
        for each in find_outages(forecast)
        if evicted >= {pod.key for pod in forecast.replicas[Key(each.namespace, each.workload)]}
    ]


async def _read_forecast(cluster: Cluster, state: ClusterState, spec: DrainSpec) -> Forecast | None:
    denials: list[Forbidden] = []
    try:
        state = await read_for_outages(cluster, state, denials, is_node_drain=spec.is_node_drain)
        forecast, causes = forecast_drain(state, spec.nodes, None), explain_denials(denials)
    except ImportError:  # a lazy import shows that the installation is broken
        raise
    except Exception as failure:  # noqa: BLE001 - no object elsewhere may fail a dry run
        forecast, causes = None, [str(failure) or repr(failure)]
    for cause in causes:
        echo_inert(printable(f"Unknown: whether a workload goes down: {cause}"), err=True)
    return forecast
