"""TLS trust for connections to the API server."""

import ssl
from typing import NamedTuple

import aiohttp
from usher_responder._tls import client_context

from cluster.connection.pool import ConnectionPool


class TlsSettings(NamedTuple):
    """The trusted CAs and the client certificate. Connections are reused until they change."""

    authorities: str | None
    """CA certificates, in PEM; None means those of the system."""
    is_verified: bool = True
    certificate_file: str | None = None
    """A client certificate, in PEM."""
    key_file: str | None = None
    """The private key of the client certificate."""
    identity: bytes = b""
    """The content of both files, to detect rotation."""


def tls_context(trust: TlsSettings) -> ssl.SSLContext:
    """Build a TLS context that accepts the same certificates as Go. Raises SSLError.

    Contexts are never modified: new settings get a new one, and open connections are unaffected.
    """
    return client_context(
        ca_data=trust.authorities,
        certificate_file=trust.certificate_file,
        key_file=trust.key_file,
        is_verified=trust.is_verified,
    )


def make_connector() -> aiohttp.TCPConnector:
    """Create the connection pool. It needs a running event loop and must be closed."""
    return ConnectionPool()
