"""A PodDisruptionBudget that requires no healthy pod should set ``AlwaysAllow``.

The usual case is one replica under ``maxUnavailable: 1``. If its responders make the pod unready,
Usher withdraws the eviction to bring the pod back into service, and the drain does not finish.

Remedy: Set ``unhealthyPodEvictionPolicy: AlwaysAllow`` in the PDB, or through its owner. Any drain
can then also evict a pod that is only starting or catching up.

Why: the API server refuses to evict an unready pod while its PDB has no healthy pod, unless
``unhealthyPodEvictionPolicy`` is ``AlwaysAllow``.
Source: pkg/registry/core/pod/storage/eviction.go of Kubernetes 1.37.2.
Admitted: {maxUnavailable: 1, unhealthyPodEvictionPolicy: AlwaysAllow} for one replica
Refused: {maxUnavailable: 1} for one replica with a responder
"""

from cli.forecast.preflight.check import (
    CheckFinding,
    DrainEffect,
    PreflightCheck,
    PreflightContext,
)
from cli.forecast.preflight.operators import remedy_for_pdb
from drain.disruption.pdb_counts import ALWAYS_ALLOW_REMEDY
from drain.disruption.pdb_outlook import needs_always_allow
from drain.disruption.pdbs import find_pdb_denial
from drain.hold.responders import may_disrupt
from drain.objects.pod import Pod


def _check(pod: Pod, context: PreflightContext) -> CheckFinding | None:
    pdb_input = pod.pdb_check_input
    budgets = context.pdbs_of(pod)
    if not budgets or find_pdb_denial(pdb_input, budgets) is not None:
        return None  # another check reports the denial
    if not (needs_always_allow(budgets[0], pdb_input) and may_disrupt(pod.responders)):
        return None
    return CheckFinding(
        DrainEffect.WARN,
        "will stay if its responders make it unready, because the PodDisruptionBudget "
        f"{budgets[0].name_and_setting} then refuses the eviction",
        remedy_for_pdb(budgets[0], ALWAYS_ALLOW_REMEDY),
    )


REASON = PreflightCheck(
    "stranding-budget", __doc__, (DrainEffect.WARN,), _check, explains_hang=True
)
