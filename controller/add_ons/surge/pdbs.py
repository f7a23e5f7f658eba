"""Judges PDBs by the replica counts without a surge, for evictions and for scale-downs. Pure.

A surge changes the PDB's own status: each added replica is expected at once, and healthy later.
Source: ``getExpectedPodCount`` in Kubernetes' pkg/controller/disruption/disruption.go.
"""

from collections.abc import Iterable

from msgspec.structs import replace

from controller.add_ons.surge.model import Deployment, PdbMargin
from drain.objects.pdb import Pdb


def violated_pdb(margins: Iterable[PdbMargin], removed: set[str]) -> str:
    """Name a PDB that removing these pods would take below its minimum, or return ""."""
    affected = (each for each in margins if each.healthy & removed)
    return next((each.name for each in affected if len(each.healthy - removed) < each.desired), "")


def desired_healthy(pdb: Pdb, expected: int) -> int:
    if pdb.spec.max_unavailable is not None:
        return max(expected - resolve_count(pdb.spec.max_unavailable, expected), 0)
    return resolve_count(pdb.spec.min_available or 0, expected)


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
    if pdb.spec.max_unavailable is None and pdb.spec.min_available is None:
        return pdb
    desired = desired_healthy(pdb, expected)
    status = replace(
        pdb.status,
        current_healthy=healthy,
        desired_healthy=desired,
        disruptions_allowed=max(healthy - desired, 0),
    )
    return replace(pdb, status=status)
