"""The gate's Prometheus metrics."""

from typing import Final

from prometheus_client import CollectorRegistry

from cluster.process.metrics import MetricFactory

_PREFIX: Final = "usher_webhook_gate_"
_BUCKETS: Final = (1, 5, 15, 60, 300, 900, 1800, 3600, 7200, 14400)
"""Seconds: from an instant responder to ten that each time out."""


class GateMetrics:
    def __init__(self, registry: CollectorRegistry) -> None:
        new = MetricFactory(registry, _PREFIX)
        self.calls = new.counter(
            "calls", "Calls of pods/eviction, by answer and reason.", "answer", "reason"
        )
        self.held = new.gauge(
            "held_pods",
            "Pods held for their PDB or their responders. Every replica reports all of them.",
        )
        self.longest_hold = new.gauge("longest_hold_seconds", "Age of the oldest of those holds.")
        self.waiting = new.gauge(
            "waiting_pods", "Pods that a policy's wait holds. Every replica reports all of them."
        )
        self.longest_wait = new.gauge(
            "longest_wait_seconds",
            "Age of the oldest atMost timeout of a pod that a policy holds, for any tool.",
        )
        self.hold_write_failures = new.counter(
            "hold_write_failures",
            "Failed writes of an EvictionHold, by kind of failure. Without it, no limit runs.",
            "kind",
        )
        self.waits_expired = new.counter(
            "waits_expired", "Holds by a policy's wait that ended at its limit."
        )
        self.holds = new.histogram(
            "hold_seconds",
            "Time from the first held call until the responders finished.",
            buckets=_BUCKETS,
        )
        self.reading_failures = new.counter(
            "reading_failures",
            "Lists and watches that failed, by resource and kind; Silent: a watch has stalled.",
            "resource",
            "kind",
        )
        self.events = new.counter("events", "Kubernetes Events about pods.", "result")
