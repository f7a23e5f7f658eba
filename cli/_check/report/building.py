"""Build the report from a cluster's state. No I/O."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator
from datetime import timedelta
from typing import TypeVar

from cli._check.catalog import FINDINGS
from cli._check.findings.installation import describe_installation
from cli._check.forecast import Forecast, forecast_drain
from cli._check.nodes import node_report, pods_by_node
from cli._check.pods import PodForecast
from cli._check.reading.state import ClusterState
from cli._check.report.model import (
    NodeReport,
    Outcome,
    Problem,
    Report,
    WorkloadReport,
    worst_outcome,
)
from cli._check.report.verdict import build_verdict
from cli._check.stops import Stop

_RowT = TypeVar("_RowT", WorkloadReport, NodeReport)


def build_report(
    state: ClusterState, nodes: Collection[str] = (), limit: timedelta | None = None
) -> Report:
    """Report the pods on ``nodes``, which are drained together, or else on each node in turn."""
    forecast = forecast_drain(state, nodes, limit)
    found = list(_find_all(forecast))
    return Report(
        state.context.now,
        describe_installation(state),
        tuple(_unless_unknown(each, state) for each in _workload_reports(forecast.evictions)),
        tuple(_unless_unknown(each, state) for each in _node_reports(forecast)),
        tuple(each for each in found if not FINDINGS[each.name].is_note),
        tuple(each for each in found if FINDINGS[each.name].is_note),
        state.is_installed,
        build_verdict(forecast),
    )


def _unless_unknown(row: _RowT, state: ClusterState) -> _RowT:
    is_unknown = row.outcome is Outcome.EVICTED and not state.are_protections_known
    return row._replace(outcome=Outcome.UNKNOWN) if is_unknown else row


def _find_all(forecast: Forecast) -> Iterator[Problem]:
    """Yield each distinct message of a finding once, with all of its subjects."""
    for finding in FINDINGS.values():
        subjects: defaultdict[tuple[str, str], dict[str, None]] = defaultdict(dict)
        for each in finding.find(forecast):
            subjects[each.message, each.remedy][each.subject] = None
        for (message, remedy), names in subjects.items():
            yield Problem(finding.name, tuple(names), message, remedy)


def _node_reports(forecast: Forecast) -> Iterator[NodeReport]:
    stops = defaultdict[str, list[Stop]](list)
    for each in forecast.stops:
        stops[each.node].append(each)
    for name, pods in pods_by_node(forecast.evictions, {*forecast.selection, *stops}):
        yield node_report(name, pods, stops[name])


def _workload_reports(forecasts: Iterable[PodForecast]) -> Iterator[WorkloadReport]:
    workloads: defaultdict[str, list[PodForecast]] = defaultdict(list)
    for each in forecasts:
        workloads[each.subject].append(each)
    for subject, pods in sorted(workloads.items(), key=lambda item: item[0].split("/", 1)):
        namespace, name = subject.split("/", 1)
        yield WorkloadReport(
            namespace,
            name,
            len(pods),
            Counter(protection for each in pods for protection in each.protections),
            worst_outcome(each.outcome for each in pods),
            max(each.wait + each.turns for each in pods),
        )
