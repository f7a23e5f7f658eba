"""A pod whose replacement Usher would deny needs ``--force``.

Such a pod is older than a rule or guard that its pod template breaks, or than a policy whose
responders make it break a guard. If the denial is not certain, the drain only warns.

Why: its workload would stay down after the eviction.
Source: Usher's own; docs/check.md.
Admitted: a pod with three responders, under a response-budget of 2 with warn
Refused: the same with deny, without --force
"""

from cli.preflight.check import CheckFinding, DrainEffect, PreflightCheck, PreflightContext
from cli.preflight.pods import DrainedPod


def _check(pod: DrainedPod, context: PreflightContext) -> CheckFinding | None:
    denial = context.denied_replacements.get(pod.key)
    if denial is None:
        return None
    if denial.is_certain and not context.permits.force:
        remedy = f"{denial.remedy}. --force accepts the outage"
        return CheckFinding(DrainEffect.REFUSE, denial.problem, remedy)
    return CheckFinding(DrainEffect.WARN, denial.problem, denial.remedy)


REASON = PreflightCheck(
    "replacement-denied", __doc__, (DrainEffect.REFUSE, DrainEffect.WARN), _check
)
