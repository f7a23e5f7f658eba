"""Authenticate calls to the gate, so that only API servers can start responders.

API servers send no credentials to webhooks by default, so they identify themselves with a secret
in the registered path. A call without it gets only the verdict, and changes nothing. An HTTP error
would be unsafe: under ``failurePolicy: Ignore`` it would admit evictions while the secret is added
or rotated.
"""

from hmac import compare_digest
from math import inf
from typing import Final

import structlog

from rules.evaluate import EnforcementPolicy
from webhook.endpoints import PendingReview
from webhook.gate.admitted import label_if_admitted
from webhook.gate.decision import GateMode
from webhook.gate.endpoint import DisabledGate, Gate
from webhook.gate.probe import answer_probe, is_probe
from webhook.metrics import WebhookMetrics
from webhook.review import Review
from webhook.settings import WebhookSettings

_log = structlog.get_logger()

_RELOAD_SECONDS: Final = 1.0
"""How long the content of the secret's file is cached."""


class GateAuthenticator:
    """Wraps the gate to exempt excluded namespaces and authenticate callers by a URL secret."""

    def __init__(
        self,
        gate: Gate | DisabledGate,
        settings: WebhookSettings,
        metrics: WebhookMetrics,
        policy: EnforcementPolicy,
    ) -> None:
        self._gate = gate
        self._policy = policy
        self._disabled_gate = DisabledGate(metrics)
        self._excluded = frozenset(policy.installation.excluded_namespaces)
        self._mode = settings.gate
        self._has_client_ca = settings.client_ca is not None
        self._is_mutating = settings.gate_mutating
        self._secret = settings.gate_secret.encode()
        self._file = None if self._secret else settings.gate_secret_file
        self._read_time = -inf
        self._logged_mismatch = False
        is_authenticated = self._secret or self._file or settings.client_ca
        if settings.gate is GateMode.HOLD and not is_authenticated:
            _log.warning(
                "the gate has no secret; any client that reaches this port can start responders",
                hint="set USHER_GATE_SECRET (chart: registration.gate.secret) or --client-ca",
            )

    def start_review(self, review: Review, began: float, secret: str) -> PendingReview:
        """Pass ``review`` to the gate, read-only if the ``secret`` from its URL is wrong."""
        pending = self._route(review, began, secret)
        # /gate itself serves validating webhooks, which may not return a patch.
        return label_if_admitted(review, pending) if self._is_mutating and secret else pending

    def is_held_retry(self, review: Review) -> bool:
        """Whether the gate holds the review's pod already, and will probably deny the call."""
        return isinstance(self._gate, Gate) and self._gate.is_held_retry(review)

    async def prefetch(self, review: Review) -> None:
        """Cache what the gate will need once it has the review's pod."""
        if isinstance(self._gate, Gate):
            await self._gate.prefetch(review)

    def _is_authentic(self, secret: str, now: float) -> bool:
        if self._file is None:
            return not self._secret or compare_digest(secret.encode(), self._secret)
        if now - self._read_time >= _RELOAD_SECONDS:
            self._read_time = now
            try:
                self._secret = self._file.read_bytes().strip()
            except OSError:  # the certificate agent has not written it yet
                self._secret = b""
        return bool(self._secret) and compare_digest(secret.encode(), self._secret)

    def _describe_secret(self, secret: str, now: float) -> str:
        if not self._is_authentic(secret, now):
            return "wrong"
        return "valid" if self._secret or self._has_client_ca else "unset"

    def _route(self, review: Review, began: float, secret: str) -> PendingReview:
        if is_probe(review):
            mode = GateMode.OFF if review.namespace in self._excluded else self._mode
            return answer_probe(review, mode, self._describe_secret(secret, began), self._policy)
        if review.namespace in self._excluded:
            return self._disabled_gate.start_review(review, began)
        if self._is_authentic(secret, began):
            return self._gate.start_review(review, began)
        if secret and not self._logged_mismatch:
            self._logged_mismatch = True  # once, so that clients cannot flood the log
            _log.warning("gate call with a wrong secret; such calls do not start responders")
        return self._gate.start_review(review, began, has_secret=False)
