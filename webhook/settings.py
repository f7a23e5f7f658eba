"""The webhook's settings and fixed limits, chosen by Usher unless a source is cited."""

import ssl
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from drain.objects.key import Key
from rules.mutate import MUTATIONS
from rules.rule_parts.mutation import ApiMode
from webhook.gate.decision import GateMode

MIB: Final = 1024 * 1024

HEADER_SECONDS: Final = 10.0
"""Timeout for request headers and for a TLS handshake, from the first byte."""
IDLE_SECONDS: Final = 120.0
"""Keep-alive timeout. It exceeds client-go's ``IdleConnTimeout`` of 90 s: closing first could cut
off a request, and API servers do not retry webhook calls."""
LINGER_SECONDS: Final = 2.0
"""How long to read and discard a rejected body before closing. Closing with unread data resets the
connection, and the client may lose the response."""
ANSWER_MARGIN_SECONDS: Final = 0.5
"""Respond this long before the caller's ``?timeout=``, to allow for network delay."""
SHUTDOWN_SECONDS: Final = 1.0
"""How long to wait for the peer's TLS close_notify."""
SWEEP_SECONDS: Final = 0.25
"""Interval between checks for timed-out connections."""
REFRESH_SECONDS: Final = 1.0
"""Interval between checks of the certificate files."""
TIME_SECONDS: Final = 30.0
"""Interval between polls of the API server's time. The monotonic clock drifts only milliseconds in
between, and every other API response updates the estimate too."""
TIME_AGAIN_SECONDS: Final = 1.0
"""Poll interval until the API server's time is known, which readiness requires."""
MAX_BUFFERED: Final = 64 * MIB
"""Total bytes of incomplete bodies. Parsing takes several times a body's size; this limit keeps the
process within a 256 MiB container."""
MAX_PARSED: Final = 8 * MIB
"""Total body bytes of requests waiting for the API server, exceeded by at most one body. Decoded,
they take three to ten times as much."""
MAX_HEADERS: Final = 4 * MIB
"""Total bytes of incomplete headers. API servers send under 1 KiB, in one piece."""
MAX_FIELDS: Final = 64
"""Header fields per request. API servers send about ten, and proxies add some. aiohttp limits each
field to 8190 bytes."""
MAX_AHEAD: Final = 16 * 1024
"""Pipelined bytes that do not count against ``MAX_HEADERS``. API servers do not pipeline."""
READ_SIZE: Final = 64 * 1024
"""aiohttp's read buffer in bytes. A sixteenth of it limits the number of buffered chunks, which
take a few hundred bytes each."""


@dataclass(frozen=True, kw_only=True)
class WebhookSettings:
    """The server's settings. Durations are in seconds and sizes in bytes.

    Those that the controller shares are in :class:`rules.rule_parts.installation.Installation`.
    The class has no slots, so that the command line can read the defaults from it.
    """

    certificate: Path
    """PEM file: the serving certificate, then its intermediates."""
    key: Path
    """PEM file: the certificate's key, not encrypted."""
    client_ca: Path | None = None
    """PEM file: clients must show a certificate that one of these has signed."""
    tls_minimum: ssl.TLSVersion = ssl.TLSVersion.TLSv1_2
    bind: tuple[str, ...] = ("0.0.0.0", "::")  # noqa: S104 - a webhook is called from outside
    """Addresses to serve on; the default is every address of both families."""
    port: int = 9443
    """controller-runtime's choice, which operators expect. 0 takes a free one."""
    health_bind: tuple[str, ...] = ("0.0.0.0", "::")  # noqa: S104 - the kubelet calls from outside
    health_port: int = 8080
    timeout: float = 10.0
    """Maximum wait for a body and its lookups, even if the caller allows more. API servers wait
    10 s by default and at most 30 s (``timeoutSeconds``)."""
    max_body: int = 7 * MIB
    """Two objects of 1.5 MiB (etcd's limit) with their managedFields, in JSON."""
    concurrency: int = 512
    """Limit on requests waiting for their body, and separately on those waiting for the API server.
    An API server allows 600 requests in flight by default, and sends each body at once."""
    drain: float = 10.0
    """How long to keep serving after SIGTERM, while Service endpoints are updated."""
    mode: ApiMode = ApiMode.AUTO
    """Whether the API is native or served by CRDs. ``AUTO`` asks when a mutation needs to know."""
    mutations: frozenset[str] = frozenset(MUTATIONS)
    """The ids of the enabled mutations."""
    record: Path | None = None
    """File to record reviews to. None disables recording."""
    record_size: int = 64 * MIB
    """Maximum size of the recording: about 20,000 Eviction reviews."""
    gate: GateMode = GateMode.OFF
    """What to do with evictions of pods that have responders; needs a cluster unless off."""
    gate_secret: str = field(default="", repr=False)
    """If set, only calls to ``/gate/<secret>`` start responders."""
    gate_slots: bool = True
    """Whether the gate's requests wait for a slot from Usher's controller."""
    leases: tuple[Key, ...] = ()
    """Where the gate looks for the controller's Lease, to see a pause."""
    gate_mutating: bool = False
    """Whether the gate is registered as a mutating webhook, and so may return a patch."""
    gate_secret_file: Path | None = None
    """File with the gate secret, reread while serving. ``gate_secret`` takes precedence."""
