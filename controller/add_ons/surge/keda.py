"""HorizontalPodAutoscalers that a controller owns, and KEDA's ScaledObjects. Pure.

KEDA rebuilds its HPA from the ScaledObject whenever either changes, so a higher ``minReplicas``
lasts only together with a higher ``minReplicaCount``. While a ScaledObject is paused, KEDA deletes
the HPA.

Source: controllers/keda/hpa.go and apis/keda/v1alpha1/scaledobject_types.go of KEDA 2.20.
"""

from typing import Final, NamedTuple

from cluster.event import Event
from cluster.resources import Resource
from controller.add_ons.surge.field_owners import FieldOwner
from drain.disruption.surge import is_scaled_object
from drain.objects.owners import controller_of
from rules.model.api import ApiType, ObjectMeta

SCALED_OBJECTS: Final = Resource("keda.sh", "v1alpha1", "scaledobjects")
MINIMUM_FIELD: Final = "minReplicaCount"
UNSET: Final = -1
"""Stands for an absent ``minReplicaCount``, which surge restores by removing the field."""


class _ScaledObjectSpec(ApiType):
    min_replica_count: int = UNSET
    max_replica_count: int = 100


class ScaledObjectDocument(ApiType):
    metadata: ObjectMeta = ObjectMeta()
    spec: _ScaledObjectSpec = _ScaledObjectSpec()


class ScaledObject(NamedTuple):
    """The surge planner's view of a ScaledObject."""

    name: str
    version: str
    minimum: int
    maximum: int
    owns_autoscaler: bool
    """Whether it controls the Deployment's HPA now."""
    minimum_owners: tuple[FieldOwner, ...] = ()
    """The field managers of ``minReplicaCount``, apart from Usher."""


class SetMinReplicaCount(NamedTuple):
    """A planned write that changes a ScaledObject's ``minReplicaCount``."""

    name: str
    version: str
    replicas: int


def hpa_min_replicas(min_replica_count: int) -> int:
    """Return the ``minReplicas`` that KEDA gives its HPA."""
    return max(min_replica_count, 1)


def minimum_not_restored_event(name: str, error: str) -> Event:
    message = (
        f"minReplicaCount of ScaledObject {name} is now 1, so KEDA does not scale to zero. "
        f"Restoring the original value was rejected: {error}"
    )
    return Event("MinimumNotRestored", message, is_warning=True)


def owning_scaled_object(autoscaler: ObjectMeta) -> str:
    """Return the name of the ScaledObject that controls an HPA, or ""."""
    owner = controller_of(autoscaler.owner_references)
    return owner.name if owner and is_scaled_object(owner) else ""
