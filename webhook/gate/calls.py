"""Record the ``pods/eviction`` calls that wait for responders in the pod's EvictionRequest."""

from datetime import datetime, timedelta
from typing import Any, Final, NamedTuple
from zlib import crc32

from rules._hold.record import is_recent
from rules.api import API_VERSION, Intent, PodReference
from rules.delete_options import DeleteOptions, encode_options
from rules.request_metadata import (
    AUTOSCALER_ANNOTATION,
    BACKGROUND_ANNOTATION,
    BLOCKER_ANNOTATION,
    CALL_TIME_ANNOTATION,
    CALLER_ANNOTATION,
    CORDONED_NODE_ANNOTATION,
    DELETE_OPTIONS_ANNOTATION,
    GATE_LABEL,
    GATE_REQUESTER,
    OFFER_ANNOTATION,
    QUEUE_ANNOTATIONS,
    QUEUED_ANNOTATION,
    RETRY_WINDOW,
)
from rules.texts import truncate
from rules.times import format_time
from webhook.gate.progress import GateEvictionRequest, call_time_annotation

_RECORD_INTERVAL: Final = timedelta(seconds=30)
_RECORD_JITTER: Final = timedelta(seconds=15)
"""Spreads the writes for the pods of a node, whose retries all arrive together."""
_FIRST_RETRY: Final = timedelta(seconds=4)
"""A blocked caller's first retry is recorded this early: only a retry can free an idle slot."""
_POD_CHECK_INTERVAL: Final = timedelta(seconds=60)
"""How long after a recorded call the gate holds retries without looking up the pod again."""
_MAX_CALLER: Final = 1024
"""Characters of a user name. All annotations of an object together are limited to 256 KiB."""


class HeldEvictionCall(NamedTuple):
    user: str
    time: datetime
    background: DeleteOptions | None = None
    """The call's options, if it uses the descheduler's background protocol."""


def request_document(
    namespace: str, pod: PodReference, caller: str, now: datetime, cordoned_node: str = ""
) -> dict[str, Any]:
    """Build the gate's EvictionRequest for a pod, named after its UID so that it is unique."""
    annotations = {
        CALLER_ANNOTATION: truncate(caller, _MAX_CALLER),
        CALL_TIME_ANNOTATION: format_time(now),
    }
    if cordoned_node:
        annotations[CORDONED_NODE_ANNOTATION] = cordoned_node
    return {
        "apiVersion": API_VERSION,
        "kind": "EvictionRequest",
        "metadata": {
            "name": f"gate-{pod.uid}",
            "namespace": namespace,
            "labels": {GATE_LABEL: "true"},
            "annotations": annotations,
        },
        "spec": {
            "target": {"pod": {"name": pod.name, "uid": pod.uid}},
            "requester": GATE_REQUESTER,
            "intent": str(Intent.EVICTION),
        },
    }


def build_request_and_patch(
    namespace: str,
    pod: PodReference,
    call: HeldEvictionCall,
    own: GateEvictionRequest | None,
    *,
    cordoned_node: str = "",
    use_slots: bool = True,
) -> tuple[dict[str, Any], dict[str, Any]]:
    """Build an EvictionRequest that records ``call``, and a merge patch in case it exists.

    With slots the patch leaves the intent alone, so a stale cache cannot undo a grant or a
    withdrawal. Without them the webhook activates the request itself.
    """
    document = request_document(namespace, pod, call.user, call.time, cordoned_node)
    metadata, time = document["metadata"], format_time(call.time)
    changes = _annotation_changes(call, own) | metadata["annotations"]
    patch: dict[str, Any] = {"metadata": {"labels": metadata["labels"], "annotations": changes}}
    if not use_slots:
        changes |= dict.fromkeys(QUEUE_ANNOTATIONS)
        patch["spec"] = {"intent": str(Intent.EVICTION)}
    metadata["annotations"] = {name: value for name, value in changes.items() if value is not None}
    if use_slots:
        metadata["annotations"][QUEUED_ANNOTATION] = time
        document["spec"]["intent"] = str(Intent.WITHDRAWN)
    return document, patch


def _annotation_changes(
    call: HeldEvictionCall, own: GateEvictionRequest | None
) -> dict[str, str | None]:
    time = format_time(call.time)
    changes: dict[str, str | None] = {
        name: None
        for name, called in (own.callers.items() if own else ())
        if not is_recent(RETRY_WINDOW, called, call.time)
    }
    changes[call_time_annotation(call.user)] = time
    if own is None or not own.is_active_or_queued:
        changes |= dict.fromkeys((CORDONED_NODE_ANNOTATION, AUTOSCALER_ANNOTATION))
        changes[QUEUED_ANNOTATION] = time
    if own is None or not own.is_active_or_queued or own.has_offer:
        changes |= dict.fromkeys(
            (BLOCKER_ANNOTATION, OFFER_ANNOTATION, BACKGROUND_ANNOTATION, DELETE_OPTIONS_ANNOTATION)
        )
    if call.background is not None:
        changes[BACKGROUND_ANNOTATION] = "true"
        changes[DELETE_OPTIONS_ANNOTATION] = encode_options(call.background)
    return changes


def should_record_call(call: HeldEvictionCall, own: GateEvictionRequest) -> bool:
    """Whether a retried eviction call is worth a write to the pod's open EvictionRequest."""
    if own.has_offer or (call.background is not None and not own.is_background):
        return True
    if own.blocker and own.call_time == own.queued_time:
        return not is_recent(_FIRST_RETRY, own.last_eviction_call_time(call.user), call.time)
    return not (has_recent_call(own, call.time) and has_recent_call(own, call.time, call.user))


def has_recent_call(own: GateEvictionRequest, now: datetime, user: str | None = None) -> bool:
    """Whether the EvictionRequest has a recent eviction call by ``user`` (None: by anyone)."""
    fraction = crc32(own.pod.uid.encode()) / 2**32
    interval = _RECORD_INTERVAL + fraction * _RECORD_JITTER
    return is_recent(interval, own.last_eviction_call_time(user), now)


def can_skip_pod_lookup(own: GateEvictionRequest, now: datetime, user: str | None = None) -> bool:
    """Whether the last eviction call is recent enough to assume that the pod was not replaced."""
    return is_recent(_POD_CHECK_INTERVAL, own.last_eviction_call_time(user), now)
