"""A pod in a PodGroup (``spec.schedulingGroup``) stops the drain.

Exclude it with ``--pod-selector`` and delete its workload, or evict it with ``kubectl drain``.

Why: the API does not support PodGroups, so an EvictionRequest for the pod would be invalid.
Source: core/v1 types.go, ``evictionResponders``; pkg/controller/evictionrequest of Kubernetes
1.38.0-beta.0.
Admitted: a pod without schedulingGroup
Refused: {schedulingGroup: {podGroupName: training}}
"""

from cli.forecast.preflight.check import (
    CheckFinding,
    DrainEffect,
    PreflightCheck,
    PreflightContext,
)
from drain.objects.pod import Pod


def _check(pod: Pod, _: PreflightContext) -> CheckFinding | None:
    if pod.spec.scheduling_group is None:
        return None
    return CheckFinding(
        DrainEffect.REFUSE,
        "belongs to a PodGroup, which EvictionRequests do not support; exclude it with "
        "--pod-selector and evict it with 'kubectl drain'",
    )


REASON = PreflightCheck("grouped-pod", __doc__, (DrainEffect.REFUSE,), _check)
