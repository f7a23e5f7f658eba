"""A pod with an invalid responder list stops the drain.

Such a pod was created before Usher's webhook was installed, or while it was unavailable.

Remedy: Correct the pod's template or manifest, and recreate the pod (restarts the pods).

Why: the pod's responders are unknown, so an EvictionRequest for it would be invalid.
Source: Usher's own.
Admitted: [{name: db.acme.io/failover, priority: 10000}]
Refused: [{name: failover}]
"""

from cli.forecast.objects.pods import DrainedPod
from cli.forecast.preflight.check import (
    CheckFinding,
    DrainEffect,
    PreflightCheck,
    PreflightContext,
)
from rules.admission.responders import effective_responders_pod, responder_list_error
from rules.text.hazards import RESTARTS


def _check(pod: DrainedPod, context: PreflightContext) -> CheckFinding | None:
    problem = responder_list_error(effective_responders_pod(pod), context.now)
    if problem is None:
        return None
    return CheckFinding(
        DrainEffect.REFUSE,
        f"has an invalid responder list ({problem})",
        f"correct its pod template or manifest and recreate it {RESTARTS}. Or exclude it "
        "from 'usher drain' with --pod-selector",
    )


REASON = PreflightCheck("unreadable-responders", __doc__, (DrainEffect.REFUSE,), _check)
