"""The gate's Prometheus metrics."""

from typing import Final

from prometheus_client import CollectorRegistry, Counter, Gauge, Histogram

_PREFIX: Final = "usher_webhook_gate_"
_BUCKETS: Final = (1, 5, 15, 60, 300, 900, 1800, 3600, 7200, 14400)
"""Seconds: from an instant responder to ten that each time out."""


class GateMetrics:
    def __init__(self, registry: CollectorRegistry) -> None:
        self.calls = Counter(
            f"{_PREFIX}calls",
            "Calls of pods/eviction, by answer and reason.",
            ("answer", "reason"),
            registry=registry,
        )
        self.held = Gauge(
            f"{_PREFIX}held_pods",
            "Pods held for a slot or for their responders. Every replica reports all of them.",
            registry=registry,
        )
        self.longest_hold = Gauge(
            f"{_PREFIX}longest_hold_seconds",
            "Age of the oldest current hold.",
            registry=registry,
        )
        self.holds = Histogram(
            f"{_PREFIX}hold_seconds",
            "Time from the first held call until the responders finished.",
            buckets=_BUCKETS,
            registry=registry,
        )
        self.reading_failures = Counter(
            f"{_PREFIX}reading_failures",
            "Lists and watches that failed, by resource and kind of failure.",
            ("resource", "kind"),
            registry=registry,
        )
        self.events = Counter(
            f"{_PREFIX}events", "Kubernetes Events about pods.", ("result",), registry=registry
        )
