"""A pod with an invalid responder list stops the drain.

Such a pod was created before Usher's webhook was installed, or while it was unavailable. If Usher
would deny its replacement too, the drain keeps it as in ``replacement-denied``, and evicts the
other pods. No flag evicts it.

Remedy: Correct the pod's template or manifest, and recreate the pod (restarts the pods).

Why: the pod's responders are unknown, so an EvictionRequest for it would be invalid.
Source: Usher's own.
Admitted: [{name: db.acme.io/failover, priority: 10000}]
Refused: [{name: failover}]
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
    problem = responder_list_error(effective_responders_pod(pod), context.now)
    if problem is None:
        return None
    is_denied = pod.key in context.denied_replacements
    return CheckFinding(
        DrainEffect.BLOCK if is_denied else DrainEffect.REFUSE,
        f"has an invalid responder list ({problem})",
        f"correct its pod template or manifest and recreate it {RESTARTS}. Or exclude it "
        "from 'usher drain' with --pod-selector",
        keeps_pod=is_denied,
    )


REASON = PreflightCheck(
    "unreadable-responders", __doc__, (DrainEffect.BLOCK, DrainEffect.REFUSE), _check
)
