"""TLS trust for connections to the API server."""

import ssl
from typing import NamedTuple

import aiohttp

from cluster._connection.pool import ConnectionPool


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
    context = ssl.create_default_context(cadata=trust.authorities)
    # Since 3.13 Python refuses CAs that lack key identifiers, as some of EKS and RKE do. Go takes
    # them, as well as an intermediate CA whose root it doesn't know.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    if trust.certificate_file:
        context.load_cert_chain(trust.certificate_file, trust.key_file)
    if not trust.is_verified:
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    return context


def make_connector() -> aiohttp.TCPConnector:
    """Create the connection pool. It needs a running event loop and must be closed."""
    return ConnectionPool()
