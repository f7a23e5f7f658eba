"""Prometheus helpers that the webhook, the controller and the certificate agent share."""

from collections.abc import Sequence
from platform import python_version
from typing import Final, NamedTuple

from prometheus_client import CollectorRegistry, Counter, Gauge, Histogram, ProcessCollector

from cluster.release import VERSION
from rules.text.formats import is_dns_label

MAX_SERIES: Final = 2000
OTHER_NAMESPACES: Final = "(other)"
"""No namespace can have this name."""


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


class NamespaceCounter:
    """Counts in each namespace, in a bounded number of series."""

    def __init__(self, new: MetricFactory, name: str, subject: str, *labels: str) -> None:
        """``subject`` begins the metric's description. ``labels`` must have few values."""
        # Prometheus gives the label `namespace` to the pod that it scrapes.
        self._counter = new.counter(
            name,
            f"{subject}, by the object's namespace. After {MAX_SERIES:,} "
            f"series, further namespaces count as {OTHER_NAMESPACES}.",
            *labels,
            "resource_namespace",
        )
        self._series: dict[tuple[str, ...], Counter] = {}

    def count(self, namespace: str, *labels: str) -> None:
        """``namespace`` is "" for a cluster-scoped object."""
        series = self._series.get((*labels, namespace)) or self._add_series(namespace, *labels)
        series.inc()

    def _add_series(self, namespace: str, *labels: str) -> Counter:
        if len(self._series) >= MAX_SERIES or (namespace and not is_dns_label(namespace)):
            namespace = OTHER_NAMESPACES
        series = self._series[*labels, namespace] = self._counter.labels(*labels, namespace)
        return series


def register_process_metrics(registry: CollectorRegistry) -> None:
    new = MetricFactory(registry, "usher_")
    build = new.gauge("build_info", "Always 1. The labels hold the versions.", "version", "python")
    build.labels(VERSION, python_version()).set(1)
    ProcessCollector(registry=registry)
