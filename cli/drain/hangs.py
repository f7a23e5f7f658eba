"""Consult the forecast of ``usher check`` before a drain. It informs, and never stops the drain."""

import asyncio
from collections.abc import Iterable
from typing import Final

from cli.drain.own_controller import with_lost_controller
from cli.drain.spec import DrainSpec
from cli.forecast.drain_remarks import DrainRemarks
from cli.forecast.prediction.forecast import Forecast, forecast_drain
from cli.forecast.preflight.results import PreflightResult
from cli.forecast.reading.drain import DrainReading, read_for_drain
from cli.forecast.reading.preflight import explain_denials
from cli.forecast.state import ClusterState
from cli.terminal.log_lines import echo_inert
from cluster.client import Cluster
from rules.text.texts import printable

_READ_SECONDS: Final = 30
"""How long a slow API server can delay a real drain."""
_TOO_LARGE: Final = (
    "in a cluster of this size, only --dry-run=client judges whether replacements can start"
)


async def with_predicted_hangs(
    cluster: Cluster,
    state: ClusterState,
    spec: DrainSpec,
    results: tuple[PreflightResult, ...],
    *,
    is_dry_run: bool,
) -> tuple[tuple[PreflightResult, ...], Forecast | None]:
    """Add the forecast's remarks to ``results``, and print what it could not judge.

    Also return the forecast, if it has all pods and nodes.
    """
    try:
        async with asyncio.timeout(None if is_dry_run else _READ_SECONDS):
            reading = await read_for_drain(cluster, state, spec.nodes, is_dry_run=is_dry_run)
        forecast = forecast_drain(reading.state, spec.nodes, None)
        return _judge(reading, forecast, spec, results), forecast if reading.has_all_nodes else None
    except TimeoutError:
        _print_unknown(["the API server is too slow"])
    except ImportError:  # a lazy import shows that the installation is broken
        raise
    except Exception as failure:  # noqa: BLE001 - no object elsewhere in the cluster may stop a drain
        _print_unknown([str(failure) or repr(failure)])
    return results, None


def _judge(
    reading: DrainReading, forecast: Forecast, spec: DrainSpec, results: tuple[PreflightResult, ...]
) -> tuple[PreflightResult, ...]:
    waits_for_deletion = not spec.skip_wait and spec.grace_period != 0
    requested = [each for each in results if not each.is_kept]
    remarks = DrainRemarks(forecast, requested, waits_for_deletion=waits_for_deletion)
    _print_unknown(explain_denials(reading.denials))
    _print_unknown([_TOO_LARGE] if reading.is_too_large else remarks.doubts())
    judged = remarks.results()
    if reading.has_all_nodes:
        judged = with_lost_controller(judged, forecast, spec)
    by_pod = {each.pod.key: each for each in judged}
    return tuple(by_pod.get(each.pod.key, each) for each in results)


def _print_unknown(causes: Iterable[str]) -> None:
    for cause in causes:
        echo_inert(printable(f"Unknown: whether the drain will finish: {cause}"), err=True)
