"""Beside Kubernetes' own controller, a pod with responders must list the wait responder first.

Otherwise its policies still delay ``kubectl drain``, but an EvictionRequest skips them. The same
applies to any pod without the wait responder, if the gate does not hold evictions in its namespace.
``usher drain`` and ``usher evict`` create such requests, so they stop if a policy holds the pod.

Remedy: Turn off Kubernetes' own eviction controller. Or recreate the pod with the first responder
``wait.usher.dev/policy`` (restarts the pods).

Why: only Usher's controller adds ``wait.usher.dev/policy`` to an Eviction, and no wait applies once
a responder has started.
Source: pkg/controller/evictionrequest of Kubernetes 1.38.0-rc.0; docs/native-api.md.
Admitted: a held pod whose first responder is wait.usher.dev/policy
Refused: a held pod with only a failover responder, while Usher is on standby
"""

from cli.forecast.preflight.check import (
    CheckFinding,
    DrainEffect,
    PreflightCheck,
    PreflightContext,
)
from cli.forecast.preflight.upstream import TURN_OFF_UPSTREAM, why_request_skips_wait
from cli.forecast.preflight.waits import predict_wait
from drain.objects.pod import Pod
from rules.model.policies import WAIT_RESPONDER
from rules.text.hazards import RESTARTS


def _check(pod: Pod, context: PreflightContext) -> CheckFinding | None:
    cause = why_request_skips_wait(pod, context)
    if not cause or not (wait := predict_wait(pod, context)).limit:
        return None
    return CheckFinding(
        DrainEffect.REFUSE if wait.holds_now else DrainEffect.WARN,
        "is not protected by its policy from usher drain, usher evict or other EvictionRequests, "
        f"because {cause}",
        f"{TURN_OFF_UPSTREAM}. Or recreate the pod with the first responder {WAIT_RESPONDER} "
        f"{RESTARTS}",
    )


REASON = PreflightCheck(
    "upstream-skips-wait", __doc__, (DrainEffect.WARN, DrainEffect.REFUSE), _check
)
