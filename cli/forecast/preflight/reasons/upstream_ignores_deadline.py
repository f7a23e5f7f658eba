"""Beside Kubernetes' own controller, ``controller.evictionDeadline`` ends no Eviction.

The check names the pods that a policy or a responder can hold.

Remedy: Unset that value, or turn off Kubernetes' own eviction controller.

Why: deadlines are an extension of Usher's controller, which is on standby.
Source: pkg/controller/evictionrequest of Kubernetes 1.38.0-rc.0; docs/native-api.md.
Admitted: a pod with a responder, without controller.evictionDeadline
Refused: the same pod with controller.evictionDeadline, while Usher is on standby
"""

from datetime import timedelta

from cli.forecast.preflight.check import (
    CheckFinding,
    DrainEffect,
    PreflightCheck,
    PreflightContext,
)
from cli.forecast.preflight.upstream import TURN_OFF_UPSTREAM, responders_in_order
from cli.forecast.preflight.waits import predict_wait
from drain.objects.pod import Pod
from rules.text.times import format_duration


def _check(pod: Pod, context: PreflightContext) -> CheckFinding | None:
    deadline = context.settings.eviction_deadline
    if not context.settings.is_standing_down or deadline == timedelta.max:
        return None
    if not (responders_in_order(pod, context) or predict_wait(pod, context).limit):
        return None
    return CheckFinding(
        DrainEffect.WARN,
        f"can be held for longer than controller.evictionDeadline ({format_duration(deadline)}), "
        "which Kubernetes' own controller ignores",
        f"unset that value, or {TURN_OFF_UPSTREAM}",
    )


REASON = PreflightCheck("upstream-ignores-deadline", __doc__, (DrainEffect.WARN,), _check)
