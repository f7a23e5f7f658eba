"""Denies a review that is too large to read, from its first bytes.

An HTTP error would leave it to ``failurePolicy``. A client could then pad its object to skip any
webhook that fails open: an API server accepts 3 MiB, and its JSON has six bytes for each ``<``.
"""

import re
from typing import Final

import structlog
from msgspec import Struct, json

from rules.model.decode import KIND_SCHEMAS, DecodeError, read
from rules.model.request import Operation
from webhook.review import API_VERSIONS, KIND

HEAD_BYTES: Final = 4096
"""An API server sends the uid, kind, names and operation first, in about 500 bytes."""

_GATED_KIND: Final = ("policy", "Eviction")
_KINDS: Final = {(group, kind) for group, _, kind in KIND_SCHEMAS} | {_GATED_KIND}
_find_end: Final = re.compile(rb',\s*"(?:userInfo|object|oldObject)"\s*:').search

_log = structlog.get_logger()


class _Kind(Struct):
    group: str = ""
    kind: str = ""


class _Request(Struct):
    uid: str
    kind: _Kind
    operation: str
    name: str = ""
    namespace: str = ""


class _Head(Struct, rename="camel"):
    api_version: str
    request: _Request


def deny_oversized(head: bytes, size: int, limit: int) -> bytes | None:
    """Return the denial of a review that starts with ``head``, or None to leave it unanswered.

    A deletion stays unanswered: its client cannot pad it, and must be able to remove the object.
    """
    if (review := _read_head(head)) is None:
        return None
    request = review.request
    if (request.kind.group, request.kind.kind) not in _KINDS:
        return None
    if request.operation == Operation.DELETE:
        return None
    _log.warning(
        "denied a review that is too large",
        uid=request.uid,
        kind=request.kind.kind,
        namespace=request.namespace,
        name=request.name,
        size=size,
    )
    message = (
        f"the {request.kind.kind} is too large for Usher to check: its admission review has "
        f"{size} bytes, and may have at most {limit} (--max-body)"
    )
    status = {
        "status": "Failure",
        "message": message,
        "reason": "RequestEntityTooLarge",
        "code": 413,
    }
    response = {"uid": request.uid, "allowed": False, "status": status}
    return json.encode({"apiVersion": review.api_version, "kind": KIND, "response": response})


def _read_head(head: bytes) -> _Head | None:
    if (end := _find_end(head, 0, HEAD_BYTES)) is None:
        return None
    try:
        review = read(_Head, head[: end.start()] + b"}}")
    except DecodeError:
        return None
    return review if review.api_version in API_VERSIONS else None
