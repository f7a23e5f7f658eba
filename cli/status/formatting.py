"""The phrases that the table and line outputs of ``status`` and ``drain`` share."""

from collections.abc import Iterator
from datetime import datetime
from typing import Final

from cli.status.overview import Phase, PodEviction
from cli.status.upstream_evictor import AWAITING_EVICTOR
from cli.terminal.times import format_ago, format_due_time
from cluster.failures import ClusterFailure
from cluster.responses.denials import is_from_gate
from controller.evictor.planning import AttemptResult, EvictionAttempts, blocking_pdb_name
from drain.disruption.pdb_counts import clarify_counts
from drain.time_limits import truncate_keeping_limit
from rules.model.api import EVICTOR, EvictionRequest
from rules.model.lifecycle.controller_failure import with_controller_failure
from rules.model.lifecycle.denied_reports import with_denied_report
from rules.model.lifecycle.progress import AWAITING_RETRY_MESSAGE, STUCK_TERMINATING_PREFIX
from rules.model.lifecycle.request_metadata import CALLER_ANNOTATION, last_eviction_call_time
from rules.model.lifecycle.turns import ActiveResponder
from rules.model.policies import SURGE_RESPONDER, WAIT_RESPONDER
from rules.text.texts import pluralize, printable, truncate

MAX_MESSAGE: Final = 200
"""The longest message shown, in characters. A responder's message can have 4,000."""
_MAX_OWN_MESSAGE: Final = 600
"""The same for Usher's messages, which end with a limit or a remedy."""


def describe_state(eviction: PodEviction) -> str:
    """Say what the eviction is waiting for."""
    if eviction.phase is Phase.WAITING:
        return _describe_turn(eviction.turn) if eviction.turn else "held by a policy"
    if eviction.refusal is not None:
        return _describe_rejection(eviction.refusal)
    if eviction.failure is not None:
        return f"failed: {printable(eviction.failure.reason)}"
    if eviction.phase is Phase.EVICTING:
        return _describe_evicting_phase(eviction)
    if eviction.phase is Phase.WITHDRAWN:
        return "withdrawn, about to be canceled"
    return "queued" if eviction.cause else "waiting for the controller"


def _describe_turn(turn: ActiveResponder) -> str:
    return f"waiting for {printable(turn.responder)} ({turn.place} of {turn.total})"


def _describe_rejection(refusal: EvictionAttempts) -> str:
    if budget := blocking_pdb_name(refusal.words):
        attempts = f" ({pluralize(refusal.count, 'attempt')})" if refusal.count else ""
        return f"blocked by PDB {printable(budget)}{attempts}"
    if refusal.answer is AttemptResult.REFUSED:
        return "rejected by the API server"
    if is_from_gate(ClusterFailure(refusal.words)):
        return "delayed by Usher's gate"
    return "delayed by another webhook"


def _describe_evicting_phase(eviction: PodEviction) -> str:
    if eviction.cause.startswith(STUCK_TERMINATING_PREFIX):
        return "stuck terminating"
    if eviction.is_terminating:
        return "terminating"
    if eviction.cause == AWAITING_EVICTOR:
        return "waiting for the evictor to retry"
    return "waiting for the caller to retry" if eviction.cause else "being evicted"


def status_message(eviction: PodEviction) -> str:
    """Return the message that explains the eviction's state, or "" if there is none."""
    failure = truncate(printable(eviction.controller_failure), _MAX_OWN_MESSAGE)
    return with_controller_failure(_state_message(eviction), failure)


def _state_message(eviction: PodEviction) -> str:
    if eviction.hold is not None:
        text = eviction.hold.reason
    elif eviction.refusal is not None:
        text = "; ".join(filter(None, (clarify_counts(eviction.refusal.words), eviction.cause)))
    elif eviction.failure is not None:
        text = " ".join(filter(None, (eviction.failure.message, eviction.cause)))
    elif eviction.cause:
        # The state already says what these prefixes say.
        text = eviction.cause.removeprefix(STUCK_TERMINATING_PREFIX)
        text = text.removeprefix(AWAITING_RETRY_MESSAGE).lstrip()
    else:
        return _turn_message(eviction.turn) if eviction.turn else ""
    return truncate_keeping_limit(printable(text), _MAX_OWN_MESSAGE)


def _turn_message(turn: ActiveResponder) -> str:
    length = _MAX_OWN_MESSAGE if turn.responder == SURGE_RESPONDER else MAX_MESSAGE
    return with_denied_report(truncate_keeping_limit(printable(turn.message), length), turn)


def describe_next_responder(turn: ActiveResponder) -> str:
    return "eviction" if turn.next_responder in (EVICTOR, None) else str(turn.next_responder)


def describe_turn_times(turn: ActiveResponder, now: datetime) -> Iterator[str]:
    """Describe the active responder's last heartbeat, timeout and expected completion time."""
    heartbeat = turn.heartbeat_time
    yield f"heartbeat {format_ago(heartbeat, now)}" if heartbeat else "no heartbeat"
    if turn.responder == WAIT_RESPONDER and heartbeat:
        return  # its message names the limit, which neither of the times below is
    if turn.silent_until is not None:
        yield f"timeout {format_due_time(turn.silent_until, now)}"
    if (expected := turn.expected_completion_time) is not None:
        yield (
            f"estimated end {format_due_time(expected, now)}"
            if expected > now
            else "past its estimate"
        )


def requesters(eviction: PodEviction, now: datetime | None) -> str:
    """Format a pod's requesters, adding who last called ``pods/eviction`` through the gate."""
    names = [_describe_requester(request, now) for request in eviction.requests]
    if not names and eviction.hold and (caller := eviction.hold.caller):
        return printable(caller.removeprefix("system:serviceaccount:"))
    return ", ".join(names)


def _describe_requester(request: EvictionRequest, now: datetime | None) -> str:
    name = printable(request.spec.requester)
    caller = request.metadata.annotations.get(CALLER_ANNOTATION)
    if caller is None:
        return name
    called = last_eviction_call_time(request)
    when = f", {format_ago(called, now)}" if called and now else ""
    return f"{name} ({printable(caller.removeprefix('system:serviceaccount:'))}{when})"
