"""A protected pod stays while Usher is paused.

That is a pod with responders, one that a policy's ``wait`` selects even if it is idle, and one that
shares a PodDisruptionBudget with a pod whose responders may take it out of service.

Kubernetes' own controller ignores the pause. While Usher is on standby, ``usher drain`` and
``usher evict`` therefore refuse a pod whose responders would start, or whose namespace the gate
does not cover.

Remedy: When the reason for the pause no longer applies, run ``usher resume``.

Why: ``usher pause`` stops all evictions that Usher controls, until ``usher resume``.
Source: Usher's own; docs/draining.md.
Admitted: a pod without responders or a policy
Refused: a pod with a responder, after usher pause
"""

from cli.forecast.preflight.check import (
    CheckFinding,
    DrainEffect,
    PreflightCheck,
    PreflightContext,
)
from cli.forecast.preflight.upstream import TURN_OFF_UPSTREAM, responders_in_order
from cli.forecast.preflight.waits import selecting_policies
from drain.hold.responders import may_disrupt
from drain.objects.pod import Pod


def _check(pod: Pod, context: PreflightContext) -> CheckFinding | None:
    if not (context.settings.is_paused and pod.has_started):
        return None
    if context.is_requested and (effect := _upstream_effect(pod, context)):
        text = f"would {effect} by Kubernetes' own controller, although Usher is paused"
        return CheckFinding(
            DrainEffect.REFUSE, text, f"run 'usher resume' first, or {TURN_OFF_UPSTREAM}"
        )
    needs_turn = pod.status.phase == "Running" and (pod.responders or pod.key in context.queued)
    if not (needs_turn or any(each.spec.wait for each in selecting_policies(pod, context))):
        return None
    return CheckFinding(DrainEffect.BLOCK, "stays while Usher is paused", "run 'usher resume'")


def _upstream_effect(pod: Pod, context: PreflightContext) -> str:
    if not context.settings.is_standing_down:
        return ""
    if pod.metadata.namespace in context.ungated:
        return "be evicted"
    return "have its responders started" if may_disrupt(responders_in_order(pod, context)) else ""


REASON = PreflightCheck(
    "paused", __doc__, (DrainEffect.BLOCK, DrainEffect.REFUSE), _check, explains_hang=True
)
