"""Text formats of Kubernetes names, as predicates over strings.

Source: apimachinery ``pkg/api/validate/content`` and ``pkg/api/validate/strfmt.go``, 1.37.2.
The predicates accept any string and never raise. They use ``re.ASCII``, and ``fullmatch``
because ``$`` would let a trailing newline pass.
"""

import re
from typing import Final

from rules.text.memoize import memoized

MAX_LABEL_BYTES: Final = 63
"""Longest DNS label, label value and name part of a key, in bytes (RFC 1123 § 2.1)."""
MAX_LONG_NAME_BYTES: Final = 253
"""Longest DNS subdomain, in bytes (RFC 1123 § 2.1)."""

_DNS_LABEL: Final = r"[a-z0-9](?:[-a-z0-9]*[a-z0-9])?"
_is_dns_label = re.compile(_DNS_LABEL, re.ASCII).fullmatch
_is_dns_subdomain = re.compile(rf"{_DNS_LABEL}(?:\.{_DNS_LABEL})*", re.ASCII).fullmatch
_is_name_part = re.compile(r"[A-Za-z0-9](?:[-A-Za-z0-9_.]*[A-Za-z0-9])?", re.ASCII).fullmatch
_is_uuid = re.compile(
    r"[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}", re.ASCII
).fullmatch
_is_condition_reason = re.compile(r"[A-Za-z](?:[A-Za-z0-9_,:]*[A-Za-z0-9_])?", re.ASCII).fullmatch

LONG_NAME_HELP: Final = (
    "must be lower case alphanumeric characters, '-' or '.', start and end with an alphanumeric "
    f"character, and have at most {MAX_LONG_NAME_BYTES} bytes (for example 'web-0.example')"
)
SHORT_NAME_HELP: Final = (
    "must be lower case alphanumeric characters or '-', start and end with an alphanumeric "
    f"character, and have at most {MAX_LABEL_BYTES} bytes (for example 'team-a')"
)
PREFIXED_KEY_HELP: Final = (
    "must be '<domain>/<name>': a lower case DNS subdomain, one '/', and a name of at most "
    f"{MAX_LABEL_BYTES} alphanumeric characters, '-', '_' or '.' that starts and ends with an "
    "alphanumeric character (for example 'db.acme.io/failover')"
)
QUALIFIED_NAME_HELP: Final = (
    f"must be a name of at most {MAX_LABEL_BYTES} alphanumeric characters, '-', '_' or '.' that "
    "starts and ends with an alphanumeric character, with an optional DNS subdomain and '/' "
    "before it (for example 'app' or 'acme.io/app')"
)
LABEL_VALUE_HELP: Final = (
    f"must be empty or at most {MAX_LABEL_BYTES} alphanumeric characters, '-', '_' or '.' that "
    "start and end with an alphanumeric character"
)
PATH_SEGMENT_HELP: Final = "may not be '.' or '..' and may not contain '/' or '%'"
UUID_HELP: Final = "must be a lowercase UUID in 8-4-4-4-12 format (see metadata.uid of the target)"
CONDITION_REASON_HELP: Final = (
    "must start with a letter, contain only letters, digits and '_,:', and end with a letter, a "
    "digit or '_' (for example 'PodDeleted')"
)


def fits_in_bytes(text: str, limit: int) -> bool:
    """Whether ``text`` has at most ``limit`` bytes as UTF-8."""
    # A code point has at most four bytes, so short strings need not be encoded.
    length = len(text)
    return length <= limit and (length * 4 <= limit or byte_length(text) <= limit)


def byte_length(text: str) -> int:
    """The UTF-8 length of ``text``, which may contain lone surrogates."""
    return len(text.encode("utf-8", "surrogatepass"))


def is_dns_label(text: str) -> bool:
    """Whether ``text`` is a DNS label, as a namespace name must be."""
    return fits_in_bytes(text, MAX_LABEL_BYTES) and _is_dns_label(text) is not None


def is_dns_subdomain(text: str) -> bool:
    """Whether ``text`` is a DNS subdomain, as an object name must be."""
    return fits_in_bytes(text, MAX_LONG_NAME_BYTES) and _is_dns_subdomain(text) is not None


def is_unprefixed_label_key(text: str) -> bool:
    """Whether ``text`` is valid as the name in a ``prefix/name`` label key."""
    return fits_in_bytes(text, MAX_LABEL_BYTES) and _is_name_part(text) is not None


@memoized
def is_qualified_name(text: str) -> bool:
    """Whether ``text`` is a name with an optional domain prefix, like a label key."""
    domain, slash, name = text.rpartition("/")
    return is_unprefixed_label_key(name) and (not slash or is_dns_subdomain(domain))


@memoized
def is_prefixed_key(text: str) -> bool:
    """Whether ``text`` is ``<domain>/<name>``, like a requester or responder name."""
    return "/" in text and is_qualified_name(text)


def is_label_value(text: str) -> bool:
    return not text or is_unprefixed_label_key(text)


def is_uuid(text: str) -> bool:
    """Whether ``text`` is a lowercase UUID in 8-4-4-4-12 format."""
    return _is_uuid(text) is not None


@memoized
def is_condition_reason(text: str) -> bool:
    """Whether ``text`` has the format of a condition's reason, ignoring its length."""
    return _is_condition_reason(text) is not None


def is_path_segment(text: str) -> bool:
    return text not in (".", "..") and "/" not in text and "%" not in text
