"""Read what decides where replacements can run, besides the nodes and the PersistentVolumes."""

from dataclasses import replace
from functools import partial
from typing import Final

from cli.connection.unreadable import skip_and_report
from cli.forecast.objects.storage import CsiNode, Storage
from cli.forecast.reading.replacements import read_templates
from cli.forecast.scheduling.volumes import needed_drivers
from cli.forecast.state import ClusterState
from cluster.client import Cluster
from cluster.failures import Forbidden
from cluster.reads import if_permitted
from cluster.resources import Resource
from cluster.responses.listing import Model
from controller.add_ons.surge.deployments import MetadataOnlyObject

_CSI_NODES: Final = Resource("storage.k8s.io", "v1", "csinodes")
_CLAIMS: Final = Resource("", "v1", "persistentvolumeclaims")


async def list_widely[T](
    cluster: Cluster, resource: Resource, model: Model[T], namespace: str, denials: list[Forbidden]
) -> tuple[T, ...]:
    """List all namespaces if permitted, because they share nodes and responders."""
    list_in = partial(cluster.list, resource, model, on_unreadable=skip_and_report)
    found = await if_permitted(list_in(""), denials)
    return await list_in(namespace) if found is None else found


async def with_templates_and_storage(
    cluster: Cluster, state: ClusterState, denials: list[Forbidden]
) -> ClusterState:
    """Add missing permissions to ``denials``. ``state`` must have its PersistentVolumes."""
    own = (pod for pod in state.pods if state.is_reported(pod.metadata.namespace))
    pods = [pod for pod in own if pod.is_active and not pod.stays_on_node]
    storage = Storage(are_volumes_listed=all(e.resource != "persistentvolumes" for e in denials))
    if any(needed_drivers(pod, state) for pod in pods):
        nodes = await if_permitted(
            cluster.list(_CSI_NODES, CsiNode, on_unreadable=skip_and_report), denials
        )
        storage = storage._replace(drivers={n.metadata.name: n.drivers for n in nodes or ()})
    if any(pod.claims for pod in pods):
        read = cluster.list(
            _CLAIMS, MetadataOnlyObject, state.namespace, on_unreadable=skip_and_report
        )
        claims = (each.metadata for each in await if_permitted(read, denials) or ())
        deleted = frozenset((c.namespace, c.name) for c in claims if c.deletion_timestamp)
        storage = storage._replace(deleted_claims=deleted)
    return replace(state, storage=storage, templates=await read_templates(cluster, pods, denials))
