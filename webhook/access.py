"""Authenticate calls to the gate, so that only API servers can start responders.

API servers send no credentials to webhooks by default, so they identify themselves with a secret
in the registered path. A call without it is answered as a dry run. An HTTP error would be unsafe:
under ``failurePolicy: Ignore`` it would admit evictions while the secret is added or rotated.
"""

from hmac import compare_digest

import structlog
from msgspec.structs import replace

from webhook.endpoints import PendingReview
from webhook.gate.decision import GateMode
from webhook.gate.endpoint import DisabledGate, Gate
from webhook.metrics import WebhookMetrics
from webhook.review import Review
from webhook.settings import WebhookSettings

_log = structlog.get_logger()


class GateAuthenticator:
    """Wraps the gate to exempt excluded namespaces and authenticate callers by a URL secret."""

    def __init__(
        self, gate: Gate | DisabledGate, settings: WebhookSettings, metrics: WebhookMetrics
    ) -> None:
        self._gate = gate
        self._disabled_gate = DisabledGate(metrics)
        self._excluded = frozenset(settings.gate_excluded_namespaces)
        self._secret = settings.gate_secret
        self._logged_mismatch = False
        if settings.gate is GateMode.HOLD and not (self._secret or settings.client_ca):
            _log.warning(
                "the gate has no secret; any client that reaches this port can start responders",
                hint="set USHER_GATE_SECRET (chart: registration.gate.secret) or --client-ca",
            )

    def start_review(self, review: Review, began: float, secret: str) -> PendingReview:
        """Pass ``review`` to the gate, as a dry run if the ``secret`` from its URL is wrong."""
        if review.namespace in self._excluded:
            return self._disabled_gate.start_review(review, began)
        if not self._secret or compare_digest(secret, self._secret):
            return self._gate.start_review(review, began)
        if secret and not self._logged_mismatch:
            self._logged_mismatch = True  # once, so that clients cannot flood the log
            _log.warning("gate call with a wrong secret; such calls do not start responders")
        return self._gate.start_review(replace(review, dry_run=True), began)
