"""A protected pod stays while Usher is paused.

That is a pod with responders, one that a policy's ``wait`` selects even if it is idle, and one that
shares a PodDisruptionBudget with a pod whose responders may take it out of service.

Why: ``usher pause`` stops all evictions that Usher controls, until ``usher resume``.
Source: Usher's own; docs/draining.md.
Admitted: a pod without responders or a policy
Refused: a pod with a responder, after usher pause
"""

from cli.preflight._waits import selecting_policies
from cli.preflight.check import CheckFinding, DrainEffect, PreflightCheck, PreflightContext
from cli.preflight.pods import DrainedPod


def _check(pod: DrainedPod, context: PreflightContext) -> CheckFinding | None:
    if not (context.settings.is_paused and pod.has_started):
        return None
    needs_turn = pod.status.phase == "Running" and (pod.responders or pod.key in context.queued)
    if not (needs_turn or any(each.spec.wait for each in selecting_policies(pod, context))):
        return None
    return CheckFinding(DrainEffect.BLOCK, "stays while Usher is paused", "run 'usher resume'")


REASON = PreflightCheck("paused", __doc__, (DrainEffect.BLOCK,), _check)
