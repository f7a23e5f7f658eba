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
_FIXED_DENIAL: Final = (
    "the pod may not be evicted yet; the call to start.gate.usher.dev failed, timed out or had a "
    "wrong secret, or was not made. A call without the gate's secret gets no details and starts "
    "nothing. If this repeats, run 'usher check'"
)
"""The API server's last try has no secret. It decides a call that the others have not answered."""


def encode_verdict(review: Review, decision: Decision) -> bytes:
    """Encode an AdmissionReview that any client may read: it says nothing more about the pod."""
    response: dict[str, Any] = {"uid": review.uid, "allowed": decision.answer not in _DENIALS}
    if decision.answer in _DENIALS:
        response["status"] = _status(review, decision, _FIXED_DENIAL, responder="")
    return _encode_review(review, response)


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
        response["status"] = _status(review, decision, text, responder)
    elif text:
        response["warnings"] = truncate_warnings([text])
    return _encode_review(review, response)


def _status(review: Review, decision: Decision, text: str, responder: str) -> dict[str, Any]:
    code, reason = _DENIALS[decision.answer]
    causes = [{"reason": _CAUSE, "message": responder}] if responder else []
    return {
        "status": "Failure",
        "message": text,
        "reason": reason,
        "details": {"name": review.name, "kind": "pods", "causes": causes},
        "code": code,
    }


def _encode_review(review: Review, response: dict[str, Any]) -> bytes:
    return as_json({"apiVersion": review.api_version, "kind": KIND, "response": response})
