"""Encode the gate's decision as an AdmissionReview."""

from collections.abc import Mapping
from typing import Any, Final

from msgspec.json import encode as as_json

from webhook.gate.decision import Answer, Decision
from webhook.response import truncate_warnings
from webhook.review import KIND, Review

_DENIALS: Final = {Answer.HOLD: (429, "TooManyRequests"), Answer.NOT_FOUND: (404, "NotFound")}
"""Sent without ``retryAfterSeconds``: client-go would retry silently, and kubectl print nothing."""
_CAUSE: Final = "EvictionResponder"
"""The counterpart of ``DisruptionBudget`` in ``status.details.causes``."""


def encode(
    review: Review,
    decision: Decision,
    text: str,
    responder: str = "",
    *,
    annotations: Mapping[str, str] | None = None,
) -> bytes:
    """Encode an AdmissionReview with the message ``text``, naming the active ``responder``.

    ``annotations`` are further audit annotations.
    """
    response: dict[str, Any] = {"uid": review.uid, "allowed": decision.answer not in _DENIALS}
    response["auditAnnotations"] = {"gate": str(decision.answer), "reason": decision.reason}
    if annotations:
        response["auditAnnotations"] |= annotations
    if responder:
        response["auditAnnotations"]["responder"] = responder
    if decision.answer in _DENIALS:
        code, reason = _DENIALS[decision.answer]
        causes = [{"reason": _CAUSE, "message": responder}] if responder else []
        response["status"] = {
            "status": "Failure",
            "message": text,
            "reason": reason,
            "details": {"name": review.name, "kind": "pods", "causes": causes},
            "code": code,
        }
    elif text:
        response["warnings"] = truncate_warnings([text])
    return as_json({"apiVersion": review.api_version, "kind": KIND, "response": response})
