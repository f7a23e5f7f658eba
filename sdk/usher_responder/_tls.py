"""Builds a TLS context that accepts the same certificates as Go."""

import ssl


def client_context(
    *,
    ca_file: str | None = None,
    ca_data: str | None = None,
    certificate_file: str | None,
    key_file: str | None,
    is_verified: bool,
) -> ssl.SSLContext:
    """Trust the given CAs, or else those of the system. Raises SSLError or another OSError."""
    context = ssl.create_default_context(cafile=ca_file, cadata=ca_data)
    # Go accepts CAs without key identifiers (older EKS and RKE clusters), which Python rejects.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    if certificate_file:
        context.load_cert_chain(certificate_file, key_file)
    if not is_verified:
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    return context
