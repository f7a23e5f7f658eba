"""Fetches the certificate that a TLS server presents, and verifies it as a client would."""

import asyncio
import ssl
from dataclasses import dataclass
from typing import Final, NamedTuple

from cryptography import x509

_TIMEOUT_SECONDS: Final = 5.0
"""Per handshake. A slower server would also fail the API server's webhook calls."""


class Address(NamedTuple):
    host: str
    port: int

    def __str__(self) -> str:
        host = f"[{self.host}]" if ":" in self.host else self.host
        return f"{host}:{self.port}"

    @classmethod
    def parse(cls, text: str) -> Address:
        """Parse ``host:port`` or ``[host]:port``. Raises ValueError."""
        host, colon, port = text.rpartition(":")
        host = host[1:-1] if host.startswith("[") and host.endswith("]") else host
        if not (colon and host and port.isdecimal() and 0 < int(port) < 2**16):
            raise ValueError("must be HOST:PORT, such as localhost:9443 or [::1]:9443")
        return cls(host, int(port))


@dataclass(frozen=True, slots=True)
class PresentedCertificate:
    leaf: x509.Certificate
    problem: str = ""
    """Why verification failed. Empty if it succeeded or was not requested."""


async def fetch_certificate(
    address: Address, trusted: bytes, name: str = ""
) -> PresentedCertificate:
    """Fetch the certificate that ``address`` presents. Raises OSError.

    If ``trusted`` holds PEM CAs, a second handshake verifies the certificate against them and
    against ``name``, which defaults to the address's host.
    """
    # Skip verification so that invalid certificates can be inspected too. No data is sent.
    unverified = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    unverified.check_hostname, unverified.verify_mode = False, ssl.CERT_NONE
    leaf = await _handshake(address, unverified, name or address.host)
    if not trusted:
        return PresentedCertificate(leaf)
    verifying = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    # Like an API server, trust an intermediate CA without its root, and skip the strict checks.
    verifying.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    try:
        verifying.load_verify_locations(cadata=trusted.decode("ascii", errors="ignore"))
        leaf = await _handshake(address, verifying, name or address.host)
    except ssl.SSLCertVerificationError as error:
        return PresentedCertificate(leaf, error.verify_message)
    except ssl.SSLError, ValueError:
        return PresentedCertificate(leaf, "the CAs to trust must be certificates in PEM")
    return PresentedCertificate(leaf)


async def _handshake(address: Address, context: ssl.SSLContext, name: str) -> x509.Certificate:
    async with asyncio.timeout(_TIMEOUT_SECONDS):
        _, writer = await asyncio.open_connection(
            address.host, address.port, ssl=context, server_hostname=name
        )
    try:
        der = writer.get_extra_info("ssl_object").getpeercert(binary_form=True)
        return x509.load_der_x509_certificate(der)
    finally:
        writer.transport.abort()
