"""A pod without a controller stops the drain, unless ``--force`` is given.

Remedy: Save the pod's manifest and data if you need them, and pass ``--force``.

Why: nothing would recreate the pod.
Source: pkg/drain/filters.go of kubectl 1.37.2.
Admitted: a pod of a StatefulSet
Refused: a pod created by kubectl run, without --force
"""

from cli.forecast.preflight.check import (
    CheckFinding,
    DrainEffect,
    PreflightCheck,
    PreflightContext,
)
from drain.objects.pod import Pod


def _check(pod: Pod, context: PreflightContext) -> CheckFinding | None:
    if pod.controller is not None:
        return None
    if context.permits.force:
        return CheckFinding(DrainEffect.WARN, "has no controller and will not be recreated")
    return CheckFinding(
        DrainEffect.REFUSE,
        "has no controller and would not be recreated",
        "use --force to evict it",
    )


REASON = PreflightCheck(
    "bare-pod",
    __doc__,
    (DrainEffect.WARN, DrainEffect.REFUSE),
    _check,
    is_note=True,
    flag="--force",
)
