"""Issues CAs and serving certificates, without I/O or a clock.

Certificates use ECDSA P-256, random serial numbers, and every extension that strict verifiers
require (Go, and OpenSSL with ``X509_V_FLAG_X509_STRICT``). Names go in subjectAltName. The common
name is constant because a Service's DNS name can exceed its limit of 64 characters.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from ipaddress import ip_address
from typing import Final

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

AUTHORITY_LIFETIME: Final = timedelta(days=365)
LEAF_LIFETIME: Final = timedelta(days=90)
CLOCK_SLACK: Final = timedelta(hours=1)
"""How far validity is backdated, to allow for clock skew."""
AUTHORITY_SUBJECT: Final = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "usher-ca")])
"""The subject of every CA. Key identifiers distinguish them."""
_LEAF_SUBJECT: Final = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "usher-webhook")])


@dataclass(frozen=True, slots=True)
class PemKeyPair:
    certificate: bytes
    key: bytes


@dataclass(frozen=True, slots=True)
class Authority:
    certificate: x509.Certificate
    key: ec.EllipticCurvePrivateKey

    @property
    def pem_key_pair(self) -> PemKeyPair:
        return _pem_pair(self.certificate, self.key)


def issue_authority(now: datetime, lifetime: timedelta = AUTHORITY_LIFETIME) -> Authority:
    """Create a self-signed CA that is valid for ``lifetime`` from ``now``."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = AUTHORITY_SUBJECT
    builder = _certificate_builder(name, name, key, now, now + lifetime)
    identifier = x509.SubjectKeyIdentifier.from_public_key(key.public_key())
    certificate = (
        builder.add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
        .add_extension(_key_usage(signs_certificates=True), critical=True)
        .add_extension(identifier, critical=False)
        .add_extension(_authority_key_identifier(identifier), critical=False)
        .sign(key, hashes.SHA256())
    )
    return Authority(certificate, key)


def issue_serving(
    authority: Authority,
    names: Sequence[str],
    now: datetime,
    lifetime: timedelta = LEAF_LIFETIME,
) -> PemKeyPair:
    """Issue a serving certificate for ``names``, which are DNS names or IP addresses.

    It is valid for ``lifetime`` from ``now``, but never outlives its CA. Raises ValueError if
    ``names`` is empty or has an invalid name.
    """
    if not names:
        raise ValueError("a serving certificate needs at least one name")
    key = ec.generate_private_key(ec.SECP256R1())
    expiry = min(now + lifetime, authority.certificate.not_valid_after_utc)
    builder = _certificate_builder(_LEAF_SUBJECT, authority.certificate.subject, key, now, expiry)
    issuer = authority.certificate.extensions.get_extension_for_class(x509.SubjectKeyIdentifier)
    certificate = (
        builder.add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
        .add_extension(_key_usage(signs_certificates=False), critical=True)
        .add_extension(x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH]), critical=False)
        .add_extension(
            x509.SubjectAlternativeName(list(map(_subject_alt_name, names))), critical=False
        )
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
        .add_extension(_authority_key_identifier(issuer.value), critical=False)
        .sign(authority.key, hashes.SHA256())
    )
    return _pem_pair(certificate, key)


def check_name(name: str) -> None:
    """Raise ValueError if ``name`` cannot be a subjectAltName."""
    try:
        _subject_alt_name(name)
    except ValueError:
        raise ValueError("must be a DNS name in ASCII, or an IP address") from None


def canonical_name(name: str) -> str:
    """Return ``name`` as it reads back from a certificate: ``FD00:0::1`` becomes ``fd00::1``."""
    try:
        return str(ip_address(ip_address(name).packed))
    except ValueError:
        return name


def _subject_alt_name(name: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ip_address(name))
    except ValueError:
        return x509.DNSName(name)


def _certificate_builder(
    subject: x509.Name,
    issuer: x509.Name,
    key: ec.EllipticCurvePrivateKey,
    now: datetime,
    expiry: datetime,
) -> x509.CertificateBuilder:
    return x509.CertificateBuilder(
        issuer_name=issuer,
        subject_name=subject,
        public_key=key.public_key(),
        serial_number=x509.random_serial_number(),
        not_valid_before=now - CLOCK_SLACK,
        not_valid_after=expiry,
    )


def _key_usage(*, signs_certificates: bool) -> x509.KeyUsage:
    return x509.KeyUsage(
        digital_signature=not signs_certificates,
        key_cert_sign=signs_certificates,
        crl_sign=signs_certificates,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        encipher_only=False,
        decipher_only=False,
    )


def _authority_key_identifier(identifier: x509.SubjectKeyIdentifier) -> x509.AuthorityKeyIdentifier:
    return x509.AuthorityKeyIdentifier.from_issuer_subject_key_identifier(identifier)


def _pem_pair(certificate: x509.Certificate, key: ec.EllipticCurvePrivateKey) -> PemKeyPair:
    return PemKeyPair(
        certificate.public_bytes(serialization.Encoding.PEM),
        key.private_bytes(
            serialization.Encoding.PEM,
            serialization.PrivateFormat.PKCS8,
            serialization.NoEncryption(),
        ),
    )
