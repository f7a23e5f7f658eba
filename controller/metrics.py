"""The counters, gauges and histograms of one controller process.

To bound the number of series, no label holds a user or object name other than a namespace or zone.
"""

from datetime import datetime
from functools import cache
from typing import Final

from prometheus_client import Counter, disable_created_metrics

from cluster.process.containment import ContainedRegistry
from cluster.process.metrics import MetricFactory, register_process_metrics
from controller.eviction.planning import measurements
from controller.eviction.planning.measurements import REASONS, OutcomeLabel, ResponderLabel
from rules.model.api import Eviction
from rules.model.lifecycle.states import PROCESSED

PREFIX: Final = "usher_controller_"
_BUCKETS: Final = (0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1.0, 5.0, 10.0, 60.0)
_LONG_BUCKETS: Final = (
    *(1.0, 5.0, 15.0, 30.0, 60.0, 120.0, 300.0, 600.0, 1200.0),
    *(2400.0, 3600.0, 7200.0, 14400.0, 28800.0, 86400.0),
)
"""Histogram buckets for evictions and turns. One is the 20-minute heartbeat timeout."""


class Metrics:
    def __init__(self) -> None:
        # The *_created series would only add noise.
        disable_created_metrics()  # type: ignore[no-untyped-call]
        self.registry = ContainedRegistry()
        new = MetricFactory(self.registry, PREFIX)
        self.writes = new.counter(
            "writes", "Writes to the API server.", "resource", "subresource", "result"
        )
        self.failures = new.counter(
            "failures", "Work queue items that failed and are retried.", "work", "kind"
        )
        self.reading_failures = new.counter(
            "reading_failures",
            "Lists and watches that failed, by resource and kind; Silent: a watch has stalled.",
            "resource",
            "kind",
        )
        self.requests = new.counter(
            "api_requests",
            "Requests to API servers, by HTTP status; <error>: no response.",
            "verb",
            "resource",
            "code",
        )
        self.request_seconds = new.histogram(
            "api_request_seconds",
            "Time until an API request got its response headers or failed.",
            "verb",
            "resource",
            buckets=_BUCKETS,
        )
        self.ended = new.counter(
            "evictions_ended",
            "Evictions that this process has ended, by the reason of the condition that is True.",
            "reason",
        )
        self.eviction_seconds = new.histogram(
            "eviction_duration_seconds",
            "Time from the creation of an Eviction to its end, by the API server's time.",
            "outcome",
            buckets=_LONG_BUCKETS,
        )
        self.turn_seconds = new.histogram(
            "responder_turn_seconds",
            "Time from the start of a responder to the end of its turn, by the API server's time.",
            "responder",
            "outcome",
            buckets=_LONG_BUCKETS,
        )
        self.waits = new.histogram(
            "queue_wait_seconds",
            "Time that a due item waited for a worker.",
            "work",
            buckets=_BUCKETS,
        )
        self.works = new.histogram(
            "work_seconds", "Time spent on one work queue item.", "work", buckets=_BUCKETS
        )
        self.refused_writes = new.counter(
            "planned_writes_refused",
            "Planned writes that Usher's own rules rejected. Each is a bug.",
        )
        self.failed_evictions = Counter(
            "imperative_eviction_responder_controller_failed_evictions",
            "Evictions whose pod the API server has refused to evict at least once.",
            registry=self.registry,
        )
        self.events = new.counter(
            "events", "Kubernetes Events by result. The writes metric excludes them.", "result"
        )
        self.clock_ahead = new.gauge(
            "clock_ahead_seconds",
            "How far the clock is ahead of the API server's, to about a second.",
        )
        self.lease_held = new.gauge(
            "lease_held", "1 while this process is the leader, 0 on a standby."
        )
        self.stood_down = new.gauge(
            "stood_down", "1 while this process leaves Evictions to Kubernetes' own controller."
        )
        self.paused = new.gauge("paused", "1 on the leader while the controller is paused.")
        register_process_metrics(self.registry)
        # Looking up a series costs more than updating it.
        self._request_counter = cache(self.requests.labels)
        self._request_timer = cache(self.request_seconds.labels)
        self._initialize_series()

    def _initialize_series(self) -> None:
        """Export known series as 0, so that ``increase()`` sees their first increment."""
        for reason in REASONS:
            self.ended.labels(reason)
        for outcome in OutcomeLabel:
            self.eviction_seconds.labels(outcome)
        for kind in ResponderLabel:
            for state in sorted(PROCESSED):
                self.turn_seconds.labels(kind, state.lower())

    def observe_api_request(self, verb: str, resource: str, code: str, seconds: float) -> None:
        self._request_counter(verb, resource, code).inc()
        self._request_timer(verb, resource).observe(seconds)

    def observe_status_update(self, before: Eviction, after: Eviction, now: datetime) -> None:
        """Update the metrics for the responder turns and the Eviction that a status write ended."""
        for turn in measurements.measure_turns(before.status, after.status, now):
            if turn.took is not None:
                series = self.turn_seconds.labels(turn.kind, turn.state.lower())
                series.observe(turn.took.total_seconds())
        if (end := measurements.measure_eviction(before, after)) is not None:
            self.ended.labels(end.reason).inc()
            if end.took is not None:
                self.eviction_seconds.labels(end.outcome).observe(end.took.total_seconds())
