"""The surge responder's Prometheus metrics."""

from typing import Final

from prometheus_client import CollectorRegistry

from cluster.process.metrics import MetricFactory
from controller.add_ons.surge.model import FailureReason
from controller.metrics import PREFIX

_BUCKETS: Final = (5.0, 10.0, 20.0, 30.0, 60.0, 120.0, 180.0, 300.0, 600.0, 900.0)
"""Histogram buckets, up to the longest ``--surge-timeout``."""


class SurgeMetrics:
    def __init__(self, registry: CollectorRegistry) -> None:
        new = MetricFactory(registry, PREFIX)
        self.running = new.gauge(
            "surge_deployments",
            "Deployments whose replica count surge has yet to restore; from the leader.",
        )
        self.ready_seconds = new.histogram(
            "surge_ready_seconds", "Time until a replacement pod was available.", buckets=_BUCKETS
        )
        self.given_up = new.counter(
            "surge_given_up",
            "Pods for which surge gave up, by reason.",
            "reason",
        )
        for reason in FailureReason:
            self.given_up.labels(reason)
