"""A drain skips mirror pods, which represent static pods in the API.

Why: the API cannot stop a static pod. Remove its manifest from the node instead.
Source: pkg/drain/filters.go of kubectl 1.37.2; ``MirrorPodAnnotationKey`` in core/v1.
Admitted: a pod created through the API
Refused: a pod with the annotation kubernetes.io/config.mirror, which is skipped
"""

from cli.forecast.preflight.check import (
    CheckFinding,
    DrainEffect,
    PreflightCheck,
    PreflightContext,
)
from drain.objects.pod import Pod


def _check(pod: Pod, _: PreflightContext) -> CheckFinding | None:
    return CheckFinding(DrainEffect.LEAVE, "is a static pod") if pod.is_static else None


REASON = PreflightCheck(
    "mirror-pod", __doc__, (DrainEffect.LEAVE,), _check, skips_later_checks=True
)
