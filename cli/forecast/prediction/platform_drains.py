"""Which pods a node's platform evicts, and in which order. No I/O."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from msgspec import structs

from cli.forecast.prediction.forecast import Forecast, pods_with_context
from cli.forecast.prediction.nodes import pods_by_node
from cli.forecast.prediction.platforms import Platform, find_skips
from cli.forecast.prediction.pods import PodForecast, forecast_pod
from cli.forecast.preflight.results import check_pod
from cli.forecast.state import ClusterState
from drain.objects.pod import Pod


class NodeDrain(NamedTuple):
    node: str
    platform: Platform | None
    """None for a node of no known platform, which is drained as by ``kubectl drain``."""
    groups: Sequence[Sequence[PodForecast]]
    """The first eviction call for a group is made when the previous one is gone."""


def node_drains(forecast: Forecast) -> Iterator[NodeDrain]:
    """Yield the drain of each checked node, once for each of its platforms."""
    platforms = forecast.platforms
    grouping = {name for name, found in platforms.items() if any(each.group for each in found)}
    daemons = (pod for pod in forecast.pods if pod.is_daemon and pod.spec.node_name in grouping)
    evictions = [*forecast.evictions, *_forecast_daemons(daemons, forecast.state)]
    for name, pods in pods_by_node(evictions, ()):
        if not platforms.get(name):
            yield NodeDrain(name, None, [pods])
        for platform in platforms.get(name, ()):
            yield NodeDrain(name, platform, _groups(platform, pods))


def doubtful_holds(forecast: Forecast) -> Iterator[tuple[PodForecast, Platform]]:
    """Yield each protected pod whose platform may remove its node without a drain."""
    for each in forecast.evictions:
        for platform in forecast.platforms.get(each.pod.spec.node_name, ()):
            if platform.drain_setting and each.is_protected:
                yield each, platform


def _groups(platform: Platform, pods: Iterable[PodForecast]) -> list[list[PodForecast]]:
    evicted = [each for each in pods if not find_skips(each.pod, [platform])]
    if platform.group is None:
        return [[each for each in evicted if not each.pod.is_daemon]]
    groups = defaultdict[tuple[bool, ...], list[PodForecast]](list)
    for each in evicted:
        groups[platform.group(each.pod)].append(each)
    return [groups[key] for key in sorted(groups)]


def _forecast_daemons(pods: Iterable[Pod], state: ClusterState) -> Iterator[PodForecast]:
    """The preflight skips a DaemonSet's pod, but the gate holds it like a pod without an owner."""
    without_pdbs = replace(state, context=replace(state.context, budgets=()))
    for pod, context in pods_with_context(without_pdbs, pods, {}):
        metadata = structs.replace(pod.metadata, owner_references=())
        ownerless = structs.replace(pod, metadata=metadata)
        forecast = forecast_pod(check_pod(ownerless, context), context, state)
        yield forecast._replace(declared=forecast.declared._replace(pod=pod))
