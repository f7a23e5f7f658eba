"""Notices when other clients revert a surge's writes, or the API server rejects them.

The stored state cannot tell a reverted write from one that was never made. Only the process that
made the write can, so a new leader counts from zero.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Final

from controller.add_ons.surge.keda import ScaledObject, SetMinReplicaCount, hpa_min_replicas
from controller.add_ons.surge.model import (
    Deployment,
    FailureReason,
    ReplacementProblem,
    SetMinReplicas,
    SetReplicas,
)
from controller.add_ons.surge.ownership import entries_owning
from controller.add_ons.surge.reader import ObservedDeployment

_MAX_REVERTS: Final = 3


@dataclass
class _Count:
    """A replica count that surge raises."""

    written: int = 0
    """The value of surge's last write, until another client lowers it."""
    reverts: int = 0

    def is_reverted_too_often(self, live: int) -> bool:
        """Count a revert if there is a new one, and return whether it is one too many."""
        if live >= self.written:
            return False
        self.written = 0
        self.reverts += 1
        return self.reverts >= _MAX_REVERTS


@dataclass
class Interference:
    """What keeps surge from scaling one Deployment."""

    replicas: _Count = field(default_factory=_Count)
    min_replicas: _Count = field(default_factory=_Count)
    min_replica_count: _Count = field(default_factory=_Count)
    problem: ReplacementProblem | None = None
    """Why the running replacements must end."""
    autoscaler_problem: str = ""
    """Why the minimum stays as it is. A replacement may still be ready before the HPA acts."""
    restore_rejected_since: datetime | None = None
    """When admission began to reject the restoring of a minimum."""

    def record_write(self, write: object) -> None:
        if isinstance(write, SetReplicas):
            self.replicas.written = write.replicas
        elif isinstance(write, SetMinReplicas):
            self.min_replicas.written = write.replicas
            self.restore_rejected_since = None
        elif isinstance(write, SetMinReplicaCount):
            self.min_replica_count.written = hpa_min_replicas(write.replicas)
            self.restore_rejected_since = None

    def record_rejection(self, write: object, error: str) -> bool:
        """Record that a write was rejected. Return False if that changes nothing."""
        before = self.problem, self.autoscaler_problem
        if isinstance(write, SetMinReplicas):
            self.autoscaler_problem = self.autoscaler_problem or f"cannot set minReplicas: {error}"
        elif isinstance(write, SetMinReplicaCount):
            message = f"cannot set minReplicaCount of ScaledObject {write.name}: {error}"
            self.autoscaler_problem = self.autoscaler_problem or message
        elif self.problem is None:
            message = f"cannot add a replica: {error}"
            self.problem = ReplacementProblem(FailureReason.NOT_CREATED, message)
        return before != (self.problem, self.autoscaler_problem)

    def observe(self, seen: ObservedDeployment, scaled_object: ScaledObject | None) -> Deployment:
        """Look for reverts, and add what is known to the planner's input."""
        deployment, autoscaler = seen.deployment, seen.deployment.autoscaler
        if scaled_object and scaled_object.owns_autoscaler:
            # KEDA may write an outdated value to its HPA for a moment, which is no revert.
            if self.min_replica_count.is_reverted_too_often(
                hpa_min_replicas(scaled_object.minimum)
            ):
                self.autoscaler_problem = (
                    "another client keeps reverting minReplicaCount of ScaledObject "
                    f"{scaled_object.name}"
                )
        elif autoscaler and self.min_replicas.is_reverted_too_often(autoscaler.minimum):
            manager = _field_manager(seen.autoscaler, "minReplicas")
            self.autoscaler_problem = f"{manager} keeps reverting the autoscaler's minReplicas"
        if self.replicas.is_reverted_too_often(deployment.replicas):
            manager = _field_manager(seen.document, "replicas")
            causes = (f"{manager} keeps reverting spec.replicas", self.autoscaler_problem)
            self.problem = ReplacementProblem(
                FailureReason.AUTOSCALER, "; ".join(filter(None, causes))
            )
        return deployment._replace(
            scaled_object=scaled_object,
            interference=self.problem,
            may_raise_minimum=not self.autoscaler_problem,
        )


def _field_manager(document: Mapping[str, Any] | None, name: str) -> str:
    """Name the client that owns the field ``name`` of the object's spec."""
    entry = next(entries_owning(document["metadata"], name), None) if document else None
    return f"field manager {entry.get('manager', '')}" if entry else "another client"
