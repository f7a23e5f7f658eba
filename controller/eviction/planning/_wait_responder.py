"""Give an explicit request's Eviction the wait responder, even if its pod does not list it.

A pod's responders are immutable, so a pod that is older than its policy has no such entry. The
gate alone would hold it too late: only after its other responders have run.
"""

from datetime import datetime

from msgspec.structs import replace

from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.planning.target import ResolvedTarget
from rules.api import MAX_POD_RESPONDERS, MAX_PRIORITY, EvictionResponder, PodReference
from rules.current_eviction import has_ended
from rules.policies import WAIT_RESPONDER
from rules.request_metadata import GATE_REQUESTER, wants_eviction


def awaits_responders(snapshot: Snapshot, namespace: str, pod: PodReference) -> bool:
    """Whether the pod has an active explicit request, and no Eviction has its responders yet."""
    requests, evictions = (
        snapshot.requests_of(namespace, pod),
        snapshot.evictions_of(namespace, pod),
    )
    return any(
        wants_eviction(each) and each.spec.requester != GATE_REQUESTER for each in requests
    ) and not any(each.status.target_responders and not has_ended(each) for each in evictions)


def with_wait_responder(
    snapshot: Snapshot, namespace: str, reference: PodReference, now: datetime
) -> Snapshot:
    """Return the snapshot as if the pod listed the wait responder, if its list has room for it."""
    target = ResolvedTarget.find(snapshot, namespace, reference)
    listed = target.responders[:-1]  # without the evictor
    if (
        target.pod is None
        or len(listed) >= MAX_POD_RESPONDERS
        or any(each.name == WAIT_RESPONDER for each in listed)
        or target.responders_error(now)
    ):
        return snapshot
    responders = (EvictionResponder(WAIT_RESPONDER, MAX_PRIORITY), *listed)
    pod = replace(target.pod, spec=replace(target.pod.spec, eviction_responders=responders))
    pods = tuple(pod if each is target.pod else each for each in snapshot.pods)
    return replace(snapshot, pods=pods)
