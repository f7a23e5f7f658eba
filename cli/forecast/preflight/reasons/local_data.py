"""A pod with an emptyDir volume stops the drain, unless ``--delete-emptydir-data`` is given.

Remedy: If the pod can lose that data, pass ``--delete-emptydir-data``.

Why: the data in the volume is deleted with the pod.
Source: pkg/drain/filters.go of kubectl 1.37.2.
Admitted: {volumes: [{name: data, persistentVolumeClaim: {claimName: db-0}}]}
Refused: {volumes: [{name: data, emptyDir: {}}]}, without --delete-emptydir-data
"""

from cli.forecast.preflight.check import (
    CheckFinding,
    DrainEffect,
    PreflightCheck,
    PreflightContext,
)
from drain.objects.pod import Pod


def _check(pod: Pod, context: PreflightContext) -> CheckFinding | None:
    if all(volume.empty_dir is None for volume in pod.spec.volumes):
        return None
    if context.permits.delete_emptydir_data:
        return CheckFinding(DrainEffect.WARN, "will lose its emptyDir data")
    return CheckFinding(
        DrainEffect.REFUSE, "would lose its emptyDir data", "use --delete-emptydir-data to evict it"
    )


REASON = PreflightCheck(
    "local-data",
    __doc__,
    (DrainEffect.WARN, DrainEffect.REFUSE),
    _check,
    is_note=True,
    flag="--delete-emptydir-data",
)
