"""Plan what a ``pods/eviction`` call changes in the gate's EvictionRequest for its pod."""

from enum import Enum, auto
from typing import Any

from rules._hold.old_format import HOLD_ANNOTATIONS
from rules._hold.responders import started_responders
from rules.policies import SURGE_RESPONDER
from rules.request_metadata import withdrawal_patch
from webhook.gate._findings import EvictionCall, Findings
from webhook.gate._states import WaitState
from webhook.gate.calls import HeldEvictionCall, build_request_and_patch, should_record_call
from webhook.gate.decision import CallerKind


class Record(Enum):
    YIELD = auto()
    """Withdraw the request: a policy holds the pod, and a waiting pod holds no slot."""
    REQUEST = auto()
    """Queue the request, claim an offered slot, or note a retry while the responders work."""
    NOTE = auto()
    """Note a call that does not wait for responders, so that the request stays."""


def plan_record(call: EvictionCall, findings: Findings) -> Record | None:
    """Return the write that an enforced call needs, if any."""
    own, progress = findings.progress.own, findings.progress
    if call.is_read_only:
        return None
    is_waiting, is_evictor = (
        findings.wait_state is WaitState.HOLDS,
        call.caller is CallerKind.EVICTOR,
    )
    if findings.awaits_responders and not (is_waiting or is_evictor):
        is_new = own is None or not own.is_active_or_queued
        is_due = own is not None and should_record_call(_held_call(call, findings), own)
        return Record.REQUEST if is_new or is_due else None
    if own is None or not own.is_active_or_queued:
        return None
    # Withdrawing would undo a surge. It keeps its replacement until the pod is free again.
    has_surged = progress.eviction and SURGE_RESPONDER in started_responders(progress.eviction)
    if is_waiting and not has_surged:
        return Record.YIELD
    is_due = not is_evictor and should_record_call(HeldEvictionCall(call.user.name, call.now), own)
    return Record.NOTE if is_due else None


def build_write(
    record: Record, call: EvictionCall, findings: Findings, *, cordoned_node: str, use_slots: bool
) -> tuple[dict[str, Any], dict[str, Any]]:
    """Build the EvictionRequest, and the merge patch to use if it exists."""
    is_request, own = record is Record.REQUEST, findings.progress.own
    document, patch = build_request_and_patch(
        call.namespace,
        findings.pod(call.name),
        _held_call(call, findings) if is_request else HeldEvictionCall(call.user.name, call.now),
        own,
        cordoned_node=cordoned_node,
        use_slots=use_slots or not is_request,
    )
    if own is not None and not own.is_active_or_queued and (own.wait_reason or own.wait_start):
        patch["metadata"]["annotations"] |= dict.fromkeys(HOLD_ANNOTATIONS)  # left by Usher 0.3
    return document, withdrawal_patch() if record is Record.YIELD else patch


def _held_call(call: EvictionCall, findings: Findings) -> HeldEvictionCall:
    is_background = call.is_from_descheduler and findings.target and findings.target.is_evict_only
    return HeldEvictionCall(call.user.name, call.now, call.options if is_background else None)
