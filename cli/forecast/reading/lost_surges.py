"""Find the Deployments that surge has scaled, and of which it has no record.

Surge is the field manager of a count from when it raises it until it has restored it.
"""

from dataclasses import replace
from typing import Any, Final

from cli.connection.unreadable import skip_and_report
from cli.forecast.state import ClusterState
from cluster.client import Cluster
from cluster.failures import Forbidden
from cluster.reads import get_or_none, if_permitted
from cluster.resources import AUTOSCALERS, CLUSTER_ROLES, CONFIG_MAPS, DEPLOYMENTS, Resource
from controller.add_ons.surge.deployments import ScaleTarget
from controller.add_ons.surge.ownership import entries_owning
from controller.eviction.ownership import MANAGER
from drain.objects.key import Key
from rules.model.api import ApiType

_LEASE_SUFFIX: Final = "-controller"


class _Spec(ApiType):
    replicas: int = 1
    min_replicas: int = 1
    scale_target_ref: ScaleTarget = ScaleTarget()


class _Scaled(ApiType):
    """A Deployment or a HorizontalPodAutoscaler, with its ``managedFields``."""

    metadata: dict[str, Any] = {}
    spec: _Spec = _Spec()

    def is_set_by_surge(self, name: str) -> bool:
        return any(each.get("manager") == MANAGER for each in entries_owning(self.metadata, name))


async def with_lost_surges(
    cluster: Cluster, state: ClusterState, denials: list[Forbidden]
) -> ClusterState:
    """``state`` must have the Deployments."""
    has_spare_replica = any(each.spec.replicas > 1 for each in state.deployments)
    if not (has_spare_replica and state.is_installed and state.leadership):
        return state
    read = _find_lost_surges(cluster, state, state.leadership.lease)
    return replace(state, lost_surges=await if_permitted(read, denials) or ())


async def _find_lost_surges(cluster: Cluster, state: ClusterState, lease: Key) -> list[Key]:
    scaled = {
        Key(each.metadata["namespace"], each.metadata["name"])
        for each in await _list(cluster, DEPLOYMENTS, state)
        if each.spec.replicas > 1 and each.is_set_by_surge("replicas")
    }
    raised = {
        Key(each.metadata["namespace"], each.spec.scale_target_ref.name)
        for each in (await _list(cluster, AUTOSCALERS, state) if state.autoscalers else ())
        if each.spec.min_replicas > 1 and each.is_set_by_surge("minReplicas")
    }
    if not (scaled or raised):
        return []
    records = await get_or_none(cluster, CONFIG_MAPS, Key(lease.namespace, f"{lease.name}-surge"))
    if records and await _keeps_replicas_field(cluster, state, lease):
        scaled = set()  # a finished surge looks the same
    running = (records or {}).get("data") or {}
    return [
        key
        for each in state.deployments
        if (key := Key(each.metadata.namespace, each.metadata.name)) in scaled or key in raised
        if each.metadata.uid not in running
    ]


async def _list(cluster: Cluster, resource: Resource, state: ClusterState) -> tuple[_Scaled, ...]:
    return await cluster.list(resource, _Scaled, state.namespace, on_unreadable=skip_and_report)


async def _keeps_replicas_field(cluster: Cluster, state: ClusterState, lease: Key) -> bool:
    """Whether ``surge.releaseReplicas`` is false, so that the chart omits that role."""
    role = Key("", f"{lease.name.removesuffix(_LEASE_SUFFIX)}-deployments")
    return state.context.settings.has_surge and not await get_or_none(cluster, CLUSTER_ROLES, role)
