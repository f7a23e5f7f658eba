"""The certificate agent's Prometheus metrics. All labels have bounded cardinality."""

from collections.abc import Collection, Iterable
from typing import Final

from cryptography import x509
from prometheus_client import CollectorRegistry, Gauge, disable_created_metrics

from certs.contents import StoreContents
from certs.injection import ConfigurationRef, WebhookConfiguration
from cluster.installation.registration.faults import Cause
from cluster.process.metrics import MetricFactory

_PREFIX: Final = "usher_certs_"
CA: Final = "ca"
LEAF: Final = "leaf"


class AgentMetrics:
    def __init__(self, *, has_server: bool) -> None:
        """Register the metrics, with ``leaf_served`` only if the agent checks a TLS server."""
        # The *_created series are unused.
        disable_created_metrics()  # type: ignore[no-untyped-call]
        self.registry = registry = CollectorRegistry()
        new = MetricFactory(registry, _PREFIX)
        self._not_before = new.gauge(
            "not_before_timestamp_seconds",
            "Start of a stored certificate's validity, in Unix time; 0 if it is missing.",
            "certificate",
        )
        self._not_after = new.gauge(
            "not_after_timestamp_seconds",
            "Expiry of a stored certificate, in Unix time; 0 if it is missing.",
            "certificate",
        )
        self._authorities = new.gauge("authorities", "Stored CAs; two during a rotation.")
        self._in_sync = new.gauge(
            "ca_bundle_in_sync",
            "Whether a webhook configuration's caBundles match the stored CAs.",
            "resource",
            "name",
        )
        self._registration_broken = new.gauge(
            "registration_broken",
            "Whether a webhook configuration is missing, does not reach Usher or has another gate "
            "secret, or an admission policy on evictions does not fit the gate, by cause.",
            "cause",
        )
        self.served = Gauge(
            f"{_PREFIX}leaf_served",
            "Whether the server has presented the stored certificate; only with --served.",
            registry=registry if has_server else None,
        )
        self.issued = new.counter(
            "issued", "Certificates that this agent has issued.", "certificate"
        )
        self.bundle_writes = new.counter(
            "ca_bundle_writes", "Updates of a webhook configuration's caBundles by this agent."
        )
        self.failures = new.counter(
            "failures",
            "Failed operations, which are retried, by work (look, output, handshake) and kind.",
            "work",
            "kind",
        )
        for certificate in (CA, LEAF):
            self.issued.labels(certificate)

    def record_store(self, holdings: StoreContents) -> None:
        self._authorities.set(len(holdings.authorities))
        serving = holdings.serving
        self._set_validity(CA, holdings.newest_ca)
        self._set_validity(LEAF, serving.leaf if serving else None)

    def record_bundles(
        self, found: Iterable[WebhookConfiguration], out_of_step: Iterable[WebhookConfiguration]
    ) -> None:
        """Record whether each webhook configuration's caBundles match the stored CAs."""
        stale: set[ConfigurationRef] = {each.target for each in out_of_step}
        self._in_sync.clear()  # drops the series of deleted configurations
        for each in found:
            target = each.target
            self._in_sync.labels(target.resource.name, target.name).set(target not in stale)

    def record_faults(self, causes: Collection[Cause]) -> None:
        for cause in Cause:
            self._registration_broken.labels(cause).set(cause in causes)

    def _set_validity(self, role: str, certificate: x509.Certificate | None) -> None:
        begin = certificate.not_valid_before_utc.timestamp() if certificate else 0
        end = certificate.not_valid_after_utc.timestamp() if certificate else 0
        self._not_before.labels(role).set(begin)
        self._not_after.labels(role).set(end)
