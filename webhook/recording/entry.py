"""The storage format of a recording: one JSON line per admission review.

A line is ``{"now": TIME, "review": AdmissionReview, "facts": …}``, where the review has both
request and response. It holds only what rules need: pods are reduced to their responders, and
users' credentials are removed.
"""

from datetime import datetime
from typing import Any, NamedTuple

import msgspec
from msgspec import Raw, Struct
from msgspec.structs import replace

from rules.model.api import UNREAD_METADATA, Pod
from rules.model.decode import KIND_SCHEMAS, KindSchema, decode_model, read_object
from rules.model.facts import (
    EvictPermissionLookup,
    EvictPermissionResult,
    Facts,
    Lookup,
    LookupResult,
    Permission,
    PodsByNameAndUid,
    TargetLookup,
)
from rules.model.lifecycle.request_metadata import ANNOTATION_PREFIX


class RequestAndResponse(NamedTuple):
    """A validated request, the cluster state used for it, and the response."""

    body: bytes
    """The AdmissionReview as received. Its kind is one that Usher validates."""
    now: datetime
    facts: Facts
    answer: bytes
    """The AdmissionReview that was sent back."""

    @property
    def size(self) -> int:
        return len(self.body) + len(self.answer)


class _RecordedLookups(Struct, frozen=True):
    """The cluster state in a recorded review, with one JSON list per type of lookup.

    A named tuple is stored by position, so its fields must keep their order.
    """

    permissions: tuple[tuple[Permission, bool], ...] = ()
    targets: tuple[tuple[TargetLookup, PodsByNameAndUid], ...] = ()
    rights: tuple[tuple[EvictPermissionLookup, EvictPermissionResult], ...] = ()


class _ReviewResponse(Struct):
    response: Raw


def encode_entry(exchange: RequestAndResponse) -> bytes:
    review: dict[str, Any] = msgspec.json.decode(exchange.body)
    request = review["request"]
    kind = request["kind"]
    schema = KIND_SCHEMAS[kind.get("group") or "", kind["version"], kind["kind"]]
    for key in ("object", "oldObject"):
        if request.get(key) is not None:
            request[key] = _redact_object(schema, request[key])
    if isinstance(user := request.get("userInfo"), dict):
        user.pop("extra", None)
    review["response"] = msgspec.json.decode(exchange.answer, type=_ReviewResponse).response
    entry = {"now": exchange.now, "review": review, "facts": _group_lookups_by_type(exchange.facts)}
    return msgspec.json.encode(entry) + b"\n"


def _redact_object(schema: KindSchema, document: dict[str, Any]) -> Any:
    """Remove the fields that no rule reads. In a pod they may hold secrets."""
    if schema.model is not Pod:
        for name in UNREAD_METADATA:
            document.get("metadata", {}).pop(name, None)
        return document
    pod: Any = read_object(schema, msgspec.json.encode(document))
    annotations = pod.metadata.annotations.items()
    ours = {name: value for name, value in annotations if name.startswith(ANNOTATION_PREFIX)}
    reduced: Any = replace(pod, metadata=replace(pod.metadata, annotations=ours))
    for name in reversed(schema.pod_template_path):
        reduced = {name: reduced}
    return reduced


def _group_lookups_by_type(facts: Facts) -> dict[str, list[tuple[Lookup, LookupResult]]]:
    answers = facts.answers.items()
    types = {"permissions": Permission, "targets": TargetLookup, "rights": EvictPermissionLookup}
    return {
        name: [pair for pair in answers if type(pair[0]) is type_] for name, type_ in types.items()
    }


def decode_recorded_lookups(value: Any) -> Facts:
    """Decode the cluster state that was recorded with a review. Raises DecodeError."""
    stored = decode_model(_RecordedLookups, value)
    return Facts(dict((*stored.permissions, *stored.targets, *stored.rights)))
