"""Says which parts of a hand-written review the rules did not judge.

The decision stays that of Kubernetes. An API server's reviews get none of these warnings: their
kind and resource fit the object, and it resets what a write may not change before it validates.
"""

import json
from collections.abc import Iterator
from typing import Final

from rules.admission.status import has_status, not_among, status_violations
from rules.admission.unchanged import unchanged_violations
from rules.catalog import GUARDS
from rules.evaluate import EnforcementPolicy, Verdict, Violation
from rules.model.api import GROUP, ApiType, Eviction, EvictionRequest
from rules.model.decode import KIND_SCHEMAS, DecodeError, read
from rules.model.policies import POLICY_GROUP
from rules.model.request import STATUS, Operation, Request
from rules.rule import Enforcement
from webhook.review import Review, resource_plural

_BUILT_IN_RULES: Final = EnforcementPolicy(dict.fromkeys(GUARDS, Enforcement.OFF))
_OWN_GROUPS: Final = (GROUP, POLICY_GROUP)
_UNCHANGED: Final = "not judged, because oldObject has it too"


class _TypeMeta(ApiType):
    api_version: str = ""
    kind: str = ""


def unjudged_warnings(review: Review, verdict: Verdict) -> list[str]:
    """Return the warnings. There are none if the rules saw all that concerns them."""
    if problem := _envelope_problem(review):
        return [f"nothing was judged: {problem}"]
    if review.request is None or review.is_partial:
        return []
    warnings = list(_ignored_parts(review.request))
    if review.is_hand_written:
        unchanged = unchanged_violations(review.request, _BUILT_IN_RULES)
        texts = map(_describe, not_among(verdict.violations, unchanged))
        listed = set(warnings)
        warnings += [f"{_UNCHANGED}: {text}" for text in texts if text not in listed]
    return warnings


def skipped_guard_warnings(review: Review, verdict: Verdict) -> list[str]:
    """Name the guards that could have denied a hand-written review in a cluster."""
    if not (review.is_hand_written and verdict.unanswered and verdict.allowed):
        return []
    return [f"these guards need a cluster, and were not judged: {', '.join(verdict.unanswered)}"]


def _envelope_problem(review: Review) -> str | None:
    if review.request is None:
        return _kind_problem(review) or _resource_problem(review)
    if review.operation == Operation.CONNECT:
        return "request.operation must be CREATE, UPDATE or DELETE"
    if review.subresource and review.operation != Operation.UPDATE:
        return f"request.subResource '{STATUS}' needs the operation UPDATE"
    return None


def _kind_problem(review: Review) -> str | None:
    """Say why ``request.kind`` names no kind with rules, unless an API server could send it."""
    named = (review.group, review.version, review.kind)
    if named in KIND_SCHEMAS:
        return None
    if meant := _meant_kind(review):
        fields = dict(zip(("group", "version", "kind"), meant, strict=True))
        return f"request.kind must be {json.dumps(fields)}"
    if not review.version or not review.kind:
        return "request.kind must have the object's group, version and kind"
    if review.group == GROUP:
        return f"request.kind must be Eviction or EvictionRequest, the kinds of {GROUP}"
    return None


def _meant_kind(review: Review) -> tuple[str, str, str] | None:
    """Return the kind with rules that the object has, or that an inexact request.kind suggests."""
    try:
        declared = read(_TypeMeta, review.raw)
    except DecodeError:  # a deletion has no object
        declared = _TypeMeta()
    declared_group, _, declared_version = declared.api_version.rpartition("/")
    if (declared_group, declared_version, declared.kind) in KIND_SCHEMAS:
        return declared_group, declared_version, declared.kind
    for group, version, kind in KIND_SCHEMAS:
        if kind.lower() == review.kind.lower() and review.group in ("", group):
            return group, version, kind
    return None


def _resource_problem(review: Review) -> str | None:
    """Say why no rule applies to a review, although its kind has rules."""
    if (review.group, review.version, review.kind) not in KIND_SCHEMAS:
        return None
    if review.subresource in ("", STATUS):
        fields = {
            "group": review.group,
            "version": review.version,
            "resource": resource_plural(review.kind),
        }
        return f"request.resource must be {json.dumps(fields)}"
    if review.group in _OWN_GROUPS:  # pods have further subresources
        return f"request.subResource must be '{STATUS}' or empty"
    return None


def _ignored_parts(request: Request) -> Iterator[str]:
    new, old = request.object, request.old_object
    if not isinstance(new, Eviction | EvictionRequest):
        return
    stored = old if isinstance(old, Eviction | EvictionRequest) else None
    if request.subresource:
        if stored is not None and new.spec != stored.spec:
            yield (
                "the spec was not judged: an API server ignores it in a status update; to judge "
                "it, remove request.subResource"
            )
    elif has_status(new) and (stored is None or new.status != stored.status):
        yield (
            "the status was not judged: an API server ignores it in this write; to judge it, send "
            f"an UPDATE with request.subResource '{STATUS}' and an oldObject"
        )
        yield from map(_describe, status_violations(request, _BUILT_IN_RULES))


def _describe(violation: Violation) -> str:
    return f"{violation.error} (rule {violation.rule})"
