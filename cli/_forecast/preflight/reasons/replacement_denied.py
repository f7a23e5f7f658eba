"""Usher would deny a pod's replacement.

Such a pod is older than a rule or guard that its pod template breaks, or than a policy whose
responders make it break a guard. The drain warns and evicts it. ``usher check`` fails.

Remedy: Correct the policy, or the pod template (restarts the pods). Until then, do not evict,
delete or restart the workload's pods, because they would stay down.

Why: its workload would stay down after the eviction.
Source: Usher's own; docs/check.md.
Admitted: a pod with three responders, under a response-budget of 2 with warn
Refused: the same with deny
"""

from cli._forecast.objects.pods import DrainedPod
from cli._forecast.preflight.check import (
    CheckFinding,
    DrainEffect,
    PreflightCheck,
    PreflightContext,
)


def _check(pod: DrainedPod, context: PreflightContext) -> CheckFinding | None:
    denial = context.denied_replacements.get(pod.key)
    if denial is None:
        return None
    return CheckFinding(DrainEffect.WARN, denial.problem, denial.remedy)


REASON = PreflightCheck(
    "replacement-denied", __doc__, (DrainEffect.WARN,), _check, explains_hang=True
)
