"""Choose the message or warning that goes with the gate's decision."""

from rules.model.lifecycle.absent_responders import absent_responder_message
from rules.model.lifecycle.controller_failure import with_controller_failure
from rules.text.texts import printable
from rules.text.times import format_duration
from webhook.gate import messages
from webhook.gate.decision import Answer, Decision, EvictionState, PodState, WaitState
from webhook.gate.gathered import DRY_RUN_CAUSE, EvictionCall, GatheredState


def explain(call: EvictionCall, gathered: GatheredState, decision: Decision) -> str:
    if decision.answer is Answer.HOLD:
        own = gathered.progress.own
        failure = printable(own.message) if own and not own.failure else ""
        return with_controller_failure(_hold_message(call, gathered), failure)
    if decision.answer is Answer.NOT_FOUND:
        return messages.pod_replaced_message(call.name)
    if decision.answer is Answer.ADMIT:
        return gathered.warning
    if call.is_dry_run_drain and (gathered.is_held or gathered.found.state is PodState.PAUSED):
        return f"pod {call.name} would be held: {_dry_run_reason(call, gathered)}"
    if gathered.wait_state is WaitState.HOLDS:
        return f"pod {call.name} is evicted, as the gate only warns: {gathered.wait.reason}"
    return messages.skipped_responders_warning(
        call.name, gathered.found, gathered.progress, call.now
    )


def _hold_message(call: EvictionCall, gathered: GatheredState) -> str:
    if gathered.wait_state is WaitState.HOLDS:
        return printable(gathered.wait.message)
    if gathered.shared_pdb and gathered.progress.state is not EvictionState.QUEUED:
        return (
            f"the eviction is queued: other pods of PodDisruptionBudget {gathered.shared_pdb} "
            "have responders"
        )
    if call.is_dry_run and gathered.awaits_responders and not gathered.progress.is_requested:
        return (
            f"{messages.MESSAGE_PREFIX}: the pod has {_responders(gathered)}, but {DRY_RUN_CAUSE}"
        )
    message = messages.hold_message(gathered.found, gathered.progress, call.now)
    turn = gathered.progress.turn
    # Surge's own messages name the limit. That of a queued pod may start again.
    if not (turn and turn.message) and gathered.progress.state is not EvictionState.QUEUED:
        message += gathered.wait.surge_limit_text
    absent = absent_responder_message(turn, call.now) if turn else ""
    return f"{message}; {absent}" if absent else message


def _dry_run_reason(call: EvictionCall, gathered: GatheredState) -> str:
    wait = gathered.wait
    if wait.is_provisional and wait.is_limit and wait.until and not wait.is_end_unknown:
        longest = format_duration(wait.until - call.now.replace(microsecond=0))
        return printable(f"{wait.reason}, for at most {longest}")
    if gathered.wait_state is WaitState.HOLDS or gathered.shared_pdb or gathered.found.problem:
        return _hold_message(call, gathered)
    if gathered.progress.is_requested:
        return _hold_message(call, gathered).removeprefix(f"{messages.MESSAGE_PREFIX}: ")
    return f"it has {_responders(gathered)}"


def _responders(gathered: GatheredState) -> str:
    return "the responders " + ", ".join(each.name for each in gathered.found.responders)
