"""Plan what a ``pods/eviction`` call changes in the gate's EvictionRequest for its pod."""

from datetime import datetime, timedelta
from enum import Enum, auto
from typing import Any, Final, NamedTuple
from zlib import crc32

from drain.hold.responders import started_responders
from rules.model.api import API_VERSION, Intent, PodReference
from rules.model.hold_record import is_recent
from rules.model.lifecycle.delete_options import DeleteOptions, encode_options
from rules.model.lifecycle.old_hold_format import HOLD_ANNOTATIONS
from rules.model.lifecycle.request_metadata import (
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
    THEN_EVICT_CALL_ANNOTATION,
    gate_request_name,
    withdrawal_patch,
)
from rules.model.policies import SURGE_RESPONDER
from rules.text.texts import truncate
from rules.text.times import format_time
from webhook.gate.decision import CallerKind, WaitState
from webhook.gate.gathered import EvictionCall, GatheredState
from webhook.gate.progress import GateEvictionRequest, call_time_annotation
from webhook.trail import Action, RequestChange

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
    is_for_then_evict: bool = False


class RequestWrite(Enum):
    YIELD = auto()
    """Withdraw the request: a policy holds the pod, and a waiting pod holds no slot."""
    REQUEST = auto()
    """Queue the request, claim an offered slot, or note a retry while the responders work."""
    NOTE = auto()
    """Note a call that does not wait for responders, so that the request stays."""


def plan_write(call: EvictionCall, gathered: GatheredState) -> RequestWrite | None:
    """Return the write that the call needs, if any."""
    own, progress = gathered.progress.own, gathered.progress
    is_waiting = gathered.wait_state is WaitState.HOLDS
    is_evictor = call.caller is CallerKind.EVICTOR
    if gathered.awaits_responders and not (is_waiting or is_evictor):
        is_new = own is None or not own.is_active_or_queued
        is_due = own is not None and should_record_call(_held_call(call, gathered), own)
        return RequestWrite.REQUEST if is_new or is_due else None
    if own is None or not own.is_active_or_queued:
        return None
    # Withdrawing would undo a surge. It keeps its replacement until the pod is free again.
    has_surged = progress.eviction and SURGE_RESPONDER in started_responders(progress.eviction)
    if is_waiting and not has_surged:
        return RequestWrite.YIELD
    is_due = not is_evictor and should_record_call(_noted_call(call), own)
    return RequestWrite.NOTE if is_due else None


def planned_change(call: EvictionCall, gathered: GatheredState) -> RequestChange | None:
    """Return how the call's write changes the request, with the caller as its author."""
    kind, own = plan_write(call, gathered), gathered.progress.own
    if kind is RequestWrite.YIELD:
        action = Action.WITHDRAWN
    elif kind is RequestWrite.REQUEST and own is None:
        action = Action.CREATED
    elif kind is RequestWrite.REQUEST and own is not None and not own.is_active_or_queued:
        action = Action.RENEWED
    else:
        return None
    pod = gathered.pod(call.name)
    name = gate_request_name(pod.uid)
    return RequestChange(action, call.user.name, call.namespace, name, GATE_REQUESTER, pod)


def build_write(
    kind: RequestWrite,
    call: EvictionCall,
    gathered: GatheredState,
    *,
    cordoned_node: str,
    use_slots: bool,
) -> tuple[dict[str, Any], dict[str, Any]]:
    """Build the EvictionRequest, and the merge patch to use if it exists."""
    is_request, own = kind is RequestWrite.REQUEST, gathered.progress.own
    document, patch = build_request_and_patch(
        call.namespace,
        gathered.pod(call.name),
        _held_call(call, gathered) if is_request else _noted_call(call),
        own,
        cordoned_node=cordoned_node,
        use_slots=use_slots or not is_request,
    )
    if own is not None and not own.is_active_or_queued and (own.wait_reason or own.wait_start):
        patch["metadata"]["annotations"] |= dict.fromkeys(HOLD_ANNOTATIONS)  # left by Usher 0.3
    return document, withdrawal_patch() if kind is RequestWrite.YIELD else patch


def _noted_call(call: EvictionCall) -> HeldEvictionCall:
    return HeldEvictionCall(call.user.name, call.now, is_for_then_evict=call.is_for_then_evict)


def _held_call(call: EvictionCall, gathered: GatheredState) -> HeldEvictionCall:
    is_background = call.is_from_descheduler and gathered.target and gathered.target.is_evict_only
    return _noted_call(call)._replace(background=call.options if is_background else None)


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
            "name": gate_request_name(pod.uid),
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
    cordoned_node: str,
    use_slots: bool,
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
    if call.is_for_then_evict:
        changes[THEN_EVICT_CALL_ANNOTATION] = time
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
    then_evict_time = own.callers.get(THEN_EVICT_CALL_ANNOTATION)
    if call.is_for_then_evict and not is_recent(_RECORD_INTERVAL, then_evict_time, call.time):
        return True
    if own.blocker and own.call_time == own.queued_time:
        return not is_recent(_FIRST_RETRY, own.last_eviction_call_time(call.user), call.time)
    return not (has_recent_call(own, call.time) and has_recent_call(own, call.time, call.user))


def has_recent_call(own: GateEvictionRequest, now: datetime, user: str | None = None) -> bool:
    """Whether the EvictionRequest has a recent eviction call by ``user`` (None: by anyone)."""
    fraction = crc32(own.pod.uid.encode()) / 2**32
    interval = _RECORD_INTERVAL + fraction * _RECORD_JITTER
    return is_recent(interval, own.last_eviction_call_time(user), now)


def can_skip_pod_lookup(own: GateEvictionRequest, now: datetime, user: str) -> bool:
    """Whether the user's last call is recent enough to assume that the pod was not replaced."""
    return is_recent(_POD_CHECK_INTERVAL, own.last_eviction_call_time(user), now)
