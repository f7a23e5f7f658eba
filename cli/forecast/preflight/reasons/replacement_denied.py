"""Usher would deny a pod's replacement.

Such a pod is older than a rule or guard that its pod template breaks, or than a policy whose
responders make it break a guard. Without ``--evict-without-replacement``, ``usher drain`` and
``usher evict`` keep it, evict the other pods, and exit with 1. ``usher check`` fails. The gate
holds a pod whose own responders would be denied, even if its template has been corrected since.

Remedy: Correct the policy, or the pod template (restarts the pods). Until then, do not evict,
delete or restart the workload's pods, because they would stay down.

Why: its workload would stay down after the eviction.
Source: Usher's own; docs/check.md.
Admitted: a pod with three responders, under a response-budget of 2 with warn
Refused: the same with deny
"""

from cli.forecast.preflight.check import (
    CheckFinding,
    DrainEffect,
    PreflightCheck,
    PreflightContext,
)
from drain.objects.pod import Pod
from rules.admission.responders import effective_responders_pod, responder_list_error
from rules.text.hazards import RESTARTS


def _check(pod: Pod, context: PreflightContext) -> CheckFinding | None:
    if denial := context.denied_replacements.get(pod.key):
        if not context.keeps_denied_pods:
            return CheckFinding(DrainEffect.WARN, denial.problem, denial.remedy)
        remedy = denial.remedy
        # No flag helps a pod with an invalid list, because its EvictionRequest would be invalid.
        if responder_list_error(effective_responders_pod(pod), context.now) is None:
            remedy += ". With --evict-without-replacement, it is evicted anyway"
        return CheckFinding(DrainEffect.BLOCK, denial.problem, remedy, keeps_pod=True)
    cause = context.gate_denials.get(pod.key)
    if cause is None or context.is_requested:
        return None
    return CheckFinding(
        DrainEffect.WARN,
        f"is held by the gate, which cannot see that its pod template has been corrected {cause}",
        f"replace it with a pod from the new template {RESTARTS}",
    )


REASON = PreflightCheck(
    "replacement-denied",
    __doc__,
    (DrainEffect.WARN, DrainEffect.BLOCK),
    _check,
    explains_hang=True,
)
