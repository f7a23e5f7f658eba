"""Predicts whether a PDB would refuse a pod's eviction once the surge is undone. Pure.

A surge changes the PDB's own status: each added replica is expected at once, and healthy later.
Source: ``getExpectedPodCount`` in Kubernetes' pkg/controller/disruption/disruption.go.
"""

from collections.abc import Iterable

from msgspec.structs import replace

from controller.surge.model import Deployment
from rules.pdbs import BudgetSpec, DisruptionBudget


class _Spec(BudgetSpec):
    max_unavailable: int | str | None = None


class Pdb(DisruptionBudget):
    spec: _Spec = _Spec()


def resolve_count(value: int | str, total: int) -> int:
    """Resolve a number of pods or a percentage of ``total``, which rounds up."""
    return value if isinstance(value, int) else -(-int(value.removesuffix("%")) * total // 100)


def without_surge(pdbs: Iterable[Pdb], deployment: Deployment, original: int) -> list[Pdb]:
    """Return the PDBs as they would be if the Deployment had its ``original`` replica count."""
    added = deployment.replicas - original
    if added <= 0:
        return list(pdbs)
    extra_ready = max(sum(pod.is_ready for pod in deployment.pods) - original, 0)
    return [
        _with_counts(
            pdb,
            # The status may not include the added replicas yet.
            expected=max(pdb.status.expected_pods - added, original),
            healthy=pdb.status.current_healthy - extra_ready,
        )
        for pdb in pdbs
    ]


def _with_counts(pdb: Pdb, expected: int, healthy: int) -> Pdb:
    spec = pdb.spec
    if spec.max_unavailable is not None:
        desired = max(expected - resolve_count(spec.max_unavailable, expected), 0)
    elif spec.min_available is not None:
        desired = resolve_count(spec.min_available, expected)
    else:
        return pdb
    status = replace(
        pdb.status,
        current_healthy=healthy,
        desired_healthy=desired,
        disruptions_allowed=max(healthy - desired, 0),
    )
    return replace(pdb, status=status)
