"""Prometheus helpers that the webhook, the controller and the certificate agent share."""

from collections.abc import Sequence
from platform import python_version
from typing import NamedTuple

from prometheus_client import CollectorRegistry, Counter, Gauge, Histogram, ProcessCollector

from cluster.release import VERSION


class MetricFactory(NamedTuple):
    """Creates metrics in one registry, with a common name prefix."""

    registry: CollectorRegistry
    prefix: str

    def counter(self, name: str, text: str, *labels: str) -> Counter:
        return Counter(self.prefix + name, text, labels, registry=self.registry)

    def gauge(self, name: str, text: str, *labels: str) -> Gauge:
        return Gauge(self.prefix + name, text, labels, registry=self.registry)

    def histogram(self, name: str, text: str, *labels: str, buckets: Sequence[float]) -> Histogram:
        return Histogram(self.prefix + name, text, labels, buckets=buckets, registry=self.registry)


def register_process_metrics(registry: CollectorRegistry) -> None:
    new = MetricFactory(registry, "usher_")
    build = new.gauge("build_info", "Always 1. The labels hold the versions.", "version", "python")
    build.labels(VERSION, python_version()).set(1)
    ProcessCollector(registry=registry)
