"""Cached facts, such as "the pod is gone", to verify before ending an Eviction or request.

A final condition cannot be undone, and caches can be stale after a stalled watch or a leader
change. So these facts are read again, unless the watch reported the object's deletion.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from controller.eviction.planning import conditions
from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.planning.target import ResolvedTarget
from controller.eviction.planning.writes import EVICTION_REQUEST_KIND, Write
from rules.model.api import Eviction, EvictionRequest, Intent, PodReference
from rules.model.lifecycle.states import EVICTION_INVALID


@dataclass(frozen=True, slots=True)
class PodIsGone:
    """A cached fact to verify: no pod has this name and UID."""

    pod: PodReference


@dataclass(frozen=True, slots=True)
class RequestIsInactive:
    """A cached fact to verify: the request was deleted or withdrawn with no other one active."""

    name: str
    uid: str
    pod: PodReference


@dataclass(frozen=True, slots=True)
class NoActiveRequest:
    pod: PodReference


type Assumption = PodIsGone | RequestIsInactive | NoActiveRequest

_POD_GONE_REASONS: Final = (conditions.POD_DELETED.target_evicted.reason, EVICTION_INVALID)
_CANCELED_REASON: Final = conditions.CANCELED.failed.reason


def assumptions_to_verify(
    write: Write, about: Eviction | EvictionRequest, snapshot: Snapshot
) -> tuple[Assumption, ...]:
    """Return the cached facts to verify before ``write`` ends an Eviction or request."""
    pod = about.spec.target.pod
    reason = write.terminal_condition_reason
    if pod is None or reason is None:
        return ()
    target = ResolvedTarget.find(snapshot, write.key.namespace, pod)
    if reason in _POD_GONE_REASONS and target.pod is None and target.uid_mismatch is None:
        return (PodIsGone(pod),)
    if reason == _CANCELED_REASON and isinstance(about, Eviction):
        return _cancel_assumptions(about, pod, snapshot.requests_of(write.key.namespace, pod))
    return ()


def _cancel_assumptions(
    eviction: Eviction, pod: PodReference, requests: Sequence[EvictionRequest]
) -> tuple[Assumption, ...]:
    """Return the facts to verify before canceling an Eviction: its requests are all inactive."""
    names_by_uid = {request.metadata.uid: request.metadata.name for request in requests}
    names_by_uid |= {
        owner.uid: owner.name
        for owner in eviction.metadata.owner_references
        if owner.kind == EVICTION_REQUEST_KIND
    }
    requesters = {request.spec.requester for request in requests}
    has_unknown_request = any(
        requester.intent == Intent.EVICTION and requester.name not in requesters
        for requester in eviction.status.requesters
    )
    if has_unknown_request or not names_by_uid:
        return (NoActiveRequest(pod),)
    return tuple(RequestIsInactive(name, uid, pod) for uid, name in sorted(names_by_uid.items()))
