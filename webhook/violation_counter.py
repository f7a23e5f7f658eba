"""Count violations in each namespace, in a bounded number of series."""

from typing import Final

from prometheus_client import Counter

from cluster.process.metrics import MetricFactory
from rules.text.formats import is_dns_label

MAX_SERIES: Final = 2000
OTHER_NAMESPACES: Final = "(other)"
"""No namespace can have this name."""


class ViolationCounter:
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
