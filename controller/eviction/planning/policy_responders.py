"""Give an Eviction the built-in responders that its pod's policies need, listed or not.

A pod's responders are immutable, so a pod that is older than its policy has no such entry. The
gate alone would hold it too late: only after its other responders have run. For the same reason,
the wait responder comes first, whatever priorities the pod lists.
"""

from collections.abc import Sequence
from datetime import datetime
from typing import Final

from msgspec.structs import replace

from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.planning.target import ResolvedTarget
from drain.disruption.workload_protection import SURGE, can_surge
from rules.model.api import (
    MAX_POD_RESPONDERS,
    MAX_PRIORITY,
    EvictionResponder,
    PodReference,
    TargetResponder,
)
from rules.model.lifecycle.current_eviction import has_ended
from rules.model.lifecycle.request_metadata import GATE_REQUESTER, wants_eviction
from rules.model.lifecycle.states import sort_responders
from rules.model.policies import WAIT_RESPONDER, AnyPolicy

WAIT: Final = EvictionResponder(WAIT_RESPONDER, MAX_PRIORITY)


def policy_responders(
    policies: Sequence[AnyPolicy], workload: str, *, has_surge: bool
) -> tuple[EvictionResponder, ...]:
    """Return the built-in responders for a pod that these wait policies select.

    An Eviction's responders are final, and its Deployment may yet shrink to one pod. So each pod
    gets surge, which ends its turn at once if the pod needs no replacement.
    """
    keeps_available = any(each.spec.wait and each.spec.wait.keep_available for each in policies)
    if keeps_available and has_surge and can_surge(workload):
        return WAIT, SURGE
    return (WAIT,) if policies else ()


def with_responders(
    snapshot: Snapshot,
    namespace: str,
    reference: PodReference,
    wanted: Sequence[EvictionResponder],
    now: datetime,
) -> Snapshot:
    """Return the snapshot as if the pod listed those ``wanted`` responders that it has room for."""
    target = ResolvedTarget.find(snapshot, namespace, reference)
    missing = missing_responders(snapshot, namespace, reference, wanted, now)
    if missing is None or target.pod is None:
        return snapshot
    listed = target.responders[:-1]  # without the evictor
    responders = (*missing[: MAX_POD_RESPONDERS - len(listed)], *listed)
    if WAIT in wanted:
        responders = _with_wait_first(responders)
    if responders == listed:
        return snapshot
    spec = replace(target.pod.spec, eviction_responders=responders)
    pods = (replace(each, spec=spec) if each is target.pod else each for each in snapshot.pods)
    return replace(snapshot, pods=tuple(pods))


def missing_responders(
    snapshot: Snapshot,
    namespace: str,
    reference: PodReference,
    wanted: Sequence[EvictionResponder],
    now: datetime,
) -> list[EvictionResponder] | None:
    """Return the ``wanted`` responders that the pod needs and lacks; None if no Eviction starts."""
    requests = snapshot.requests_of(namespace, reference)
    requesters = {each.spec.requester for each in requests if wants_eviction(each)}
    evictions = snapshot.evictions_of(namespace, reference)
    has_responders = any(
        each.status.target_responders and not has_ended(each) for each in evictions
    )
    target = ResolvedTarget.find(snapshot, namespace, reference)
    if not requesters or has_responders or target.pod is None or target.responders_error(now):
        return None
    unneeded = {each.name for each in target.responders}
    if requesters == {GATE_REQUESTER}:  # the gate has done the wait responder's work
        unneeded.add(WAIT_RESPONDER)
    return [each for each in wanted if each.name not in unneeded]


def _with_wait_first(responders: tuple[EvictionResponder, ...]) -> tuple[EvictionResponder, ...]:
    """Move the wait responder to the front by priorities that keep the order of the others."""
    ranked = (TargetResponder(name=each.name, priority=each.priority) for each in responders)
    order = [each.name for each in sort_responders(ranked)]
    if WAIT_RESPONDER not in order[1:]:
        return responders
    others = [each for each in responders if each.name != WAIT_RESPONDER]
    lowered: dict[int, int] = {}
    ceiling = MAX_PRIORITY
    for priority in sorted({each.priority or 0 for each in others}, reverse=True):
        lowered[priority] = ceiling = min(priority, ceiling - 1)
    return WAIT, *(replace(each, priority=lowered[each.priority or 0]) for each in others)
