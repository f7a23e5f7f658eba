"""Metrics that are computed from the informer caches and the work queue at scrape time.

Only the leader exports cluster state, so sums over all replicas are correct.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from datetime import datetime, timedelta
from heapq import nlargest
from time import monotonic
from typing import Final

from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from cluster.resources import EVICTION_REQUESTS, EVICTIONS, PODS
from controller.eviction.caches import InformerCaches
from controller.eviction.compression import CompressedObject, metrics_summary
from controller.eviction.planning.measurements import WaitReasonLabel, wait_reason_label
from controller.eviction.routing import target_uid
from controller.metrics import PREFIX
from drain.hold.clock import running_waits
from rules.model.api import ConditionType, Eviction, Intent, ResponderState
from rules.model.hold_record import EvictionHold
from rules.model.lifecycle.turns import find_active_responder
from rules.model.policies import WAIT_RESPONDER

MAX_OLDEST: Final = 100
"""The limit on eviction age series, for clusters with thousands of namespaces."""


class StateCollector(Collector):
    """Exports the state of the watches, the work queue and the cached objects."""

    def __init__(
        self,
        view: InformerCaches,
        *,
        queue: Callable[[], tuple[int, int]],
        heard: Callable[[], dict[str, float]],
        now: Callable[[], datetime],
        leads: Callable[[], bool],
        hold_of: Callable[[str, str], EvictionHold | None],
    ) -> None:
        """Create a collector that reads the informer caches and the work queue at each scrape.

        ``queue`` returns the numbers of due and delayed items, ``heard`` each resource's last watch
        activity on the monotonic clock, and ``now`` the API server's time.
        """
        self._cache = view
        self._queue = queue
        self._last_activity = heard
        self._now = now
        self._is_leader = leads
        self._hold_of = hold_of

    def collect(self) -> Iterator[Metric]:
        yield self._watch_age_metric()
        if self._is_leader():
            yield from self._queue_metrics()
            yield self._cache_size_metric()
            yield from self._eviction_metrics()
            yield from self._eviction_age_metrics()
            yield self._request_intent_metric()

    def _watch_age_metric(self) -> Metric:
        now = monotonic()
        ages = {resource: now - time for resource, time in self._last_activity().items()}
        text = "Time since the last list or watch activity for the resource."
        return _gauge_by_label(f"{PREFIX}watch_age_seconds", text, "resource", ages)

    def _queue_metrics(self) -> Iterator[Metric]:
        ready, delayed = self._queue()
        yield _plain_gauge("queue_depth", "Due work queue items; from the leader.", ready)
        yield _plain_gauge("queue_delayed", "Delayed work queue items; from the leader.", delayed)

    def _cache_size_metric(self) -> Metric:
        caches = self._cache
        sizes = {
            PODS.name: len(caches.pods),
            EVICTIONS.name: len(caches.evictions),
            EVICTION_REQUESTS.name: len(caches.requests),
        }
        text = "Objects in each replica's informer caches; from the leader."
        return _gauge_by_label(f"{PREFIX}stored_objects", text, "resource", sizes)

    def _eviction_metrics(self) -> Iterator[Metric]:
        outcomes: Counter[str] = Counter()
        states: Counter[str] = Counter(dict.fromkeys(ResponderState, 0))
        for entry in self._cache.evictions:
            summary = metrics_summary(entry.kept)
            outcomes[_OUTCOMES[summary.outcome]] += 1
            states.update(summary.states)
        yield _gauge_by_label(
            f"{PREFIX}evictions", "Evictions by state; from the leader.", "state", outcomes
        )
        yield _gauge_by_label(
            "evictionrequest_controller_responder_state",
            "Target responders of all Evictions by state; from the leader.",
            "state",
            states,
        )
        yield GaugeMetricFamily(
            "evictionrequest_controller_target_responders",
            "Target responders of all Evictions; from the leader.",
            value=states.total(),
        )

    def _eviction_age_metrics(self) -> Iterator[Metric]:
        """Yield the ages of the oldest active Evictions and responder turn, for alerts."""
        active = [
            (entry.key.namespace, entry.kept)
            for entry in self._cache.evictions
            if not isinstance(entry.kept, CompressedObject)
        ]
        oldest = GaugeMetricFamily(
            f"{PREFIX}oldest_active_eviction_seconds",
            "Age of the oldest active Eviction, by namespace and reason for waiting."
            " Time under a wait policy does not count."
            f" Limited to {MAX_OLDEST} series; from the leader.",
            labels=("target_namespace", "reason"),
        )
        for (namespace, reason), age in self._oldest_eviction_ages(active):
            oldest.add_metric((namespace, reason), age.total_seconds())
        yield oldest
        now = self._now()
        turns = (find_active_responder(eviction.status) for _, eviction in active)
        starts = (turn.start_time for turn in turns if turn and turn.start_time)
        yield _plain_gauge(
            "oldest_active_responder_seconds",
            "Age of the longest-running responder turn; from the leader.",
            max(((now - start).total_seconds() for start in starts), default=0.0),
        )

    def _oldest_eviction_ages(
        self, active: Iterable[tuple[str, Eviction]]
    ) -> Iterable[tuple[tuple[str, WaitReasonLabel], timedelta]]:
        """Return the oldest Eviction's age for each namespace and waiting reason."""
        now = self._now()
        ages: dict[tuple[str, WaitReasonLabel], timedelta] = {}
        for namespace, eviction in active:
            if (start := self._due_since(namespace, eviction)) is not None:
                labels = namespace, wait_reason_label(eviction)
                ages[labels] = max(now - start, ages.get(labels, timedelta()))
        return nlargest(MAX_OLDEST, ages.items(), key=lambda each: each[1])

    def _due_since(self, namespace: str, eviction: Eviction) -> datetime | None:
        """Return when an Eviction was created or its wait ended; None while a policy holds it."""
        turn = find_active_responder(eviction.status)
        if turn and turn.responder == WAIT_RESPONDER:
            return None
        hold = self._hold_of(namespace, target_uid(eviction))
        if hold and any(running_waits([hold], self._now())):
            return None
        reports = eviction.status.responders
        waited = next(
            (each.completion_time for each in reports if each.name == WAIT_RESPONDER), None
        )
        return waited or eviction.metadata.creation_timestamp

    def _request_intent_metric(self) -> Metric:
        intents: Counter[str] = Counter(dict.fromkeys(Intent, 0))
        intents.update(
            intent if (intent := metrics_summary(entry.kept).intent) in tuple(Intent) else "other"
            for entry in self._cache.requests
        )
        name = "evictionrequest_controller_requester_intent"
        return _gauge_by_label(
            name, "EvictionRequests by intent; from the leader.", "intent", intents
        )


_OUTCOMES: Final = {
    "": "active",
    str(ConditionType.TARGET_EVICTED): "evicted",
    str(ConditionType.FAILED): "failed",
}
"""The ``state`` label for each final condition type."""


def _plain_gauge(name: str, text: str, value: float) -> Metric:
    return GaugeMetricFamily(PREFIX + name, text, value=value)


def _gauge_by_label(name: str, text: str, label: str, values: Mapping[str, float]) -> Metric:
    family = GaugeMetricFamily(name, text, labels=(label,))
    for label_value, value in values.items():
        family.add_metric((str(label_value),), value)
    return family
