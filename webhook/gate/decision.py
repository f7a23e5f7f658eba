"""Decide the answer to a ``pods/eviction`` call.

The answer is a table over the pod's state, its eviction's state, its policies' ``wait``, the
caller and the gate's mode. The enum values appear in metrics and audit annotations.
"""

from collections.abc import Mapping
from datetime import datetime
from enum import StrEnum
from typing import Final, NamedTuple

from rules.admission.responders import (
    effective_responders_pod,
    responder_list_error,
    responders_of,
)
from rules.evaluate import EnforcementPolicy
from rules.model.api import EvictionResponder
from rules.model.facts import PodToEvict
from rules.model.request import User
from rules.rule_parts.callers import classify_caller
from rules.rule_parts.mutation import ApiMode


class GateMode(StrEnum):
    """How the gate treats eviction calls for pods whose responders have not finished."""

    HOLD = "hold"
    """Answer 429."""
    WARN = "warn"
    """Admit them with a warning that names the responders."""
    OFF = "off"
    """Admit them without any lookup."""


class CallerKind(StrEnum):
    """The kind of user that calls ``pods/eviction``."""

    ANYBODY = "anybody"
    EVICTOR = "evictor"
    BREAK_GLASS = "break-glass"


class PodState(StrEnum):
    """What the gate found out about the pod, or why it could not proceed."""

    GONE = "pod-gone"
    """No pod has that name, or its UID differs from the call's precondition."""
    TERMINAL = "pod-terminal"
    TERMINATING = "pod-terminating"
    MIRROR = "mirror-pod"
    PLAIN = "no-responders"
    UNREADABLE = "unreadable-responders"
    """It declares responders that are invalid."""
    GUARDED = "responders"
    UNKNOWN = "pod-unknown"
    """A lookup failed or timed out."""
    PENDING = "pod-pending"
    """It has responders but has not started, so there is nothing to hand over."""
    REPLACED = "pod-replaced"
    """The pod that this caller was held for is gone. A successor must not be evicted instead."""
    PAUSED = "paused"
    """``usher pause`` is in effect, and the pod is protected or the upstream evictor calls."""
    AWAITS_RETRY = "awaits-retry"
    """The upstream evictor calls for a pod that only the gate requested. Its caller evicts it."""
    OVERLOADED = "overloaded"
    UNRECORDED = "write-failed"
    """The gate could not write its EvictionRequest."""


class EvictionState(StrEnum):
    """The progress of the eviction of a pod with responders."""

    UNASKED = "unasked"
    """The gate has no request for the pod, or it was withdrawn."""
    REQUESTED = "requested"
    """The request exists, and no responder is active yet."""
    QUEUED = "queued"
    """The controller has denied the pod a slot for now."""
    RESPONDING = "responding"
    EVICTING = "evicting"
    """All responders have had their turns."""
    SUCCEEDED = "succeeded"
    FAILED = "failed"
    """It passed its deadline or ran out of responders."""
    INVALID = "invalid"
    """The pod can't be evicted by this API."""
    UNSERVED = "api-not-served"
    """The cluster does not serve ``lifecycle.k8s.io``."""


class Answer(StrEnum):
    """The gate's response to a ``pods/eviction`` call."""

    ADMIT = "admit"
    """The API server goes on to check PDBs."""
    WARN = "warn"
    """Admit with a warning."""
    HOLD = "hold"
    """429: the caller should retry."""
    NOT_FOUND = "not-found"
    """404: the caller should treat the pod as evicted."""


class Decision(NamedTuple):
    """The gate's answer and its reason: the state, caller or mode that decided it."""

    answer: Answer
    reason: str


_BY_POD: Final[Mapping[PodState, Answer]] = {
    PodState.GONE: Answer.ADMIT,
    PodState.TERMINAL: Answer.ADMIT,
    PodState.TERMINATING: Answer.ADMIT,
    PodState.MIRROR: Answer.ADMIT,
    PodState.PLAIN: Answer.ADMIT,
    PodState.UNREADABLE: Answer.WARN,
    PodState.PENDING: Answer.ADMIT,
    PodState.REPLACED: Answer.NOT_FOUND,
    PodState.PAUSED: Answer.HOLD,
    PodState.AWAITS_RETRY: Answer.HOLD,
    PodState.UNKNOWN: Answer.HOLD,
    PodState.OVERLOADED: Answer.HOLD,
    PodState.UNRECORDED: Answer.HOLD,
}
_BY_EVICTION: Final[Mapping[EvictionState, Answer]] = {
    EvictionState.UNASKED: Answer.HOLD,
    EvictionState.REQUESTED: Answer.HOLD,
    EvictionState.QUEUED: Answer.HOLD,
    EvictionState.RESPONDING: Answer.HOLD,
    EvictionState.EVICTING: Answer.ADMIT,
    EvictionState.SUCCEEDED: Answer.ADMIT,
    EvictionState.FAILED: Answer.ADMIT,
    EvictionState.INVALID: Answer.WARN,
    EvictionState.UNSERVED: Answer.WARN,
}
_HOLDS_EVICTORS: Final = frozenset({PodState.PAUSED, PodState.AWAITS_RETRY})


class WaitState(StrEnum):
    """What the ``wait`` of the pod's policies asks of the gate."""

    CLEAR = "wait-clear"
    HOLDS = "waiting"
    """A policy holds the pod, or Usher would deny its replacement."""
    OVERRIDDEN = "overridden"
    """The pod's EvictionHold is annotated, so neither policies nor responders hold it."""
    UNKNOWN = "wait-unknown"
    """A policy may select the pod, which could not be checked."""


def decide(
    pod: PodState,
    eviction: EvictionState,
    caller: CallerKind,
    mode: GateMode,
    wait: WaitState = WaitState.CLEAR,
    *,
    is_dry_run: bool = False,
) -> Decision:
    """Decide whether to admit or deny a ``pods/eviction`` call, and give the reason.

    Evictors come after the responders, so the eviction's state does not hold them. ``is_dry_run``
    comes from ``kubectl drain --dry-run=server``, which starts nothing and retries a 429 forever.
    """
    if mode is GateMode.OFF:
        return Decision(Answer.ADMIT, mode)
    may_hold_evictor = wait is WaitState.UNKNOWN or pod in _HOLDS_EVICTORS
    if wait is WaitState.HOLDS:
        answer, reason = Answer.HOLD, str(wait)
    elif wait is WaitState.OVERRIDDEN and pod is PodState.GUARDED:
        return Decision(Answer.ADMIT, wait)
    elif caller is CallerKind.EVICTOR and not may_hold_evictor:
        return Decision(Answer.ADMIT, caller)
    elif pod is PodState.GUARDED:
        answer, reason = _BY_EVICTION[eviction], eviction
    else:
        answer, reason = _BY_POD[pod], pod
    is_denied = answer in (Answer.HOLD, Answer.NOT_FOUND)
    if is_denied and caller is CallerKind.BREAK_GLASS:
        return Decision(Answer.ADMIT, caller)
    is_warning = mode is GateMode.WARN or (is_dry_run and wait is not WaitState.UNKNOWN)
    return Decision(Answer.WARN if is_denied and is_warning else answer, reason)


def classify_caller_kind(user: User, policy: EnforcementPolicy) -> CallerKind:
    if classify_caller(user, policy.controllers).is_evictor:
        return CallerKind.EVICTOR
    is_exempt = not policy.break_glass.isdisjoint(user.groups)
    return CallerKind.BREAK_GLASS if is_exempt else CallerKind.ANYBODY


class ClassifiedPod(NamedTuple):
    state: PodState
    responders: tuple[EvictionResponder, ...] = ()
    problem: str = ""
    """Why its responders are invalid, or why the gate cannot proceed."""


def classify_pod(
    evictee: PodToEvict | None, uid: str, mode: ApiMode, now: datetime
) -> ClassifiedPod:
    """Determine the state and the responders of the pod that is to be evicted.

    ``uid`` is the call's precondition, or "". ``mode`` says where pods declare their responders.
    """
    if evictee is None or uid not in ("", evictee.pod.uid):
        return ClassifiedPod(PodState.GONE)
    pod = evictee.pod
    if pod.is_mirror:
        return ClassifiedPod(PodState.MIRROR)
    if pod.is_terminal or evictee.is_terminating:
        return ClassifiedPod(PodState.TERMINAL if pod.is_terminal else PodState.TERMINATING)
    declaration = effective_responders_pod(evictee.declared, mode)
    problem = responder_list_error(declaration, now)
    responders = responders_of(declaration)
    if responders and pod.is_grouped:
        problem = "it belongs to a PodGroup, whose pods cannot have responders"
    if problem is not None:
        return ClassifiedPod(PodState.UNREADABLE, problem=problem)
    if not responders:
        return ClassifiedPod(PodState.PLAIN)
    return ClassifiedPod(PodState.PENDING if evictee.is_pending else PodState.GUARDED, responders)
