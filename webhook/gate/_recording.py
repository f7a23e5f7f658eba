"""Plan what a ``pods/eviction`` call changes in the gate's EvictionRequest for its pod."""

from collections.abc import Mapping
from enum import Enum, auto
from typing import Any, Final

from rules._holds import (
    HELD_LABEL,
    HOLD_ANNOTATIONS,
    WAIT_LIMIT_ANNOTATION,
    WAIT_REASON_ANNOTATION,
    WAIT_RECORD_INTERVAL,
    WAIT_START_ANNOTATION,
)
from rules.api import Intent
from rules.request_metadata import QUEUE_ANNOTATIONS
from rules.states import CANCELED
from rules.texts import truncate
from rules.times import ZERO, format_time
from webhook.gate._findings import EvictionCall, Findings
from webhook.gate._states import WaitState
from webhook.gate.calls import (
    HeldEvictionCall,
    build_request_and_patch,
    has_recent_call,
    should_record_call,
)
from webhook.gate.decision import CallerKind
from webhook.gate.progress import GateEvictionRequest

_MAX_REASON: Final = 1024


class Record(Enum):
    WAIT = auto()
    """Enter or stay in the wait phase. A request that is queued or active gives up its slot."""
    REQUEST = auto()
    """Queue the request, claim an offered slot, or note a retry while the responders work."""
    PASS = auto()
    """Note a call that is no longer held. The clock stays, because a PDB may still refuse it."""


def plan_record(call: EvictionCall, findings: Findings) -> Record | None:
    """Return the write that an enforced call needs, if any."""
    own = findings.progress.own
    if call.is_read_only:
        return None
    if findings.wait_state is WaitState.HOLDS:
        return Record.WAIT if _is_wait_outdated(call, findings) else None
    held_call = HeldEvictionCall(call.user.name, call.now)
    if findings.awaits_responders and call.caller is not CallerKind.EVICTOR:
        if (
            own is None
            or not own.is_active_or_queued
            or _lacks_label(own)
            or ends_at_limit(findings)
        ):
            return Record.REQUEST
        return Record.REQUEST if should_record_call(_held_call(call, findings), own) else None
    if own is None or not own.is_open:
        return None
    is_due = call.caller is not CallerKind.EVICTOR and should_record_call(held_call, own)
    return Record.PASS if is_due or own.is_waiting or ends_at_limit(findings) else None


def ends_at_limit(findings: Findings) -> bool:
    """Whether ``atMost`` has ended a hold, and the gate has not reported that yet."""
    own = findings.progress.own
    return findings.wait.is_expired and own is not None and own.is_open and bool(own.wait_limit)


def build_write(
    record: Record, call: EvictionCall, findings: Findings, *, cordoned_node: str, use_slots: bool
) -> tuple[dict[str, Any], dict[str, Any]]:
    """Build the EvictionRequest, and the merge patch to use if it exists."""
    is_request = record is Record.REQUEST
    document, patch = build_request_and_patch(
        call.namespace,
        findings.pod(call.name),
        _held_call(call, findings) if is_request else HeldEvictionCall(call.user.name, call.now),
        findings.progress.own,
        cordoned_node=cordoned_node,
        use_slots=use_slots or not is_request,
    )
    changes = {
        "labels": {HELD_LABEL: None if record is Record.PASS else "true"},
        "annotations": _wait_annotations(record, call, findings),
    }
    for part, values in changes.items():
        patch["metadata"][part] = patch["metadata"][part] | values
        document["metadata"][part] = _without_nulls(document["metadata"][part] | values)
    if record is Record.WAIT:
        patch["spec"] = {"intent": str(Intent.WITHDRAWN)}
    return document, patch


def _lacks_label(own: GateEvictionRequest) -> bool:
    """The controller removes the label after a final failure, which the gate may not trust yet."""
    return not own.is_held and own.failure in ("", CANCELED)


def _is_wait_outdated(call: EvictionCall, findings: Findings) -> bool:
    own = findings.progress.own
    if own is None or not own.is_waiting or own.is_active_or_queued:
        return True
    if own.wait_reason != _reason(findings) and not has_recent_call(own, call.now):
        return True
    last_call = own.last_eviction_call_time(call.user.name) or ZERO
    return abs(call.now - last_call) >= WAIT_RECORD_INTERVAL


def _wait_annotations(
    record: Record, call: EvictionCall, findings: Findings
) -> dict[str, str | None]:
    own, wait = findings.progress.own, findings.wait
    changes: dict[str, str | None] = {}
    if own is not None and not own.is_open:  # they belong to a drain that was given up
        changes |= dict.fromkeys(HOLD_ANNOTATIONS)
    if ends_at_limit(findings):
        changes[WAIT_LIMIT_ANNOTATION] = None
    if record is Record.REQUEST:
        changes[WAIT_REASON_ANNOTATION] = None
    elif record is Record.WAIT or not findings.progress.is_requested:
        changes |= dict.fromkeys(QUEUE_ANNOTATIONS)
        changes[WAIT_REASON_ANNOTATION] = _reason(findings)
    if record is Record.WAIT and wait.start and wait.limit:
        changes[WAIT_LIMIT_ANNOTATION] = format_time(wait.limit)
        # An explicit request's clock must end with its Eviction.
        if call.caller is not CallerKind.EVICTOR or findings.progress.is_requested:
            changes[WAIT_START_ANNOTATION] = format_time(wait.start)
    return changes


def _held_call(call: EvictionCall, findings: Findings) -> HeldEvictionCall:
    is_background = call.is_from_descheduler and findings.target and findings.target.is_evict_only
    return HeldEvictionCall(call.user.name, call.now, call.options if is_background else None)


def _reason(findings: Findings) -> str:
    return truncate(findings.wait.message, _MAX_REASON)


def _without_nulls(values: Mapping[str, str | None]) -> dict[str, str]:
    return {name: value for name, value in values.items() if value is not None}
