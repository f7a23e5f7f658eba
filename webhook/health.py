"""The webhook's readiness check.

A full listen backlog or a wrong certificate is visible only to a client. So each probe makes a TLS
handshake with the server's own port, and the result is cached briefly.
"""

import asyncio
import ssl
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime
from math import inf
from time import monotonic
from typing import Final

from rules.text.times import format_time
from webhook.settings import REFRESH_SECONDS
from webhook.tls import ServingCertificate

HANDSHAKE_SECONDS: Final = 3.0
"""Timeout of the readiness handshake, which normally takes milliseconds. An API server allows 10 s
for a handshake, but only ``timeoutSeconds`` (5 s by default) for the whole call."""

_LOOPBACK: Final = {"0.0.0.0": "127.0.0.1", "::": "::1"}  # noqa: S104 - read, not bound
"""The loopback address for each wildcard address."""


@dataclass(slots=True)
class Status:
    """The server's start-up and shutdown state."""

    is_serving: bool = False
    knows_time: bool = False
    """Whether the API server's time is known, or not needed."""
    is_draining: bool = False
    """Whether shutdown has started."""
    trouble: Callable[[], str | None] = lambda: None
    """Returns why the gate's cache has not synced, or None if it has."""


class SelfCheck:
    """Checks the server's own port with TLS handshakes, one at a time."""

    def __init__(self, certificate: ServingCertificate, address: tuple[str, int]) -> None:
        host, port = address
        self._certificate = certificate
        self._address = _LOOPBACK.get(host, host), port
        self._problems: list[str] = []
        self._checked_at = -inf
        self._lock = asyncio.Lock()

    async def find_problems(self) -> list[str]:
        """Return the errors of a TLS handshake with the server's own port, cached briefly."""
        async with self._lock:  # concurrent probes share one handshake
            if monotonic() - self._checked_at >= REFRESH_SECONDS:
                self._problems = await self._handshake()
                self._checked_at = monotonic()
        return self._problems

    async def _handshake(self) -> list[str]:
        # The certificate may be reloaded during the handshake; accept both.
        expected = {self._certificate.content}
        try:
            leaf = await _served_certificate(*self._address)
        except OSError as error:
            reason = str(error) or f"timed out after {HANDSHAKE_SECONDS:.0f} s"
            return [f"TLS handshake with the HTTPS port failed: {reason}"]
        if leaf not in expected | {self._certificate.content}:
            return ["the HTTPS port does not serve the loaded certificate"]
        return []


async def _served_certificate(host: str, port: int) -> bytes:
    """Return the DER certificate served to a new connection. Raises OSError or TimeoutError."""
    # Compare rather than verify: the server does not know which CAs its clients trust.
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    async with asyncio.timeout(HANDSHAKE_SECONDS):
        _, writer = await asyncio.open_connection(host, port, ssl=context)
    certificate: bytes = writer.get_extra_info("ssl_object").getpeercert(binary_form=True)
    writer.transport.abort()
    return certificate


@dataclass(frozen=True, slots=True)
class ReadinessChecks:
    status: Status
    certificate: ServingCertificate
    clock: Callable[[], datetime]
    """The local clock, for the certificate's validity period."""
    check: SelfCheck

    async def not_ready(self) -> list[str]:
        """Return the reasons why the webhook is not ready; empty if it is."""
        return self._not_ready_reasons() or await self.check.find_problems()

    def _not_ready_reasons(self) -> list[str]:
        if self.status.is_draining:
            return ["shutting down"]
        if not self.status.is_serving:
            return ["has not started"]
        certificate, now = self.certificate, self.clock()
        if now < certificate.not_before:
            return [f"the certificate is not valid before {format_time(certificate.not_before)}"]
        if now >= certificate.not_after:
            return [f"the certificate expired at {format_time(certificate.not_after)}"]
        if not self.status.knows_time:
            return ["does not know the API server's time yet"]
        reason = self.status.trouble()
        return [reason] if reason is not None else []
