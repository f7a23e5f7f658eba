"""Options that set how fast pods are evicted from failed nodes."""

from datetime import timedelta
from typing import Annotated, TypeAlias

from pydantic import Field

from cli.command_line.durations import Duration
from cli.command_line.model import Option, Options
from controller.add_ons.node_health.planning.zones import DEFAULTS, ZoneRateLimits

_NodesPerSecond: TypeAlias = Annotated[float, Field(ge=0, le=1000)]


class NodeEvictionRateOptions(Options):
    """kube-controller-manager's node eviction rate flags, plus ``--node-health-lead``."""

    node_eviction_rate: Annotated[
        _NodesPerSecond, Option("Nodes per second to evict in a zone.")
    ] = DEFAULTS.eviction_rate
    secondary_node_eviction_rate: Annotated[
        _NodesPerSecond, Option("Nodes per second in a partly disrupted zone of a large cluster.")
    ] = DEFAULTS.secondary_eviction_rate
    unhealthy_zone_threshold: Annotated[
        float,
        Field(gt=0, le=1),
        Option("Fraction of unhealthy nodes at which a zone is partly disrupted."),
    ] = DEFAULTS.unhealthy_zone_threshold
    large_cluster_size_threshold: Annotated[
        int, Field(ge=0), Option("Up to this many nodes, evictions stop in partly disrupted zones.")
    ] = DEFAULTS.large_cluster_size_threshold
    node_health_lead: Annotated[
        timedelta,
        Option(
            "For pods with responders, request eviction this long before tolerationSeconds ends.",
            type=Duration(),
        ),
    ] = timedelta()

    def limits(self) -> ZoneRateLimits:
        return ZoneRateLimits(
            eviction_rate=self.node_eviction_rate,
            secondary_eviction_rate=self.secondary_node_eviction_rate,
            unhealthy_zone_threshold=self.unhealthy_zone_threshold,
            large_cluster_size_threshold=self.large_cluster_size_threshold,
        )
