"""Choose the message or warning that goes with the gate's decision."""

from rules.model.lifecycle.absent_responders import absent_responder_message
from rules.model.lifecycle.controller_failure import with_controller_failure
from rules.text.texts import printable
from rules.text.times import format_duration
from webhook.gate import messages
from webhook.gate.decision import Answer, Decision, EvictionState, PodState, WaitState
from webhook.gate.findings import DRY_RUN_CAUSE, EvictionCall, Findings


def explain(call: EvictionCall, findings: Findings, decision: Decision) -> str:
    if decision.answer is Answer.HOLD:
        own = findings.progress.own
        failure = printable(own.message) if own and not own.failure else ""
        return with_controller_failure(_hold_message(call, findings), failure)
    if decision.answer is Answer.NOT_FOUND:
        return messages.pod_replaced_message(call.name)
    if decision.answer is Answer.ADMIT:
        return findings.warning
    if call.is_dry_run_drain and (findings.is_held or findings.found.state is PodState.PAUSED):
        return f"pod {call.name} would be held: {_dry_run_reason(call, findings)}"
    if findings.wait_state is WaitState.HOLDS:
        return f"pod {call.name} is evicted, as the gate only warns: {findings.wait.reason}"
    return messages.skipped_responders_warning(
        call.name, findings.found, findings.progress, call.now
    )


def _hold_message(call: EvictionCall, findings: Findings) -> str:
    if findings.wait_state is WaitState.HOLDS:
        return printable(findings.wait.message)
    if findings.shared_pdb and findings.progress.state is not EvictionState.QUEUED:
        return (
            f"the eviction is queued: other pods of PodDisruptionBudget {findings.shared_pdb} "
            "have responders"
        )
    if call.is_dry_run and findings.awaits_responders and not findings.progress.is_requested:
        return (
            f"{messages.MESSAGE_PREFIX}: the pod has {_responders(findings)}, but {DRY_RUN_CAUSE}"
        )
    message = messages.hold_message(findings.found, findings.progress, call.now)
    turn = findings.progress.turn
    # Surge's own messages name the limit. That of a queued pod may start again.
    if not (turn and turn.message) and findings.progress.state is not EvictionState.QUEUED:
        message += findings.wait.surge_limit_text
    absent = absent_responder_message(turn, call.now) if turn else ""
    return f"{message}; {absent}" if absent else message


def _dry_run_reason(call: EvictionCall, findings: Findings) -> str:
    wait = findings.wait
    if wait.is_provisional and wait.is_limit and wait.until and not wait.is_end_unknown:
        longest = format_duration(wait.until - call.now.replace(microsecond=0))
        return printable(f"{wait.reason}, for at most {longest}")
    if findings.wait_state is WaitState.HOLDS or findings.shared_pdb or findings.found.problem:
        return _hold_message(call, findings)
    if findings.progress.is_requested:
        return _hold_message(call, findings).removeprefix(f"{messages.MESSAGE_PREFIX}: ")
    return f"it has {_responders(findings)}"


def _responders(findings: Findings) -> str:
    return "the responders " + ", ".join(each.name for each in findings.found.responders)
