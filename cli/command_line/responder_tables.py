"""Parse the entries of ``--allowed-responders`` and ``--responder-grants``.

Each function raises a ValueError that names the entry.
"""

import re
from contextlib import suppress
from datetime import UTC, date, datetime, time
from typing import Any, Final

from cli.terminal.suggestions import did_you_mean
from rules.field import format_value
from rules.model.api import MAX_PRIORITY
from rules.model.decode import DecodeError, load
from rules.model.facts import EVERY_NAME
from rules.rule_parts.grants import NEVER, Grant, PriorityRange
from rules.text import formats

_GRANT_KEYS: Final = ("namespaces", "responders", "podLabels", "until")
_match_until = re.compile(
    r"[1-9]\d{3}-\d\d-\d\d"
    r"(?P<time>[Tt ]([01]\d|2[0-3]):\d\d(:\d\d(\.\d+)?)?([Zz]|[+-]\d\d:[0-5]\d)?)?",
    re.ASCII,
).fullmatch
"""RFC 3339, and the timestamps that YAML libraries write. The chart's schema has the same."""


def parse_allowed_responder(entry: str) -> tuple[str, PriorityRange]:
    """Parse ``NAME=MIN-MAX``."""
    key, _, priorities = entry.partition("=")
    domain, _, name = key.partition("/")
    is_domain = name == EVERY_NAME and formats.is_dns_subdomain(domain)
    if not (key == EVERY_NAME or is_domain or formats.is_prefixed_key(key)):
        raise ValueError(f"'{entry}': the key must be a responder's name, DOMAIN/* or *")
    ends = re.fullmatch("([0-9]{1,6})-([0-9]{1,6})", priorities)
    if ends is None or not int(ends[1]) <= int(ends[2]) <= MAX_PRIORITY:
        raise ValueError(
            f"'{entry}': the range must be like 1000-49999, from the lowest priority to the "
            f"highest, which is at most {MAX_PRIORITY}"
        )
    return key, PriorityRange(int(ends[1]), int(ends[2]))


def parse_grant(entry: str) -> Grant:
    """Parse ``NAME=JSON``, whose object is an entry of the chart's ``webhook.responderGrants``."""
    name, _, text = entry.partition("=")
    if not formats.is_dns_label(name):
        raise ValueError(f"grant {format_value(name)}: the name {formats.SHORT_NAME_HELP}")
    try:
        fields = _grant_fields(text)
        return Grant(
            name,
            _namespaces(fields.get("namespaces")),
            _responders(fields.get("responders")),
            _pod_labels(fields.get("podLabels", {})),
            _last_instant(fields["until"]) if "until" in fields else NEVER,
        )
    except ValueError as error:
        raise ValueError(f"grant {format_value(name)}: {error}") from None


def _grant_fields(text: str) -> dict[str, Any]:
    expected = "must be an object with the keys namespaces and responders"
    try:
        fields = load(text.encode(errors="replace"))
    except DecodeError as error:
        raise ValueError(f"{expected}, and {error}") from None
    if not isinstance(fields, dict):
        raise ValueError(expected)  # noqa: TRY004 - pydantic reports only a ValueError
    for key in fields:
        if key not in _GRANT_KEYS:
            raise ValueError(f"unknown key {format_value(key)}{did_you_mean(key, _GRANT_KEYS)}")
    return fields


def _namespaces(value: object) -> tuple[str, ...]:
    if not (value and isinstance(value, list)):
        raise ValueError("namespaces must be a list of at least one namespace")
    for each in value:
        if not (isinstance(each, str) and formats.is_dns_label(each)):
            raise ValueError(f"the namespace {format_value(each)} {formats.SHORT_NAME_HELP}")
    return tuple(value)


def _responders(value: object) -> dict[str, PriorityRange]:
    if not (value and isinstance(value, dict)):
        raise ValueError("responders must map at least one name to a range, such as 1000-49999")
    return dict(parse_allowed_responder(f"{key}={each}") for key, each in value.items())


def _pod_labels(value: object) -> dict[str, str]:
    if not isinstance(value, dict):
        raise ValueError("podLabels must be a map of labels")  # noqa: TRY004 - as above
    for key, each in value.items():
        if not formats.is_qualified_name(key):
            raise ValueError(f"the label key {format_value(key)} {formats.QUALIFIED_NAME_HELP}")
        if not (isinstance(each, str) and formats.is_label_value(each)):
            raise ValueError(f"the label {key} needs a string, which {formats.LABEL_VALUE_HELP}")
    return value


def _last_instant(until: object) -> datetime:
    """A date includes its whole day. Without a zone, a date or a time is in UTC, as in YAML."""
    if isinstance(until, str) and (found := _match_until(until)):
        with suppress(ValueError, OverflowError):
            if not found["time"]:
                return datetime.combine(date.fromisoformat(until), time.max, UTC)
            instant = datetime.fromisoformat(until.upper())
            return instant.astimezone(UTC) if instant.tzinfo else instant.replace(tzinfo=UTC)
    raise ValueError(
        "until must be a date such as 2027-03-01, or a time such as 2027-03-01T12:00:00Z, "
        f"not {format_value(until)}"
    )
