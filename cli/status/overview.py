"""Combine pods, Evictions and EvictionRequests into one entry per pod. No I/O."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, replace
from datetime import datetime
from enum import StrEnum
from typing import Final, NamedTuple

from cli.connection.leadership import Leadership
from cli.status.remaining import PodOnCordonedNode
from cli.status.upstream_evictor import cause_after_denial
from cli.status.waits import PolicyHold, find_hold, waiting_holds
from controller.evictor.planning import AttemptResult, EvictionAttempts
from drain.objects.key import Key
from rules.model.api import ApiType, Condition, Eviction, EvictionRequest, Time
from rules.model.hold_record import EvictionHold
from rules.model.lifecycle.absent_responders import absent_responder_message
from rules.model.lifecycle.controller_failure import controller_failure
from rules.model.lifecycle.current_eviction import relevant_eviction
from rules.model.lifecycle.progress import (
    STUCK_TERMINATING_PREFIX,
    EvictionProgress,
    EvictionStage,
    classify_eviction,
)
from rules.model.lifecycle.request_metadata import (
    deadline_of,
    is_queued,
    queued_reason,
    wants_eviction,
)
from rules.model.lifecycle.turns import ActiveResponder
from rules.model.pod_parts import SpecWithNodeName
from rules.model.policies import WAIT_RESPONDER
from rules.text.times import ZERO


class _PodMeta(ApiType):
    uid: str = ""
    deletion_timestamp: Time | None = None
    finalizers: tuple[str, ...] = ()


class PodSummary(NamedTuple):
    uid: str = ""
    node: str = ""
    """Empty if the pod is unscheduled, or if pods cannot be read."""
    is_terminating: bool = False
    finalizers: tuple[str, ...] = ()


class PartialPod(ApiType):
    """A narrow model, because ``usher status`` caches all pods."""

    metadata: _PodMeta = _PodMeta()
    spec: SpecWithNodeName = SpecWithNodeName()


def summarize_pod(pod: PartialPod) -> PodSummary:
    is_terminating = pod.metadata.deletion_timestamp is not None
    return PodSummary(pod.metadata.uid, pod.spec.node_name, is_terminating, pod.metadata.finalizers)


class Phase(StrEnum):
    """The phase of a pod's eviction, printed as ``state`` in the JSON output."""

    PENDING = "pending"
    """The eviction is queued, or the controller has not started it."""
    WAITING = "waiting"
    """A responder is active, or a policy holds the pod."""
    REFUSED = "refused"
    """All responders have finished, and the API server rejects the eviction, usually for a PDB."""
    EVICTING = "evicting"
    """All responders have finished, and the pod is about to terminate or is terminating."""
    WITHDRAWN = "withdrawn"
    """All requests were withdrawn, and the controller is about to cancel the Eviction."""
    FAILED = "failed"
    """The Eviction failed while a request is still active."""


_PHASES: Final = {
    EvictionStage.NOT_STARTED: Phase.PENDING,
    EvictionStage.RESPONDING: Phase.WAITING,
    EvictionStage.EVICTING: Phase.EVICTING,
    EvictionStage.BLOCKED: Phase.REFUSED,
    EvictionStage.DEFERRED: Phase.EVICTING,
    EvictionStage.CANCELED: Phase.PENDING,  # an active request starts a new Eviction
    EvictionStage.INVALID: Phase.FAILED,
    EvictionStage.FAILED: Phase.FAILED,
}


@dataclass(frozen=True, slots=True)
class PodEviction:
    pod: Key
    uid: str
    node: str
    """Empty if the pod is unscheduled, or if pods cannot be read."""
    is_terminating: bool
    phase: Phase
    requests: tuple[EvictionRequest, ...]
    """The active and queued requests, oldest first."""
    eviction: Eviction | None = None
    turn: ActiveResponder | None = None
    refusal: EvictionAttempts | None = None
    """The API server's response to the last eviction call, if it was rejected."""
    failure: Condition | None = None
    cause: str = ""
    """Why a PENDING eviction is queued, or what an EVICTING one is stuck on."""
    hold: PolicyHold | None = None

    @property
    def waiting_since(self) -> datetime:
        """When the wait began: the start of the hold, turn, Eviction or oldest request."""
        if self.hold is not None and self.hold.since is not None:
            return self.hold.since
        if self.turn is not None and self.turn.start_time is not None:
            return self.turn.start_time
        source = self.eviction or next(iter(self.requests), None)
        return source.metadata.creation_timestamp or ZERO if source else ZERO

    def absence(self, now: datetime) -> str:
        """Say that the active responder is not running, or return "" if it may be."""
        if self.phase is not Phase.WAITING or self.turn is None:
            return ""
        return absent_responder_message(self.turn, now)

    @property
    def controller_failure(self) -> str:
        """The API server's reason for rejecting the controller's work on the pod, or ""."""
        return controller_failure(self.requests)

    @property
    def deadline(self) -> datetime | None:
        """The earliest deadline among the pod's EvictionRequests."""
        return min(filter(None, map(deadline_of, self.requests)), default=None)


class PodFilter(NamedTuple):
    """Which pods to show. Empty ``pods`` and ``nodes`` select the whole namespace."""

    namespace: str = ""
    """Empty for all namespaces."""
    pods: frozenset[Key] = frozenset()
    """A key without a namespace matches in every namespace."""
    nodes: frozenset[str] = frozenset()

    def matches(self, eviction: PodEviction) -> bool:
        """Whether the eviction's pod or node is selected. ``self.namespace`` is not checked."""
        if not (self.pods or self.nodes):
            return True
        names = {eviction.pod, Key("", eviction.pod.name)}
        return not names.isdisjoint(self.pods) or eviction.node in self.nodes


class Overview(NamedTuple):
    now: datetime
    """API server time, like all timestamps here."""
    leadership: Leadership | None
    """None if the Lease can't be read."""
    evictions: Sequence[PodEviction]
    present: AbstractSet[str] = frozenset()
    """The UIDs of all existing pods."""
    unknown: Sequence[str] = ()
    """What could not be read and why, usually a missing RBAC permission."""
    remaining: Sequence[PodOnCordonedNode] = ()
    """The other pods of the selected nodes that are being drained."""
    lacks_evictions: bool = False
    lacks_holds: bool = False
    selection: PodFilter = PodFilter()
    """The pods and nodes to which the status is limited."""


def pod_evictions(
    pods: Mapping[Key, PodSummary] | None,
    evictions: Iterable[Eviction],
    requests: Iterable[EvictionRequest],
    holds: Iterable[EvictionHold] = (),
    now: datetime = ZERO,
) -> list[PodEviction]:
    """List the evictions in progress, oldest first. ``pods`` is None if pods cannot be read.

    Without ``now``, the clocks of ``holds`` are shown as they were stored.
    """
    evictions_of: dict[tuple[Key, str], list[Eviction]] = defaultdict(list)
    requests_of: dict[tuple[Key, str], list[EvictionRequest]] = defaultdict(list)
    requests = list(requests)
    waiting = {
        (Key(each.metadata.namespace, each.spec.pod.name), each.spec.pod.uid): each
        for each in waiting_holds(holds, requests, now)
    }
    for eviction in evictions:
        if target := _target_pod(eviction):
            evictions_of[target].append(eviction)
    for request in requests:
        is_open = wants_eviction(request) or is_queued(request)
        if is_open and (target := _target_pod(request)):
            requests_of[target].append(request)
    found = []
    for target in dict.fromkeys((*evictions_of, *requests_of, *waiting)):
        pod = pods.get(target[0]) if pods is not None else PodSummary()
        if pod is None or (pods is not None and pod.uid != target[1]):
            continue  # deleted, or replaced by a pod of the same name
        by_age = sorted(requests_of[target], key=lambda r: r.metadata.creation_timestamp or ZERO)
        hold = waiting.get(target)
        found.append(_summarize_eviction(target, pod, evictions_of[target], tuple(by_age), hold))
    return sorted(filter(None, found), key=lambda each: (each.waiting_since, each.pod))


def stuck_terminating_cause(finalizers: Sequence[str], node: str) -> str:
    """Explain why a pod is stuck terminating, when no active Eviction reports the cause."""
    holder = f"finalizers {', '.join(finalizers)}" if finalizers else f"the kubelet of {node}"
    return f"{STUCK_TERMINATING_PREFIX}waiting for {holder}"


def _target_pod(item: Eviction | EvictionRequest) -> tuple[Key, str] | None:
    pod = item.spec.target.pod
    return (Key(item.metadata.namespace, pod.name), pod.uid) if pod else None


def _summarize_eviction(
    target: tuple[Key, str],
    pod: PodSummary,
    evictions: list[Eviction],
    requests: tuple[EvictionRequest, ...],
    hold: EvictionHold | None,
) -> PodEviction | None:
    """Describe one pod's eviction, or return None if it is over or was never requested."""
    eviction = relevant_eviction(evictions)
    progress = (
        classify_eviction(eviction) if eviction else EvictionProgress(EvictionStage.NOT_STARTED)
    )
    entry = PodEviction(*target, pod.node, pod.is_terminating, Phase.PENDING, requests)
    if progress.stage is EvictionStage.SUCCEEDED and pod.is_terminating and pod.finalizers:
        # The Eviction succeeds when the containers stop, but drains wait until the pod is deleted.
        cause = stuck_terminating_cause(pod.finalizers, pod.node)
        return replace(entry, phase=Phase.EVICTING, eviction=eviction, cause=cause)
    is_called = hold is not None and bool(hold.status.callers or not hold.status.requested)
    is_over = (progress.failure or eviction is None) and not (requests or is_called)
    if progress.stage is EvictionStage.SUCCEEDED or is_over:
        return None
    if (requests or is_called) and not any(map(wants_eviction, requests)):
        return _with_hold(
            replace(entry, cause=queued_reason(requests[0]) if requests else ""), hold
        )
    return _with_hold(_with_eviction_progress(replace(entry, eviction=eviction), progress), hold)


def _with_hold(entry: PodEviction, record: EvictionHold | None) -> PodEviction:
    hold = find_hold(record, entry.turn)
    if hold is None or entry.phase in (Phase.FAILED, Phase.WITHDRAWN):
        return entry
    if entry.is_terminating:
        return entry if entry.turn else replace(entry, phase=Phase.EVICTING, cause="")
    if entry.phase is Phase.WAITING and entry.turn is not None:
        if entry.turn.responder != WAIT_RESPONDER:
            return entry
        # After a reset, the responder's last message still quotes the old limit.
        message = entry.turn.message if hold.limit else hold.reason
        return replace(entry, hold=hold, turn=entry.turn._replace(message=message))
    # The gate holds the evictor's calls too, which the Eviction reports as a webhook's 429.
    return replace(entry, phase=Phase.WAITING, turn=None, refusal=None, cause="", hold=hold)


def _with_eviction_progress(entry: PodEviction, progress: EvictionProgress) -> PodEviction:
    phase, turn = _PHASES[progress.stage], progress.turn
    entry = replace(entry, phase=phase, turn=turn)
    if not entry.requests:
        return replace(entry, phase=Phase.WITHDRAWN)
    if turn is not None and (result := AttemptResult.at_stage(progress.stage)):
        if entry.is_terminating:  # the stored rejection is out of date
            return replace(entry, phase=Phase.EVICTING, turn=turn._replace(message=""))
        refusal = EvictionAttempts(
            progress.attempts, turn.heartbeat_time, result, progress.rejection
        )
        return replace(entry, refusal=refusal)
    if turn is not None and turn.is_evictor and (cause := cause_after_denial(turn.message)):
        cause = "" if entry.is_terminating else cause
        return replace(entry, turn=turn._replace(message=""), cause=cause)
    failure = progress.failure if phase is Phase.FAILED else None
    return replace(entry, failure=failure, cause=progress.cause)
