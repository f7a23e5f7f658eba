"""The annotation that says which rule denied the last report of an Eviction's active responder.

A denied write leaves no trace in the object, so the webhook adds this annotation. The gate, the
controller and the command read it from the Evictions that they watch. It decides no eviction.
"""

from typing import Final

import msgspec

from rules.model.api import ApiType, Eviction, ObjectMeta, Time
from rules.model.decode import DecodeError, read
from rules.model.lifecycle.turns import ActiveResponder
from rules.text.formats import is_dns_label

DENIED_REPORT_ANNOTATION: Final = "usher.dev/denied-report"
DENIED_REPORT_EVENT: Final = "ResponderReportDenied"
_MAX_LENGTH: Final = 1024
"""The webhook writes less, but whoever may patch an Eviction can store any value."""


class _DeniedReport(ApiType):
    """A storage format. It applies until the turn ends or a heartbeat is admitted."""

    responder: str = ""
    rule: str = ""
    last_heartbeat_time: Time | None = None
    """The stored heartbeat at the time of the denial."""


def encode_denied_report(turn: ActiveResponder, rule: str) -> str:
    report = _DeniedReport(turn.responder, rule, turn.heartbeat_time)
    return msgspec.json.encode(report).decode()


def denied_report_annotations(metadata: ObjectMeta) -> dict[str, str]:
    """Return the annotations that a cache must keep for :func:`denying_rule`."""
    annotation = metadata.annotations.get(DENIED_REPORT_ANNOTATION, "")
    return {DENIED_REPORT_ANNOTATION: annotation} if 0 < len(annotation) <= _MAX_LENGTH else {}


def denying_rule(eviction: Eviction, turn: ActiveResponder) -> str:
    """Return the rule that denied the last report of ``turn``, or "" if none is recorded."""
    annotation = eviction.metadata.annotations.get(DENIED_REPORT_ANNOTATION)
    if annotation is None:
        return ""
    try:
        report = read(_DeniedReport, annotation.encode(errors="replace"))
    except DecodeError:
        return ""
    if report.responder != turn.responder or report.last_heartbeat_time != turn.heartbeat_time:
        return ""
    return report.rule if is_dns_label(report.rule) else ""


def with_denied_report(message: str, turn: ActiveResponder) -> str:
    """Append the denial of the turn's last report, if any, to ``message``, which may be empty."""
    if not turn.denied_by:
        return message
    text = (
        f"Usher denied the responder's last report (rule {turn.denied_by}); "
        f"see the pod's Event {DENIED_REPORT_EVENT}"
    )
    return f"{message}; {text}" if message else text
