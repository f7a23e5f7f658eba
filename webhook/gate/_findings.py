"""One ``pods/eviction`` call, and what the gate has found out about its pod."""

from collections.abc import Iterable
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from rules._holds import (
    PROBE_LIFETIME,
    WAIT_RETRY_WINDOW,
    has_disruption_started,
    is_recent,
    may_disrupt,
    wait_start_time,
)
from rules._wait import NOT_HELD, NOT_PROBED, WaitDecision
from rules.api import PodReference
from rules.delete_options import DeleteOptions
from rules.facts import PodToEvict
from rules.request import User
from rules.request_metadata import RETRY_WINDOW
from webhook.gate._states import WaitState
from webhook.gate.decision import CallerKind, ClassifiedPod, EvictionState, PodState
from webhook.gate.progress import GateEvictionRequest, GateProgress

HELD_STATES: Final = frozenset(
    {EvictionState.UNASKED, EvictionState.QUEUED, EvictionState.REQUESTED, EvictionState.RESPONDING}
)
"""The states in which a pod's responders have not finished."""
_IDLE_TIMEOUT: Final = timedelta(minutes=20)


class EvictionCall(NamedTuple):
    namespace: str
    name: str
    user: User
    caller: CallerKind
    now: datetime
    options: DeleteOptions = DeleteOptions()
    is_read_only: bool = False
    """Whether it is a dry run of either kind, or lacks the gate's secret."""
    is_dry_run_drain: bool = False
    """Whether only its options ask for a dry run, as with ``kubectl drain --dry-run=server``."""
    is_from_descheduler: bool = False

    @property
    def precondition_uid(self) -> str:
        return self.options.preconditions.uid


class Findings(NamedTuple):
    found: ClassifiedPod
    progress: GateProgress = GateProgress(EvictionState.UNASKED)
    target: PodToEvict | None = None
    """None if the pod is gone or was not read."""
    wait_state: WaitState = WaitState.CLEAR
    wait: WaitDecision = NOT_HELD
    is_selected: bool = False
    """Whether a policy with a ``wait`` selects the pod."""
    shared_pdb: str = ""
    """For a pod without responders, the PDB that it shares with a started pod."""
    warning: str = ""
    """Why the pod's protection could not be checked."""

    @property
    def awaits_responders(self) -> bool:
        return self.found.state is PodState.GUARDED and self.progress.state in HELD_STATES

    @property
    def is_held(self) -> bool:
        return self.wait_state is WaitState.HOLDS or self.awaits_responders

    @property
    def is_protected(self) -> bool:
        return self.is_selected or bool(self.found.responders)

    def pod(self, name: str) -> PodReference:
        if self.target is not None:
            return PodReference(name=name, uid=self.target.pod.uid)
        return self.progress.own.pod if self.progress.own else PodReference(name=name)


def hold_start(progress: GateProgress, now: datetime, *, has_controller: bool = True) -> datetime:
    """Return the time from which ``atMost`` counts. Only a controller withdraws a request."""
    own = progress.own
    is_current = own and (has_controller or is_recent(_IDLE_TIMEOUT, own.call_time, now))
    stored = own.wait_start if own and own.is_open and is_current else None
    return wait_start_time([stored], progress.eviction, now.replace(microsecond=0))


def may_be_out_of_service(found: ClassifiedPod, progress: GateProgress) -> bool:
    """Whether a responder may have stopped the pod serving, so a hold would prolong an outage."""
    if progress.eviction is not None:
        return has_disruption_started(progress.eviction)
    has_failed = progress.state is EvictionState.FAILED
    return has_failed and may_disrupt(each.name for each in found.responders)


def probe_problem(own: GateEvictionRequest | None, now: datetime) -> str:
    """Return why the controller's last probe does not release the pod, or "" if it does."""
    if own is None or not own.is_open:
        return NOT_PROBED
    if is_recent(PROBE_LIFETIME, own.probe_passed, now):
        return ""
    return own.probe_problem or NOT_PROBED


def predecessor(
    call: EvictionCall, requests: Iterable[GateEvictionRequest], target: PodToEvict | None
) -> GateEvictionRequest | None:
    """Return the request for an earlier pod of this name, if the call may be a retry for it."""
    user, uid = call.user.name, target.pod.uid if target else ""
    called = [each for each in requests if each.last_eviction_call_time(user)]
    if call.precondition_uid or any(each.pod.uid == uid for each in called):
        return None
    # Retries for a waiting pod are recorded rarely, so the successor's age bounds the time.
    is_new = target is None or is_recent(RETRY_WINDOW, target.created, call.now)
    for request in called:
        window = WAIT_RETRY_WINDOW if request.wait_reason and is_new else RETRY_WINDOW
        if is_recent(window, request.last_eviction_call_time(user), call.now):
            return request
    return None


def needs_uncached_read(
    call: EvictionCall, findings: Findings, requests: list[GateEvictionRequest]
) -> bool:
    """Whether a stale copy of the pod could end its protection, or start or stop its responders."""
    if predecessor(call, requests, findings.target):
        return True
    if findings.wait_state is WaitState.HOLDS:
        return findings.progress.is_requested
    if findings.awaits_responders and call.caller is not CallerKind.EVICTOR:
        may_start = findings.progress.state in (EvictionState.UNASKED, EvictionState.REQUESTED)
        return findings.is_selected and may_start
    return findings.is_protected or bool(requests)
