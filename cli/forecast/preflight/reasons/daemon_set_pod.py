"""A DaemonSet pod stops the drain, unless ``--ignore-daemonsets`` is given to skip it.

kubectl also checks that the DaemonSet exists. Usher reads only the owner reference: when a
DaemonSet is deleted, the garbage collector removes either the pod or the reference.

Remedy: Pass ``--ignore-daemonsets``.

Why: a DaemonSet tolerates the cordon and would recreate the pod at once.
Source: pkg/drain/filters.go of kubectl 1.37.2.
Admitted: a pod of a Deployment
Refused: a pod of a DaemonSet, without --ignore-daemonsets
"""

from cli.forecast.preflight.check import (
    CheckFinding,
    DrainEffect,
    PreflightCheck,
    PreflightContext,
)
from drain.objects.pod import Pod


def _check(pod: Pod, context: PreflightContext) -> CheckFinding | None:
    owner = pod.controller
    if owner is None or not pod.is_daemon:
        return None
    if context.permits.ignore_daemonsets:
        return CheckFinding(DrainEffect.LEAVE, f"belongs to the DaemonSet {owner.name}")
    return CheckFinding(
        DrainEffect.REFUSE,
        f"belongs to the DaemonSet {owner.name}, which would recreate it",
        "use --ignore-daemonsets to skip it",
    )


REASON = PreflightCheck(
    "daemon-set-pod",
    __doc__,
    (DrainEffect.LEAVE, DrainEffect.REFUSE),
    _check,
    skips_later_checks=True,
    is_note=True,
    flag="--ignore-daemonsets",
)
