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

type _Series = dict[tuple[str, ...], Counter]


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

    def __init__(
        self, new: MetricFactory, name: str, subject: str, *labels: str, reserved: str | None = None
    ) -> None:
        """``subject`` begins the metric's description. ``labels`` must have few values.

        The series with the label value ``reserved`` have a limit of their own.
        """
        exception = (
            f" The series with `{reserved}` have such a limit of their own." if reserved else ""
        )
        # Prometheus gives the label `namespace` to the pod that it scrapes.
        self._counter = new.counter(
            name,
            f"{subject}, by the object's namespace. After {MAX_SERIES:,} "
            f"series, further namespaces count as {OTHER_NAMESPACES}.{exception}",
            *labels,
            "resource_namespace",
        )
        self._reserved = reserved
        self._series: _Series = {}
        self._reserved_series: _Series = {}

    def count(self, namespace: str, *labels: str) -> None:
        """``namespace`` is "" for a cluster-scoped object."""
        known = self._reserved_series if self._reserved in labels else self._series
        series = known.get((*labels, namespace)) or self._add_series(known, namespace, *labels)
        series.inc()

    def _add_series(self, known: _Series, namespace: str, *labels: str) -> Counter:
        if len(known) >= MAX_SERIES or (namespace and not is_dns_label(namespace)):
            namespace = OTHER_NAMESPACES
        series = known[*labels, namespace] = self._counter.labels(*labels, namespace)
        return series


def register_process_metrics(registry: CollectorRegistry) -> None:
    new = MetricFactory(registry, "usher_")
    build = new.gauge("build_info", "Always 1. The labels hold the versions.", "version", "python")
    build.labels(VERSION, python_version()).set(1)
    ProcessCollector(registry=registry)
