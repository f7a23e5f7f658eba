"""Encode admission decisions and patches as AdmissionReview responses.

Source: ``k8s.io/api/admission/v1``, ``metav1.Status``, and the wording of apimachinery's
``errors.NewInvalid`` and ``NewForbidden``; Kubernetes 1.37.2.
"""

import base64
from bisect import bisect_right
from collections.abc import Iterable, Sequence
from itertools import accumulate
from typing import Any, Final

from msgspec import Struct
from msgspec.json import Encoder

from cluster.client import PROBE
from cluster.installation.registration.probe import WEBHOOK_ANSWER
from cluster.resources import POLICIES
from rules.admission.denial_reason import denial_reason
from rules.evaluate import MAX_VIOLATIONS, Verdict, Violation
from rules.mutate import MutationResult
from rules.rule import DenialReason, Enforcement
from rules.rule_parts.patch import render
from rules.text.texts import ELLIPSIS, printable, truncate, truncate_middle
from webhook.review import KIND, Review, resource_plural
from webhook.trail import request_change
from webhook.unjudged import skipped_guard_warnings, unjudged_warnings

MAX_CAUSES: Final = 100
"""Causes per response. An object within the API's size limits cannot have more."""
MAX_TEXT: Final = 1024
"""Characters per message or field path. Typical messages have about 200."""
MAX_WARNING: Final = 256
"""In characters (``truncateItemRunes``). The API server applies it only above the total limit."""
MAX_WARNINGS: Final = 4096
"""Characters in all warnings of a response (``truncateAtTotalRunes``)."""
MAX_ANNOTATION: Final = 10 * 1024
"""In bytes (``auditAnnotations`` in admission/v1 types.go asks for few and short ones)."""

_STATUS_CODES: Final = {DenialReason.INVALID: 422, DenialReason.FORBIDDEN: 403}
_to_json: Final = Encoder(enc_hook=str).encode
"""The hook encodes :class:`rules.field.Path`, a subclass of str."""
_MAX_BYTES_PER_CHARACTER: Final = 4


def decision(verdict: Verdict) -> str:
    """Return the decision as the client sees it: ``deny``, ``warn`` or ``allow``."""
    result = "allow"
    for violation in verdict.violations:
        if violation.enforcement == Enforcement.DENY:
            return "deny"
        if violation.enforcement == Enforcement.WARN:
            result = "warn"
    return result


def encode(review: Review, verdict: Verdict, other_warnings: Sequence[str] = ()) -> bytes:
    """Encode the response of /validate."""
    unjudged = [*unjudged_warnings(review, verdict), *skipped_guard_warnings(review, verdict)]
    return _to_json(respond(review, verdict, [*unjudged, *other_warnings]))


def respond(review: Review, verdict: Verdict, other_warnings: Sequence[str] = ()) -> dict[str, Any]:
    """Build the AdmissionReview response of /validate, deterministically.

    ``other_warnings`` come from no rule, and do not change the verdict.
    """
    response: dict[str, Any] = {"uid": review.uid, "allowed": True}
    warnings = list(other_warnings)
    if verdict.violations:
        warned = verdict.violations_by_enforcement(Enforcement.WARN)
        warnings += [f"{each.error} (rule {each.rule})" for each in warned]
        if denied := verdict.denied:
            response["allowed"] = False
            response["status"] = _denial_status(review, denied)
            if response["status"]["reason"] == DenialReason.INVALID:
                # For this reason kubectl prints only the causes, whose wording is Kubernetes'.
                hint = f"denied by {_rule_names(denied)}; see 'usher explain {denied[0].rule}'"
                warnings.insert(0, hint)
    if _is_probe(review):
        warnings.insert(0, WEBHOOK_ANSWER)
    if warnings:
        response["warnings"] = truncate_warnings(warnings)
    response["auditAnnotations"] = _audit_annotations(verdict)
    if response["allowed"] and (change := request_change(review)):
        response["auditAnnotations"] |= change.audit_annotations()
    return {"apiVersion": review.api_version, "kind": KIND, "response": response}


def _is_probe(review: Review) -> bool:
    """Whether this is the dry run of ``usher probe``, which must see that Usher was called."""
    return review.dry_run and review.name == PROBE and review.resource == POLICIES.name


def encode_mutation(review: Review, revision: MutationResult, warnings: Sequence[str]) -> bytes:
    """Encode the AdmissionReview response of /mutate, with its JSON patch if there is one."""
    response: dict[str, Any] = {"uid": review.uid, "allowed": True}
    if revision.steps:  # API servers require both fields, or neither
        response["patchType"] = "JSONPatch"
        response["patch"] = base64.b64encode(render(revision.steps)).decode()
    if warnings:
        response["warnings"] = truncate_warnings(warnings)
    if annotations := _mutation_annotations(revision):
        response["auditAnnotations"] = annotations
    return _to_json({"apiVersion": review.api_version, "kind": KIND, "response": response})


def _mutation_annotations(result: MutationResult) -> dict[str, str]:
    annotations: dict[str, str] = {}
    if result.made:
        annotations["mutations"] = ",".join(applied.mutation for applied in result.made)
        changes = printable("; ".join(applied.note for applied in result.made))
        annotations["changes"] = truncate(changes, MAX_ANNOTATION // _MAX_BYTES_PER_CHARACTER)
    if result.unanswered:
        annotations["unanswered"] = ",".join(result.unanswered)
    return annotations


def _denial_status(review: Review, denied: tuple[Violation, ...]) -> dict[str, Any]:
    reason = denial_reason(review.request, denied)
    shown = denied[:MAX_CAUSES]
    causes = [_status_cause(violation) for violation in shown]
    messages = list({f"{cause['field']}: {cause['message']}": None for cause in causes})
    if len(denied) > len(shown):
        messages.append(f"{ELLIPSIS} and {len(denied) - len(shown)} more")
    listed = f"[{', '.join(messages)}]" if len(messages) > 1 else messages[0]
    # A request has no name if its object uses generateName, or if it deletes a collection.
    validated = (review.request.object or review.request.old_object) if review.request else None
    name = truncate(review.name or (validated.metadata.name if validated else ""), MAX_TEXT)
    # NewInvalid reports the kind, and NewForbidden the resource.
    resource = review.resource or resource_plural(review.kind)
    kind = review.kind if reason == DenialReason.INVALID else resource
    qualified = f"{kind}.{review.group}" if review.group else kind
    return {
        "status": "Failure",
        "message": f'{qualified} "{name}" is {reason.lower()}: {listed} ({_rule_names(denied)})',
        "reason": reason,
        "details": {"name": name, "group": review.group, "kind": kind, "causes": causes},
        "code": _STATUS_CODES[reason],
    }


def _rule_names(violations: Iterable[Violation]) -> str:
    names = {violation.rule: None for violation in violations}
    return f"{'rules' if len(names) > 1 else 'rule'} {', '.join(names)}"


def _status_cause(violation: Violation) -> dict[str, str]:
    error = violation.error
    return {
        "reason": error.type,
        "message": truncate(error.message, MAX_TEXT),
        "field": truncate(str(error.field), MAX_TEXT),
    }


def truncate_warnings(messages: Iterable[str]) -> list[str]:
    """Fit ``messages`` into the API server's warning limits, marking any truncation."""
    # The end of a warning says how to fix the problem.
    texts = list(dict.fromkeys(truncate_middle(printable(each), MAX_TEXT) for each in messages))
    total, size, rest = len(texts), sum(map(len, texts)), ""
    while size + len(rest) > MAX_WARNINGS:
        size -= len(texts.pop())
        rest = f"{ELLIPSIS} and {total - len(texts)} more warnings"
    return [*texts, rest] if rest else texts


def _audit_annotations(verdict: Verdict) -> dict[str, str]:
    annotations = {"verdict": decision(verdict)}
    if verdict.violations:
        annotations["rules"] = ",".join({each.rule: None for each in verdict.violations})
        annotations["violations"] = _audit_violations(verdict.violations)
    if verdict.unanswered:
        annotations["unanswered"] = ",".join(verdict.unanswered)
    return annotations


class _AuditEntry(Struct, gc=False):
    rule: str
    enforcement: str
    field: str
    reason: str
    message: str


def _audit_violations(violations: tuple[Violation, ...]) -> str:
    """Encode violations as JSON for an audit annotation, with a count of any that do not fit.

    Rejected values are omitted: they may be sensitive, and audit logs are widely read.
    """
    entries = [
        _AuditEntry(
            each.rule,
            each.enforcement,
            truncate(each.error.field, MAX_WARNING),
            each.error.type,
            truncate(each.error.detail, MAX_WARNING),
        )
        for each in violations
    ]
    encoded = _to_json(entries)
    if len(encoded) > MAX_ANNOTATION:
        room = MAX_ANNOTATION - len(f'[,{{"omitted":{MAX_VIOLATIONS}}}]')
        sizes = (len(_to_json(each)) + len(",") for each in entries)
        kept = bisect_right(list(accumulate(sizes)), room)
        encoded = _to_json([*entries[:kept], {"omitted": len(entries) - kept}])
    return encoded.decode()
