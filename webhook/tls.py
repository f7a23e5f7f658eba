"""Load the serving certificate, and reload it when its files change.

A listener keeps one SSLContext for life, and OpenSSL cannot undo a failed load into a live context.
So each reload builds a new context, and the listener's ``sni_callback`` switches new connections to
the current one. OpenSSL runs that callback for clients without SNI too.
"""

import ssl
from datetime import datetime
from pathlib import Path
from typing import Any, Final, NamedTuple, NoReturn

from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding

from rules.text.times import format_time
from webhook.settings import WebhookSettings

# Forward secrecy and authenticated encryption; TLS 1.3 has no other suites.
_CIPHERS: Final = "ECDHE+AESGCM:ECDHE+CHACHA20"
_MAX_FILE_BYTES: Final = 2**20
"""As much as a Secret can hold."""


class CertificateError(ValueError):
    """The certificate files are unusable. The message names the file and the cause."""


class _LoadedKeyPair(NamedTuple):
    context: ssl.SSLContext
    leaf: x509.Certificate

    def is_valid(self, now: datetime) -> bool:
        return self.leaf.not_valid_before_utc <= now < self.leaf.not_valid_after_utc


class ServingCertificate:
    """The webhook's TLS certificate, which can be reloaded without restarting the listeners."""

    def __init__(self, settings: WebhookSettings) -> None:
        """Load the certificate, its key and any client CA. Raises CertificateError."""
        self._settings = settings
        self._seen = self._read_files()
        self._current = self._load(self._seen)
        self._next: _LoadedKeyPair | None = None
        self.context = self._load(self._seen).context  # for listeners; never replaced
        self.context.sni_callback = self._sni_callback

    @property
    def content(self) -> bytes:
        """The certificate, in DER."""
        return self._current.leaf.public_bytes(Encoding.DER)

    @property
    def not_before(self) -> datetime:
        return self._current.leaf.not_valid_before_utc

    @property
    def not_after(self) -> datetime:
        return self._current.leaf.not_valid_after_utc

    def refresh(self, now: datetime) -> bool:
        """Reload changed files, and return whether the served certificate changed.

        Raises CertificateError, once per change, if the new pair is unusable, or is not valid at
        ``now`` while the current one is. The current pair then stays in use. A pair that is not
        valid yet takes over once it is.
        """
        files = self._read_files()
        if files != self._seen:
            self._seen, self._next = files, None
            try:
                self._next = self._load(files)
            except CertificateError:
                if self._read_files() != files:
                    return False  # the files were being replaced; retry at the next refresh
                raise
            self._check_validity(self._next.leaf, now)
        if self._next is None or (self._current.is_valid(now) and not self._next.is_valid(now)):
            return False
        self._current, self._next = self._next, None
        return True

    def _check_validity(self, leaf: x509.Certificate, now: datetime) -> None:
        """Raise CertificateError if an expired or future ``leaf`` would replace a valid one."""
        if not self._current.is_valid(now):
            return
        if now >= leaf.not_valid_after_utc:
            raise CertificateError(f"{self._settings.certificate}: has expired")
        if now < leaf.not_valid_before_utc:
            begin = format_time(leaf.not_valid_before_utc)
            raise CertificateError(
                f"{self._settings.certificate}: is not valid before {begin}; is the clock right?"
            )

    def _sni_callback(self, connection: ssl.SSLObject | ssl.SSLSocket, *_: Any) -> None:
        connection.context = self._current.context

    def _read_files(self) -> list[bytes | str]:
        """Read the certificate, key and client CA files; an unreadable one gives an error text."""
        settings = self._settings
        paths = (settings.certificate, settings.key, settings.client_ca)
        return [_read_file_or_error(path) for path in paths if path is not None]

    def _load(self, files: list[bytes | str]) -> _LoadedKeyPair:
        settings = self._settings
        if problems := [each for each in files if isinstance(each, str)]:
            raise CertificateError("; ".join(problems))
        certificate, _, *authorities = (each for each in files if isinstance(each, bytes))
        leaf = _parse_leaf(settings.certificate, certificate)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.minimum_version = settings.tls_minimum
        context.set_ciphers(_CIPHERS)
        context.set_alpn_protocols(["http/1.1"])
        # A resumed session would show neither the new certificate nor the client's.
        context.options |= ssl.OP_NO_TICKET
        context.num_tickets = 0
        try:
            context.load_cert_chain(settings.certificate, settings.key, self._reject_encrypted_key)
        except ssl.SSLError as error:
            raise CertificateError(self._describe_ssl_error(error)) from None
        except OSError as error:  # deleted since it was read; the next refresh retries
            raise CertificateError(f"{settings.certificate}: {error.strerror}") from None
        for authority in authorities:
            context.verify_mode = ssl.CERT_REQUIRED
            _load_client_ca(context, settings.client_ca, authority)
        return _LoadedKeyPair(context, leaf)

    def _reject_encrypted_key(self) -> NoReturn:
        # OpenSSL would ask for it on the terminal.
        raise CertificateError(f"{self._settings.key}: must not be encrypted")

    def _describe_ssl_error(self, error: ssl.SSLError) -> str:
        certificate, key = self._settings.certificate, self._settings.key
        if error.reason == "KEY_VALUES_MISMATCH":
            return f"{key}: is not the key of the certificate in {certificate}"
        return f"{certificate}, {key}: must be a PEM certificate and its key ({error.reason})"


def is_key_pair_empty(settings: WebhookSettings) -> bool:
    """Whether the certificate and key files are empty, as in a Secret with only a CA so far."""
    return _read_file_or_error(settings.certificate) == _read_file_or_error(settings.key) == b""


def _read_file_or_error(path: Path) -> bytes | str:
    try:
        with path.open("rb") as file:
            content = file.read(_MAX_FILE_BYTES + 1)
    except OSError as error:
        return f"{path}: {error.strerror}"
    if len(content) > _MAX_FILE_BYTES:
        return (
            f"{path}: may not be larger than {_MAX_FILE_BYTES >> 20} MiB; "
            "name a PEM file with only the certificates or the key"
        )
    return content


def _parse_leaf(path: Path, content: bytes) -> x509.Certificate:
    try:
        return x509.load_pem_x509_certificate(content)
    except ValueError:
        raise CertificateError(f"{path}: must be a certificate in PEM") from None


def _load_client_ca(context: ssl.SSLContext, path: Path | None, content: bytes) -> None:
    try:
        context.load_verify_locations(cadata=content.decode("ascii", errors="ignore"))
    except ssl.SSLError, ValueError:
        raise CertificateError(f"{path}: must be certificates in PEM") from None
