"""Count the violations of each guard in each namespace, in a bounded number of series."""

from typing import Final

from prometheus_client import Counter

from cluster._process.metrics import MetricFactory
from rules._text.formats import is_dns_label

MAX_SERIES: Final = 2000
OTHER_NAMESPACES: Final = "(other)"
"""No namespace can have this name."""


class GuardViolationCounter:
    def __init__(self, new: MetricFactory) -> None:
        # Prometheus gives the label `namespace` to the pod that it scrapes.
        self._counter = new.counter(
            "guard_violations",
            f"Guard violations in any mode, by the object's namespace. After {MAX_SERIES:,} "
            f"series, further namespaces count as {OTHER_NAMESPACES}.",
            "guard",
            "resource_namespace",
        )
        self._series: dict[tuple[str, str], Counter] = {}

    def count(self, guard: str, namespace: str) -> None:
        series = self._series.get((guard, namespace)) or self._add_series(guard, namespace)
        series.inc()

    def _add_series(self, guard: str, namespace: str) -> Counter:
        if len(self._series) >= MAX_SERIES or not is_dns_label(namespace):
            namespace = OTHER_NAMESPACES
        series = self._series[guard, namespace] = self._counter.labels(guard, namespace)
        return series
