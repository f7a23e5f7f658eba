"""Node health's Prometheus metrics, labeled by zone."""

from collections.abc import Callable, Iterator, Mapping
from datetime import datetime
from typing import Final

from prometheus_client import CollectorRegistry
from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from cluster.process.metrics import MetricFactory
from controller.add_ons.node_health.planning.plan import NodeHealthPlan
from controller.add_ons.node_health.planning.zones import Zone, ZoneState
from controller.metrics import PREFIX

_NODE_HEALTH: Final = f"{PREFIX}node_health_"
_ZONE: Final = ("region", "zone")
"""The labels of per-zone series. They are empty for nodes without topology labels."""


class NodeMetrics:
    def __init__(self, registry: CollectorRegistry) -> None:
        new = MetricFactory(registry, _NODE_HEALTH)
        self.turns = new.counter(
            "turns",
            "Rate-limited batches of EvictionRequests, each for the pods of one failed node.",
            *_ZONE,
        )
        self.asked = new.counter(
            "evictions_requested",
            "EvictionRequests created for pods on failed or tainted nodes.",
            *_ZONE,
        )
        self.withdrawn = new.counter(
            "evictions_withdrawn",
            "EvictionRequests withdrawn after a node recovered or all nodes failed.",
            *_ZONE,
        )
        self.overdue = new.counter(
            "pods_deleted",
            "Pods of failed nodes that were deleted after the node health deadline.",
            *_ZONE,
        )
        self.dry_run = new.gauge(
            "dry_run", "1 in a dry run, which counts evictions without requesting them."
        )


class ZoneCollector(Collector):
    """Exports each zone's health and rate limiter state as metrics, on the leader only."""

    def __init__(
        self, plan: Callable[[], NodeHealthPlan | None], now: Callable[[], datetime]
    ) -> None:
        """Create a collector that calls ``plan`` at each scrape for the zones' current state."""
        self._plan = plan
        self._now = now

    def collect(self) -> Iterator[Metric]:
        plan = self._plan()
        statuses = plan.status.zones if plan else {}
        states = GaugeMetricFamily(
            f"{_NODE_HEALTH}zone_state",
            "1 for the state that the zone is in, 0 for the others; from the leader.",
            labels=(*_ZONE, "state"),
        )
        for zone, status in statuses.items():
            for state in ZoneState:
                states.add_metric((*zone, state), float(status.state is state))
        yield states
        yield _zone_gauge(
            "zone_nodes",
            "Nodes in the zone; from the leader.",
            {z: s.nodes for z, s in statuses.items()},
        )
        yield _zone_gauge(
            "zone_unhealthy_fraction",
            "Fraction of unhealthy nodes; from the leader.",
            {z: s.unhealthy_fraction for z, s in statuses.items()},
        )
        yield _zone_gauge(
            "zone_eviction_rate",
            "Nodes per second that may be evicted, 0: none; from the leader.",
            {z: s.rate for z, s in statuses.items()},
        )
        yield _zone_gauge(
            "zone_budget",
            "Tokens in the zone's rate limiter, from 0 to 1; from the leader.",
            {z: b.tokens for z, b in plan.token_buckets.items()} if plan else {},
        )
        yield _zone_gauge(
            "zone_queue_length",
            "Failed nodes that wait for the rate limiter; from the leader.",
            {z: len(q) for z, q in plan.queues.items()} if plan else {},
        )
        yield GaugeMetricFamily(
            f"{_NODE_HEALTH}cluster_down",
            "1 while all nodes are unhealthy, which suspends evictions; from the leader.",
            value=float(plan.status.is_down) if plan else None,
        )
        age = (self._now() - plan.oldest).total_seconds() if plan and plan.oldest else 0.0
        yield GaugeMetricFamily(
            f"{_NODE_HEALTH}oldest_request_seconds",
            "Age of the oldest node health request whose pod is not terminating yet, or 0 if "
            "there is none; from the leader.",
            value=max(age, 0.0) if plan else None,
        )


def _zone_gauge(name: str, text: str, values: Mapping[Zone, float]) -> Metric:
    family = GaugeMetricFamily(_NODE_HEALTH + name, text, labels=_ZONE)
    for zone, value in values.items():
        family.add_metric(tuple(zone), value)
    return family
