"""A PodDisruptionBudget can count a ready pod as evicted for two minutes.

The other checks judge the PDB as it will be after that time.

Remedy: Let the drain retry.

Why: the PDB remembers an eviction by the pod's name, which a StatefulSet gives to the next pod.
Source: ``buildDisruptedPodMap`` in pkg/controller/disruption/disruption.go of Kubernetes 1.37.2.
Admitted: {disruptedPods: {}}
Refused: {disruptedPods: {db-0: "2026-07-01T12:00:00Z"}}, while a new db-0 is ready
"""

from cli.forecast.preflight.check import (
    CheckFinding,
    DrainEffect,
    PreflightCheck,
    PreflightContext,
)
from drain.objects.pod import Pod


def _check(pod: Pod, context: PreflightContext) -> CheckFinding | None:
    if pod.key not in context.behind_recent_evictions:
        return None
    return CheckFinding(
        DrainEffect.WARN,
        "waits up to 2m, because its PDB still counts the eviction of a pod that is back",
        "let the drain retry",
    )


REASON = PreflightCheck("recent-eviction", __doc__, (DrainEffect.WARN,), _check, is_note=True)
