"""A drain skips pods in phase Succeeded or Failed.

kubectl drain deletes them. Usher leaves them to their owners and the garbage collector, so their
logs stay readable. If such a pod is already terminating, the drain waits until it is gone: a
finalizer can keep it, and a StatefulSet creates no successor until then.

Why: the API considers a pod in a terminal phase already evicted.
Source: ``TargetEvicted`` in v1alpha1/types.go; pkg/drain/filters.go of kubectl 1.37.2 for the
difference.
Admitted: {status: {phase: Running}}
Refused: {status: {phase: Succeeded}}, which is skipped
"""

from cli.forecast.preflight.check import (
    CheckFinding,
    DrainEffect,
    PreflightCheck,
    PreflightContext,
)
from drain.objects.pod import Pod


def _check(pod: Pod, _: PreflightContext) -> CheckFinding | None:
    if pod.has_ended and not pod.is_terminating:
        return CheckFinding(DrainEffect.LEAVE, "has ended")
    return None


REASON = PreflightCheck("ended-pod", __doc__, (DrainEffect.LEAVE,), _check, skips_later_checks=True)
