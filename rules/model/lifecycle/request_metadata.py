"""Usher's requester names, and its labels and annotations on EvictionRequests.

These are storage formats, shared by the gate, the controller and the command line.
"""

from collections.abc import Iterable
from datetime import datetime, timedelta
from hashlib import sha256
from typing import Any, Final

from rules.model.api import ConditionStatus, ConditionType, EvictionRequest, Intent
from rules.model.lifecycle.old_hold_format import HELD_LABEL, HOLD_ANNOTATIONS
from rules.model.lifecycle.slot_requests import (
    PREEMPTION_ANNOTATION,
    REFUSAL_ANNOTATIONS,
    SLOTS_ANNOTATION,
)
from rules.model.lifecycle.states import EVICTION_INVALID, condition_of, is_condition_true
from rules.text.formats import MAX_LABEL_BYTES
from rules.text.times import parse_time

GATE_REQUESTER: Final = "gate.usher.dev/eviction"
"""The requester for held ``pods/eviction`` calls."""
DRAIN_REQUESTER: Final = "drain.usher.dev/node"
"""The requester for ``usher drain`` and ``usher evict``."""

GATE_LABEL: Final = "usher.dev/gate"
"""Selects the gate's requests. The value is ignored."""
DRAIN_LABEL: Final = "usher.dev/drain"
"""The drain that a request belongs to; see :func:`drain_label` for the value."""
ANNOTATION_PREFIX: Final = "usher.dev/"
"""Only the requester may change these annotations; see the guard ``requester-identity``."""
DEADLINE_ANNOTATION: Final = "usher.dev/deadline"
"""When the request fails, in RFC 3339. The pod's Eviction fails with the last of its requests."""
DELETE_OPTIONS_ANNOTATION: Final = "usher.dev/delete-options"
"""The ``deleteOptions`` that the default evictor sends, as JSON."""
FILLED_UID_ANNOTATION: Final = "usher.dev/filled-uid"
"""Present if the webhook has filled in the target's UID. The request then has no TTL."""
SKIP_REPLACEMENT_CHECK: Final = "usher.dev/skip-replacement-check"
"""On a ``pods/eviction`` call: the gate does not ask whether Usher admits the pod's replacement.
The default evictor copies it from a request."""

# The gate's annotations. Timestamps are RFC 3339, by the API server's clock.
CALLER_ANNOTATION: Final = "usher.dev/last-caller"
"""The user who made the last recorded ``pods/eviction`` call."""
CALL_TIME_ANNOTATION: Final = "usher.dev/last-call-time"
"""The time of that call."""
CALLER_PREFIX: Final = "usher.dev/caller-"
"""Followed by a digest of a user name: the time of that user's last call."""
THEN_EVICT_CALL_ANNOTATION: Final = f"{CALLER_PREFIX}then-evict"
"""The time of the last call for ``--then-evict``. The gate removes it as it does a user's."""
CORDONED_NODE_ANNOTATION: Final = "usher.dev/cordoned-node"
"""The pod's node, if it was being drained. Uncordoning it withdraws the request.

``usher drain`` writes it too, except with ``--keep-requests``.
"""
AUTOSCALER_ANNOTATION: Final = "usher.dev/cluster-autoscaler"
"""Present if cluster-autoscaler drained the node. It uncordons between its attempts."""
BACKGROUND_ANNOTATION: Final = "usher.dev/background"
"""Present if the descheduler asked for an eviction in the background, and will not retry."""
QUEUED_ANNOTATION: Final = "usher.dev/queued-time"
"""Since when the request has waited for a slot. Its intent is Withdrawn until it gets one."""
BLOCKER_ANNOTATION: Final = "usher.dev/blocked-by"
"""Why the queued request got no slot, as a message."""
OFFER_ANNOTATION: Final = "usher.dev/slot-offer-time"
"""When a slot became free for the blocked request. The caller's next retry claims it."""
QUEUE_ANNOTATIONS: Final = (QUEUED_ANNOTATION, BLOCKER_ANNOTATION, OFFER_ANNOTATION)
"""Removed when a request leaves the queue."""
CACHED_ANNOTATIONS: Final[tuple[str, ...]] = (
    DEADLINE_ANNOTATION,
    DELETE_OPTIONS_ANNOTATION,
    FILLED_UID_ANNOTATION,
    SKIP_REPLACEMENT_CHECK,
    CALLER_ANNOTATION,
    CALL_TIME_ANNOTATION,
    THEN_EVICT_CALL_ANNOTATION,
    CORDONED_NODE_ANNOTATION,
    AUTOSCALER_ANNOTATION,
    BACKGROUND_ANNOTATION,
    *QUEUE_ANNOTATIONS,
    SLOTS_ANNOTATION,
    PREEMPTION_ANNOTATION,
    *REFUSAL_ANNOTATIONS,
    *HOLD_ANNOTATIONS,
)
"""The annotations that the controller caches."""

RETRY_WINDOW: Final = timedelta(seconds=90)
"""A caller counts as retrying for this long after a recorded call. The gate records retries every
45 s at the latest, and the slowest drain tool, Cluster API, retries every 20 s."""

_DIGEST_LENGTH: Final = 10
"""The length of the digest that distinguishes truncated node names."""


def drain_label(node: str) -> str:
    """Return a node's name as a label value, truncated and hashed if it is too long."""
    if len(node) <= MAX_LABEL_BYTES:
        return node
    digest = sha256(node.encode()).hexdigest()[:_DIGEST_LENGTH]
    # Also used in object names, where no segment may start with a hyphen.
    return f"{node[: MAX_LABEL_BYTES - _DIGEST_LENGTH - 1].rstrip('-.')}-{digest}"


def gate_request_name(pod_uid: str) -> str:
    return f"gate-{pod_uid}"


def drain_request_name(node: str, pod_uid: str) -> str:
    """Return the name of the EvictionRequest that ``usher drain`` creates for a pod."""
    return f"drain-{drain_label(node)}-{pod_uid}"


def evict_request_name(pod_uid: str) -> str:
    """Return the name of the EvictionRequest that ``usher evict`` creates for a pod."""
    return f"evict-{pod_uid}"


def node_cordoned_by_command(request: EvictionRequest) -> str:
    """Return the node whose uncordon withdraws this request of ``usher drain``, or "".

    The requester has written that name, so compare it with the pod's node before using it.
    """
    if request.spec.requester == GATE_REQUESTER:
        return ""
    return request.metadata.annotations.get(CORDONED_NODE_ANNOTATION, "")


def is_gate_request(request: EvictionRequest) -> bool:
    """Whether this is the one request that the gate keeps for its target pod."""
    pod = request.spec.target.pod
    has_name = pod is not None and request.metadata.name == gate_request_name(pod.uid)
    return has_name and request.spec.requester == GATE_REQUESTER


def deadline_of(request: EvictionRequest) -> datetime | None:
    """Return the request's deadline, or None if it is missing or malformed."""
    return time_from_annotation(request, DEADLINE_ANNOTATION)


def earliest_deadline(requests: Iterable[EvictionRequest]) -> datetime | None:
    """Return the earliest deadline among the active requests."""
    deadlines = (deadline_of(request) for request in requests if wants_eviction(request))
    return min(filter(None, deadlines), default=None)


def last_eviction_call_time(request: EvictionRequest) -> datetime | None:
    """Return when the gate last recorded a ``pods/eviction`` call in ``request``, or None."""
    return time_from_annotation(request, CALL_TIME_ANNOTATION)


def wants_eviction(request: EvictionRequest) -> bool:
    """Whether the request is active; one that is being deleted counts as withdrawn."""
    return request.metadata.deletion_timestamp is None and request.spec.intent == Intent.EVICTION


def is_descheduler_request(request: EvictionRequest) -> bool:
    """Whether the EvictionRequest stands for a descheduler eviction, which is never retried."""
    return BACKGROUND_ANNOTATION in request.metadata.annotations


def allows_default_evictor(request: EvictionRequest) -> bool:
    """Whether the default evictor may evict the pod for this request.

    Clients read the gate's 429 as "nothing happened", so only their own retry may evict the pod.
    """
    is_held_call = request.spec.requester == GATE_REQUESTER and not is_descheduler_request(request)
    return wants_eviction(request) and not is_held_call


def is_done(request: EvictionRequest) -> bool:
    """Whether the request's status, at its current generation, says evicted or invalid."""
    status = request.status
    failed = condition_of(status.conditions, ConditionType.FAILED)
    is_invalid = (
        failed is not None
        and failed.status == ConditionStatus.TRUE
        and failed.reason == EVICTION_INVALID
    )
    is_final = is_invalid or is_condition_true(status.conditions, ConditionType.TARGET_EVICTED)
    return is_final and status.observed_generation == request.metadata.generation


def is_queued(request: EvictionRequest) -> bool:
    """Whether the EvictionRequest is waiting for the controller to activate it."""
    return is_marked_as_queued(request) and not is_done(request)


def is_marked_as_queued(request: EvictionRequest) -> bool:
    """Whether the request is queued, or has ended in the queue and still has its annotations."""
    return (
        (
            request.spec.requester == GATE_REQUESTER
            or SLOTS_ANNOTATION in request.metadata.annotations
        )
        and request.spec.intent == Intent.WITHDRAWN
        and request.metadata.deletion_timestamp is None
        and QUEUED_ANNOTATION in request.metadata.annotations
    )


def queued_reason(request: EvictionRequest) -> str:
    """Return why a queued EvictionRequest must wait, or "" if the controller has not said yet."""
    return request.metadata.annotations.get(BLOCKER_ANNOTATION, "")


def withdrawal_patch() -> dict[str, Any]:
    """Return the merge patch that withdraws a request, whether it is active or queued."""
    annotations = dict.fromkeys((*QUEUE_ANNOTATIONS, *REFUSAL_ANNOTATIONS, *HOLD_ANNOTATIONS))
    return {
        "metadata": {"annotations": annotations, "labels": {HELD_LABEL: None}},
        "spec": {"intent": str(Intent.WITHDRAWN)},
    }


def time_from_annotation(request: EvictionRequest, annotation: str) -> datetime | None:
    """Return the timestamp in an annotation, or None if it is missing or malformed."""
    try:
        return parse_time(request.metadata.annotations.get(annotation, ""))
    except ValueError:
        return None
