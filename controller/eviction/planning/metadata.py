"""Plan an Eviction's requester and responder labels, and its owner references.

Labels and references that other field managers own are left alone.
Source: pkg/controller/evictionrequest of Kubernetes 1.38.0-beta.0, ``syncEvictionMetaRefresh``.
"""

from collections.abc import Iterable, Sequence
from datetime import datetime
from enum import StrEnum
from typing import Any, Final

from msgspec.structs import replace

from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.planning.target import ResolvedTarget
from controller.eviction.planning.writes import (
    EVICTION_REQUEST_KIND,
    Plan,
    Write,
    eviction_write,
    owner_reference,
    request_reference,
)
from drain.objects.key import Key
from rules.model.api import API_VERSION, Eviction, EvictionRequest
from rules.model.decode import decode_model


class ParticipantRole(StrEnum):
    """The value of a requester's or responder's label (``EvictionParticipantRole``)."""

    REQUESTER = "requester"
    RESPONDER = "responder"
    REQUESTER_RESPONDER = "requester-responder"


def plan_metadata(key: Key, snapshot: Snapshot, _now: datetime) -> Plan:
    """Plan the labels and owner references of an Eviction."""
    eviction = snapshot.eviction(key)
    if eviction is None or eviction.spec.target.pod is None:
        return Plan()
    pod = eviction.spec.target.pod
    requests = snapshot.requests_of(key.namespace, pod)
    target = ResolvedTarget.find(snapshot, key.namespace, pod)
    labels = _participant_labels(eviction, target, requests)
    kept, added = stored_owners(eviction), _missing_owner_references(eviction, requests)
    if not added and not labels_are_changed(labels, eviction.metadata.labels):
        return Plan()
    return Plan((eviction_write(key, pod, labels, [*kept, *added]),))


def with_labels_and_owners(write: Write, snapshot: Snapshot, now: datetime) -> Write:
    """Add all labels and owners to the write that creates an Eviction, saving a second write."""
    created = decode_model(Eviction, write.apply)
    with_created = replace(snapshot, evictions=(*snapshot.evictions, created))
    return next(iter(plan_metadata(write.key, with_created, now).writes), write)


def _participant_labels(
    eviction: Eviction, target: ResolvedTarget, requests: Iterable[EvictionRequest]
) -> dict[str, str]:
    requesters = {request.spec.requester for request in requests}
    if target.pod is not None:
        responders = {responder.name for responder in target.responders}
    else:
        # The pod is gone, so keep the responder labels that exist.
        responders = {
            name for name, role in eviction.metadata.labels.items() if role in _RESPONDER_ROLES
        }
    roles: dict[str, str] = dict.fromkeys(requesters, ParticipantRole.REQUESTER)
    roles |= dict.fromkeys(responders, ParticipantRole.RESPONDER)
    roles |= dict.fromkeys(requesters & responders, ParticipantRole.REQUESTER_RESPONDER)
    return dict(sorted(roles.items()))


_RESPONDER_ROLES: Final = (ParticipantRole.RESPONDER, ParticipantRole.REQUESTER_RESPONDER)


def labels_are_changed(planned: dict[str, str], stored: dict[str, str]) -> bool:
    """Whether the Eviction needs a label added or changed, or a requester's label removed."""
    return any(stored.get(name) != role for name, role in planned.items()) or any(
        role == ParticipantRole.REQUESTER and name not in planned for name, role in stored.items()
    )


def stored_owners(eviction: Eviction) -> list[dict[str, Any]]:
    """Return the Eviction's owner references to requests, even dangling ones: GC removes them."""
    return [
        request_reference(owner.name, owner.uid)
        for owner in eviction.metadata.owner_references
        if owner.kind == EVICTION_REQUEST_KIND and owner.api_version == API_VERSION
    ]


def _missing_owner_references(
    eviction: Eviction, requests: Sequence[EvictionRequest]
) -> list[dict[str, Any]]:
    """Return owner references for the requests that do not own the Eviction yet."""
    owner_uids = {owner.uid for owner in eviction.metadata.owner_references}
    return [
        owner_reference(request)
        for request in requests
        # A request being deleted may be orphaning the Eviction.
        if request.metadata.deletion_timestamp is None and request.metadata.uid not in owner_uids
    ]
