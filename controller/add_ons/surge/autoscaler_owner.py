"""Reads the controller that owns a Deployment's HorizontalPodAutoscaler."""

from contextlib import suppress
from typing import NamedTuple

from cluster.client import Cluster, Document
from cluster.failures import Forbidden, NotFound
from cluster.responses.missing_permissions import is_refusal_final
from controller.add_ons.surge.deployments import MetadataOnlyObject
from controller.add_ons.surge.field_owners import field_owners
from controller.add_ons.surge.keda import (
    MINIMUM_FIELD,
    SCALED_OBJECTS,
    ScaledObject,
    ScaledObjectDocument,
    owning_scaled_object,
)
from controller.add_ons.surge.model import FailureReason, ReplacementProblem, Surge
from drain.disruption.surge import SurgeFacts, find_surge_obstacle
from drain.objects.key import Key
from rules.model.decode import decode


class AutoscalerOwner(NamedTuple):
    scaled_object: ScaledObject | None = None
    obstacle: ReplacementProblem | None = None
    """Why surge cannot keep the HPA from deleting a replacement."""


async def read_autoscaler_owner(
    cluster: Cluster, namespace: str, autoscaler: Document | None, surge: Surge | None
) -> AutoscalerOwner:
    """Read the ScaledObject that surge must change or restore. Raises ClusterFailure."""
    metadata = decode(MetadataOnlyObject, autoscaler or {}).metadata
    foreign_owner = find_surge_obstacle(SurgeFacts(autoscaler=metadata))
    owner, obstacle = owning_scaled_object(metadata), foreign_owner.message if foreign_owner else ""

    async def read(name: str) -> ScaledObject | None:
        with suppress(NotFound):
            document = await cluster.get(SCALED_OBJECTS, Key(namespace, name))
            found = decode(ScaledObjectDocument, document)
            return ScaledObject(
                name,
                found.metadata.resource_version,
                found.spec.min_replica_count,
                found.spec.max_replica_count,
                owns_autoscaler=name == owner,
                minimum_owners=field_owners(document, MINIMUM_FIELD),
            )
        return None

    # The stored name comes first: a ScaledObject that was paused during the surge has no HPA.
    # Forbidden is raised here, so that the stored minimum is not dropped before it is restored.
    scaled_object = await read(surge.scaled_object) if surge and surge.scaled_object else None
    if scaled_object is None and owner:
        try:
            scaled_object = await read(owner)
        except Forbidden as denied:
            if not is_refusal_final(denied):
                raise
            obstacle = f"cannot read ScaledObject {owner}: {denied.explanation}"
    problem = ReplacementProblem(FailureReason.AUTOSCALER, obstacle) if obstacle else None
    return AutoscalerOwner(scaled_object, problem)
