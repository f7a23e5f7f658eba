"""One ``pods/eviction`` call, and what the gate has found out about its pod."""

from collections.abc import Iterable
from datetime import datetime
from typing import Final, NamedTuple

from drain.hold.limits import NOT_HELD, WaitDecision
from drain.hold.phases import HoldInputs
from drain.hold.responders import has_disruption_started, may_disrupt
from rules.model.api import Intent, PodReference
from rules.model.facts import PodToEvict
from rules.model.hold_record import (
    WAIT_RETRY_WINDOW,
    EvictionHold,
    Phase,
    caller_digest,
    is_recent,
)
from rules.model.lifecycle.delete_options import DeleteOptions
from rules.model.lifecycle.request_metadata import GATE_REQUESTER, RETRY_WINDOW
from rules.model.policies import SURGE_RESPONDER
from rules.model.request import User
from rules.rule_parts.callers import EVICTORS
from webhook.gate.decision import CallerKind, ClassifiedPod, EvictionState, PodState, WaitState
from webhook.gate.progress import GateEvictionRequest, GateProgress

HELD_STATES: Final = frozenset(
    {EvictionState.UNASKED, EvictionState.QUEUED, EvictionState.REQUESTED, EvictionState.RESPONDING}
)
"""The states in which a pod's responders have not finished."""
DRY_RUN_CAUSE: Final = "a dry run starts none"
"""Why a call has started neither a clock nor a responder."""


class EvictionCall(NamedTuple):
    namespace: str
    name: str
    user: User
    caller: CallerKind
    now: datetime
    options: DeleteOptions = DeleteOptions()
    has_secret: bool = True
    """Whether its URL has the gate's secret, or the gate has none."""
    is_dry_run_drain: bool = False
    """Whether only its options ask for a dry run, as with ``kubectl drain --dry-run=server``."""
    is_from_descheduler: bool = False
    is_dry_run: bool = False
    """Whether it is a dry run of either kind."""
    is_for_then_evict: bool = False
    skips_replacement_check: bool = False

    @property
    def is_read_only(self) -> bool:
        """Whether it starts neither a clock nor a responder."""
        return self.is_dry_run or not self.has_secret

    @property
    def log_fields(self) -> dict[str, str]:
        return {"user": self.user.name, "namespace": self.namespace, "name": self.name}

    @property
    def precondition_uid(self) -> str:
        return self.options.preconditions.uid

    @property
    def is_from_upstream_evictor(self) -> bool:
        """Kubernetes' own evictor knows neither ``usher pause`` nor the gate's requests."""
        return self.user.name in EVICTORS


class GatheredState(NamedTuple):
    found: ClassifiedPod
    progress: GateProgress = GateProgress(EvictionState.UNASKED)
    target: PodToEvict | None = None
    """None if the pod is gone or was not read."""
    wait_state: WaitState = WaitState.CLEAR
    wait: WaitDecision = NOT_HELD
    is_selected: bool = False
    """Whether a policy with a ``wait`` selects the pod."""
    shared_pdb: str = ""
    """For a pod without responders, the PDB that it shares with a pod that has some."""
    warning: str = ""
    """Why the pod's protection could not be checked."""
    hold: EvictionHold | None = None
    """Its record, stored or not. None if the pod needs none."""
    inputs: HoldInputs = HoldInputs(None)

    @property
    def awaits_responders(self) -> bool:
        is_guarded = self.found.state is PodState.GUARDED and self.progress.state in HELD_STATES
        return is_guarded and self.wait_state is not WaitState.OVERRIDDEN

    @property
    def is_held(self) -> bool:
        return self.wait_state is WaitState.HOLDS or self.awaits_responders

    @property
    def is_wait_skipped(self) -> bool:
        """Whether the eviction proceeds before a limit, although a condition is unmet."""
        if self.awaits_responders and self.inputs.is_disrupted:
            return False
        return bool(self.wait.reason) and not (self.wait.holds or self.wait.is_expired)

    @property
    def is_protected(self) -> bool:
        return self.is_selected or bool(self.found.responders)

    def pod(self, name: str) -> PodReference:
        if self.target is not None:
            return PodReference(name=name, uid=self.target.pod.uid)
        return self.progress.own.pod if self.progress.own else PodReference(name=name)


def may_be_out_of_service(found: ClassifiedPod, progress: GateProgress) -> bool:
    """Whether a responder may have stopped the pod serving, so a hold would prolong an outage."""
    if progress.eviction is not None:
        return has_disruption_started(progress.eviction)
    has_failed = progress.state is EvictionState.FAILED
    return has_failed and may_disrupt(each.name for each in found.responders)


def is_still_held(hold: EvictionHold, now: datetime) -> bool:
    """Whether the record alone suggests that the next call is denied like the last one."""
    if hold.is_overridden:
        return False
    if hold.is_waiting:
        return hold.status.limit_time is None or now < hold.status.limit_time
    return hold.status.phase == Phase.RESPONDING


def is_left_to_caller(progress: GateProgress) -> bool:
    """Whether only the gate has requested the eviction, for a caller that retries."""
    if progress.eviction is None or (progress.own is not None and progress.own.is_background):
        return False
    requesters = progress.eviction.status.requesters
    return {each.name for each in requesters if each.intent == Intent.EVICTION} == {GATE_REQUESTER}


class EarlierCall(NamedTuple):
    """A user's last recorded call for one of the pods that have had a name."""

    uid: str
    node: str
    time: datetime
    is_rarely_recorded: bool


def earlier_calls(
    user: str, requests: Iterable[GateEvictionRequest], holds: Iterable[EvictionHold]
) -> list[EarlierCall]:
    calls = {
        hold.spec.pod.uid: EarlierCall(
            hold.spec.pod.uid, hold.spec.node, time, is_rarely_recorded=True
        )
        for hold in holds
        if (time := hold.status.callers.get(caller_digest(user)))
    }
    for own in requests:
        time, known = own.last_eviction_call_time(user), calls.get(own.pod.uid)
        if time and (known is None or known.time <= time):
            calls[own.pod.uid] = EarlierCall(own.pod.uid, own.node, time, bool(own.wait_reason))
    return list(calls.values())


def predecessor(
    call: EvictionCall, earlier: list[EarlierCall], target: PodToEvict | None
) -> EarlierCall | None:
    """Return the call for an earlier pod of this name, if this one may be a retry for it."""
    if call.precondition_uid or (target and any(each.uid == target.pod.uid for each in earlier)):
        return None
    # Retries for a waiting pod are recorded rarely, so the successor's age bounds the time.
    is_new = target is None or is_recent(RETRY_WINDOW, target.created, call.now)
    for each in earlier:
        window = WAIT_RETRY_WINDOW if each.is_rarely_recorded and is_new else RETRY_WINDOW
        if is_recent(window, each.time, call.now):
            return each
    return None


def _needs_only_a_replacement(gathered: GatheredState) -> bool:
    """Surge checks the pod's policies again before it removes the pod."""
    names = [each.name for each in gathered.found.responders]
    is_requested_by_policy = gathered.wait.surge_until is not None and not gathered.wait.reason
    return is_requested_by_policy and names == [SURGE_RESPONDER]


def needs_uncached_read(
    call: EvictionCall, gathered: GatheredState, earlier: list[EarlierCall]
) -> bool:
    """Whether a stale copy of the pod could end its protection, or start or stop its responders."""
    if predecessor(call, earlier, gathered.target):
        return True
    if gathered.wait_state is WaitState.HOLDS:
        return gathered.progress.is_requested
    if call.is_from_upstream_evictor:
        return True
    if gathered.awaits_responders and call.caller is not CallerKind.EVICTOR:
        may_start = gathered.progress.state in (EvictionState.UNASKED, EvictionState.REQUESTED)
        return gathered.is_selected and may_start and not _needs_only_a_replacement(gathered)
    return gathered.is_protected or bool(earlier) or gathered.progress.own is not None
