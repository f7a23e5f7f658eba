"""Read what can hang a drain besides its own pods, for both ``usher check`` and ``usher drain``.

Each function adds the permissions that it lacks to ``denials``.
"""

from dataclasses import replace
from typing import Final

from cli.connection.unreadable import skip_and_report
from cli.forecast.objects.hold_storage import QUOTAS, HoldStorage, find_full_quotas
from cli.forecast.objects.quotas import ResourceQuota
from cli.forecast.objects.services import Service
from cli.forecast.prediction.webhooks import covers_namespace, required_pod_webhooks
from cli.forecast.preflight.workloads import owner_of
from cli.forecast.reading.autoscalers import read_node_autoscalers
from cli.forecast.reading.preflight import list_volumes, list_workloads
from cli.forecast.reading.scheduling import with_templates_and_storage
from cli.forecast.state import ClusterState
from cluster.client import Cluster
from cluster.drain.hold.store import HOLDS
from cluster.failures import Forbidden, NotFound
from cluster.installation.registration.client import SERVICES
from cluster.reads import if_permitted
from cluster.resources import NODES, Resource
from drain.hold.node import node_state
from drain.objects.key import Key
from drain.objects.node import Node
from drain.objects.workload import Workload
from rules.model.api import ApiType

_STATEFUL_SETS: Final = Resource("apps", "v1", "statefulsets")


async def with_surroundings(
    cluster: Cluster, state: ClusterState, denials: list[Forbidden]
) -> ClusterState:
    """Add what decides whether replacements can start. ``state`` must have all pods."""
    state = await _with_room(cluster, state, denials)
    state = await with_templates_and_storage(cluster, state, denials)
    state = await _with_workloads(cluster, state, denials)
    state = await _with_stateful_sets(cluster, state, denials)
    return await _with_services(cluster, state, denials)


async def _with_room(
    cluster: Cluster, state: ClusterState, denials: list[Forbidden]
) -> ClusterState:
    """Add what decides whether replacements can start, and whether a node ends its holds."""
    nodes = await if_permitted(cluster.list(NODES, Node, on_unreadable=skip_and_report), denials)
    if nodes is None:
        state, nodes = replace(state, room_doubt=denials[-1].permission), ()
    else:
        state = replace(state, node_autoscalers=await read_node_autoscalers(cluster))
    volumes = await list_volumes(cluster, denials)
    taints = state.context.settings.installation.reclaim_taints
    states = {n.metadata.name: node_state(n, taints) for n in nodes}
    context = replace(state.context, node_states=states)
    return replace(state, context=context, nodes=nodes, volumes=volumes)


async def _with_workloads(
    cluster: Cluster, state: ClusterState, denials: list[Forbidden]
) -> ClusterState:
    """Add what decides whether a workload can get a replacement or a further replica."""
    found = await list_workloads(cluster, state.namespace, denials)
    return replace(state, deployments=found.deployments, autoscalers=found.autoscalers)


async def _with_stateful_sets(
    cluster: Cluster, state: ClusterState, denials: list[Forbidden]
) -> ClusterState:
    """Their order matters beside an unready pod. Their owners refine the remedy for a PDB."""
    own = (pod for pod in state.pods if state.is_reported(pod.metadata.namespace))
    stateful = [pod for pod in own if pod.workload.startswith("StatefulSet/")]
    has_unready = any(pod.is_unready for pod in stateful)
    if not (has_unready or (stateful and state.context.budgets)):
        return state
    read = cluster.list(_STATEFUL_SETS, Workload, state.namespace, on_unreadable=skip_and_report)
    sets = {
        Key(each.metadata.namespace, f"StatefulSet/{each.metadata.name}"): each
        for each in await if_permitted(read, denials) or ()
    }
    ordered = (
        key for key, each in sets.items() if each.spec.pod_management_policy == "OrderedReady"
    )
    owners = {key: owner for key, each in sets.items() if (owner := owner_of(each.metadata))}
    context = replace(state.context, owners=owners)
    return replace(state, context=context, ordered_sets=frozenset(ordered))


async def _with_services(
    cluster: Cluster, state: ClusterState, denials: list[Forbidden]
) -> ClusterState:
    """Add what says which protected pods have clients, and which pods serve a webhook."""
    own = (pod for pod in state.pods if state.is_reported(pod.metadata.namespace))
    has_wait = any(each.spec.wait for each in state.context.policies or ())
    has_protection = has_wait or any(pod.responders for pod in own)
    may_block_itself = any(
        covers_namespace(each, each.service.namespace, state)
        for each in required_pod_webhooks(state)
        if each.service and state.is_reported(each.service.namespace)
    )
    if not (has_protection or may_block_itself):
        return state
    read = cluster.list(SERVICES, Service, state.namespace, on_unreadable=skip_and_report)
    return replace(state, services=await if_permitted(read, denials) or ())


async def with_quotas(
    cluster: Cluster, state: ClusterState, denials: list[Forbidden]
) -> ClusterState:
    """Add the ResourceQuotas, and whether they and the CRD admit EvictionHolds."""
    read = cluster.list(QUOTAS, ResourceQuota, state.namespace, on_unreadable=skip_and_report)
    state = replace(state, quotas=await if_permitted(read, denials) or ())
    return await _with_hold_storage(cluster, state)


async def _with_hold_storage(cluster: Cluster, state: ClusterState) -> ClusterState:
    """Add what keeps Usher from storing EvictionHolds, if a policy needs them."""
    context = state.context
    has_wait = any(each.spec.wait for each in context.policies or ())
    if not has_wait:
        return state
    is_served = bool(context.holds) or await _serves_holds(cluster, state.namespace)
    return replace(state, hold_storage=HoldStorage(is_served, find_full_quotas(state.quotas)))


async def _serves_holds(cluster: Cluster, namespace: str) -> bool:
    try:
        await if_permitted(
            cluster.list(HOLDS, ApiType, namespace, on_unreadable=skip_and_report), []
        )
    except NotFound:
        return False
    return True
