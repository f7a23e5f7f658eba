"""The webhook's Prometheus metrics.

Label cardinality is bounded: unknown resources and subresources are counted as ``other``.
"""

from functools import cache
from typing import Final

from aiohttp.web import HTTPException
from prometheus_client import Counter, Histogram, disable_created_metrics

from cluster.process.containment import ContainedRegistry
from cluster.process.metrics import MetricFactory, NamespaceCounter, register_process_metrics
from rules.catalog import GUARDS
from rules.evaluate import Verdict
from rules.model.decode import KIND_SCHEMAS
from rules.model.request import STATUS
from rules.mutate import MutationResult
from rules.rule import Enforcement
from rules.rule_parts.grants import NEVER, Grants
from webhook.limits import ConnectionLimiter, OverloadedError
from webhook.response import decision
from webhook.review import Review, resource_plural
from webhook.tls import ServingCertificate

BUCKETS: Final = (0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0)
"""Upper bounds in seconds."""
VALIDATING: Final = "validating"
MUTATING: Final = "mutating"
GATE: Final = "gate"

_PREFIX: Final = "usher_webhook_"
_LABELS: Final = ("webhook", "operation", "resource", "subresource", "decision", "dry_run")
_OTHER: Final = "other"
_RESOURCES: Final = frozenset(resource_plural(kind) for _, _, kind in KIND_SCHEMAS)
_SUBRESOURCES: Final = ("", STATUS, "eviction")


class WebhookMetrics:
    def __init__(self) -> None:
        # The *_created series would double the output.
        disable_created_metrics()  # type: ignore[no-untyped-call]
        self.registry = ContainedRegistry()
        new = MetricFactory(self.registry, _PREFIX)
        self._requests = new.counter("requests", "Admission requests.", *_LABELS)
        # Created now, so that the error rate has a series before the first request.
        self._failed_requests = self._requests.labels("", "", "", "", "error", "false")
        self._durations = new.histogram(
            "request_duration_seconds",
            "Time from the end of the request headers to the response.",
            *_LABELS,
            buckets=BUCKETS,
        )
        self._violations = new.counter("violations", "Rule violations.", "rule", "enforcement")
        self._guard_violations = NamespaceCounter(
            new, "guard_violations", "Guard violations in any mode", "guard"
        )
        self._namespace_violations = NamespaceCounter(
            new,
            "namespace_violations",
            "Rule violations except in dry runs",
            "rule",
            "enforcement",
            reserved=Enforcement.DENY,
        )
        self._grant_expiry = new.gauge(
            "grant_expiry_timestamp_seconds",
            "End of each grant that has an `until`, in Unix time.",
            "grant",
        )
        self._mutations = new.counter("mutations", "Mutations applied.", "mutation")
        self._skipped_guards = new.counter(
            "guards_unanswered", "Guards and mutations skipped because a lookup failed.", "rule"
        )
        facts = new.counter("facts", "Lookups of cluster state by guards and mutations.", "source")
        self._cache_hits, self._lookups, self._failed_lookups = (
            facts.labels(source) for source in ("memory", "cluster", "failed")
        )
        self._recorded = new.counter(
            "recorded", "Reviews written to the --record file, or dropped.", "result"
        )
        self._errors = new.counter("errors", "Requests answered with an HTTP error.", "code")
        self._shed = new.counter(
            "shed", "Requests dropped or denied because too many were waiting."
        )
        self.events = new.counter(
            "events", "Kubernetes Events about pod updates and denied reports.", "result"
        )
        self.reload_failures = new.counter(
            "certificate_reload_failures", "New certificates that could not be used."
        )
        self._in_flight = new.gauge(
            "in_flight", "Requests waiting for their body or for the API server."
        )
        self._connections = new.gauge("connections", "Open connections.")
        self.clock_ahead = new.gauge(
            "clock_ahead_seconds",
            "How far the machine's clock is ahead of the API server's, whose time is used.",
        )
        self._not_before = new.gauge(
            "certificate_not_before_timestamp_seconds",
            "Start of the serving certificate's validity, in Unix time.",
        )
        self._not_after = new.gauge(
            "certificate_not_after_timestamp_seconds",
            "Expiry of the serving certificate, in Unix time.",
        )
        register_process_metrics(self.registry)

    def bind_gauges(self, bounds: ConnectionLimiter, certificate: ServingCertificate) -> None:
        """Make the connection and certificate gauges read their current values at each scrape."""
        self._in_flight.set_function(lambda: bounds.waiting_requests)
        self._connections.set_function(lambda: len(bounds.open))
        self._not_before.set_function(lambda: certificate.not_before.timestamp())  # noqa: PLW0108
        self._not_after.set_function(lambda: certificate.not_after.timestamp())  # noqa: PLW0108

    def record_grants(self, grants: Grants) -> None:
        for grant in grants.by_name.values():
            if grant.until != NEVER:
                self._grant_expiry.labels(grant.name).set(grant.until.timestamp())

    def record_validation(self, review: Review, verdict: Verdict, seconds: float) -> None:
        self.record_request(VALIDATING, review, decision(verdict), seconds)
        for violation in verdict.violations:
            labels = violation.rule, violation.enforcement
            _cached_labeled_metric(self._violations, *labels).inc()
            if not review.dry_run:
                self._namespace_violations.count(review.namespace, *labels)
            if violation.rule in GUARDS:
                self._guard_violations.count(review.namespace, violation.rule)
        for guard in verdict.unanswered:
            _cached_labeled_metric(self._skipped_guards, guard).inc()

    def record_mutation(self, review: Review, revision: MutationResult, seconds: float) -> None:
        self.record_request(MUTATING, review, "mutate" if revision.steps else "allow", seconds)
        for applied in revision.made:
            _cached_labeled_metric(self._mutations, applied.mutation).inc()
        for name in revision.unanswered:
            _cached_labeled_metric(self._skipped_guards, name).inc()

    def record_request(self, webhook: str, review: Review, decided: str, seconds: float) -> None:
        """Count a request to ``webhook`` that was answered after ``seconds``."""
        resource, subresource = review.resource, review.subresource
        labels = (
            webhook,
            review.operation,
            resource if resource in _RESOURCES else _OTHER,
            subresource if subresource in _SUBRESOURCES else _OTHER,
            decided,
            "true" if review.dry_run else "false",
        )
        _cached_labeled_metric(self._requests, *labels).inc()
        _cached_labeled_metric(self._durations, *labels).observe(seconds)

    def record_http_error(self, refusal: HTTPException) -> None:
        """Count a request that got an HTTP error instead of a verdict."""
        self._errors.labels(str(refusal.status)).inc()
        if isinstance(refusal, OverloadedError):
            self._shed.inc()
        self._failed_requests.inc()

    def count_shed_gate_call(self) -> None:
        """Count a gate call that was shed. It gets a denial, not an HTTP error."""
        self._shed.inc()

    def count_recorded_reviews(self, count: int, result: str) -> None:
        """Count admission reviews that were ``written`` to the --record file, or ``dropped``."""
        self._recorded.labels(result).inc(count)

    def recalled(self, count: int) -> None:
        """Count lookups served from the cache."""
        self._cache_hits.inc(count)

    def asked(self, *, failed: bool) -> None:
        """Count a lookup sent to the API server."""
        (self._failed_lookups if failed else self._lookups).inc()


@cache
def _cached_labeled_metric[MetricT: (Counter, Histogram)](metric: MetricT, *labels: str) -> MetricT:
    """Cache the series for ``labels``: looking it up costs more than incrementing it."""
    return metric.labels(*labels)
