"""Emit the warning Events of a ``pods/eviction`` call that do not depend on a write."""

from cluster.drain.hold.events import HoldEvents
from cluster.event import Event, pod_reference
from cluster.recorder import Record
from webhook.gate.decision import CallerKind, PodState, WaitState
from webhook.gate.gathered import EvictionCall, GatheredState


def emit_warnings(
    record: Record, call: EvictionCall, gathered: GatheredState, *, is_enforced: bool
) -> None:
    # Under overload, an Event for each call would add to it.
    if call.is_read_only or gathered.found.state is PodState.OVERLOADED:
        return
    events, pod = HoldEvents(record), pod_reference(call.namespace, gathered.pod(call.name))
    if gathered.found.state is PodState.UNREADABLE:
        record(Event("RespondersUnreadable", gathered.found.problem, is_warning=True), [pod])
    if not is_enforced:
        if gathered.wait.holds:
            is_exempt = call.caller is CallerKind.BREAK_GLASS
            cause = "a break-glass group evicts it" if is_exempt else "the gate only warns"
            events.wait_skipped(gathered.wait.released(cause), [pod])
    elif gathered.wait_state is WaitState.UNKNOWN:
        events.gate_error(f"The eviction of pod {call.name} is held: {gathered.found.problem}", pod)
    elif gathered.is_wait_skipped:
        events.wait_skipped(gathered.wait, [pod])
