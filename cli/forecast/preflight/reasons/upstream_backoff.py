"""Beside Kubernetes' own controller, a requested pod can stay for 10 minutes after its wait.

That applies to a pod that does not list the wait responder. The gate then holds Kubernetes' own
evictor, and the pod goes at the evictor's first call after the wait.

Remedy: Turn off Kubernetes' own eviction controller. Or recreate the pod with the first responder
``wait.usher.dev/policy`` (restarts the pods).

Why: that evictor doubles its delay after each denied call, from 5 seconds up to 10 minutes.
Source: pkg/controller/imperativeevictionresponder of Kubernetes 1.38.0-rc.0.
Admitted: a held pod whose first responder is wait.usher.dev/policy
Refused: a held pod without responders, while Usher is on standby
"""

from cli.forecast.preflight.check import (
    CheckFinding,
    DrainEffect,
    PreflightCheck,
    PreflightContext,
)
from cli.forecast.preflight.upstream import (
    TURN_OFF_UPSTREAM,
    responders_in_order,
    why_request_skips_wait,
)
from cli.forecast.preflight.waits import predict_wait
from drain.objects.pod import Pod
from rules.model.policies import WAIT_RESPONDER
from rules.text.hazards import RESTARTS


def _check(pod: Pod, context: PreflightContext) -> CheckFinding | None:
    if not context.settings.is_standing_down or why_request_skips_wait(pod, context):
        return None
    if WAIT_RESPONDER in responders_in_order(pod, context) or not predict_wait(pod, context).limit:
        return None
    return CheckFinding(
        DrainEffect.WARN,
        "can stay up to 10m after its wait under usher drain or usher evict, because Kubernetes' "
        "own evictor retries that rarely",
        f"{TURN_OFF_UPSTREAM}. Or recreate the pod with the first responder {WAIT_RESPONDER} "
        f"{RESTARTS}",
    )


REASON = PreflightCheck("upstream-backoff", __doc__, (DrainEffect.WARN,), _check, is_note=True)
