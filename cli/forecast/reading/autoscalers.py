"""Read Karpenter's NodePools and the status of cluster-autoscaler."""

from collections.abc import Sequence
from typing import Final

import yaml
from msgspec.structs import replace

from cli.connection.unreadable import skip_and_report
from cli.forecast.objects.autoscalers import (
    NodeAutoscalers,
    NodeGroup,
    NodePool,
    parse_node_groups,
)
from cluster.client import Cluster
from cluster.failures import Forbidden, NotFound
from cluster.reads import if_permitted
from cluster.resources import CONFIG_MAPS, Resource
from rules.model.api import ApiType, ObjectMeta
from rules.model.decode import DecodeError

_NODE_POOLS: Final = Resource("karpenter.sh", "v1", "nodepools")
_STATUS_NAME: Final = "cluster-autoscaler-status"


class _ConfigMap(ApiType):
    metadata: ObjectMeta = ObjectMeta()
    data: dict[str, str] = {}


async def read_node_autoscalers(cluster: Cluster) -> NodeAutoscalers:
    denials: list[Forbidden] = []
    pools = await _list_node_pools(cluster, denials)
    groups: list[NodeGroup] = []
    doubts = []
    for config_map in await if_permitted(_list_statuses(cluster), denials) or ():
        source = f"{config_map.metadata.namespace}/{_STATUS_NAME}"
        try:
            found = parse_node_groups(config_map.data.get("status", ""), cluster.time.now())
        except yaml.YAMLError, DecodeError, ValueError:
            doubts.append(f"the ConfigMap {source} has an unknown format")
        else:
            groups += (replace(each, source=source) for each in found)
    doubts += [f"the permission to {each.permission} is missing" for each in denials]
    return NodeAutoscalers(pools, groups, doubts)


async def _list_node_pools(cluster: Cluster, denials: list[Forbidden]) -> Sequence[NodePool] | None:
    if not await cluster.serves(_NODE_POOLS):
        return None
    read = cluster.list(_NODE_POOLS, NodePool, on_unreadable=skip_and_report)
    try:
        return await if_permitted(read, denials) or ()
    except NotFound:
        return None


async def _list_statuses(cluster: Cluster) -> Sequence[_ConfigMap]:
    """cluster-autoscaler writes to its own namespace. The selector satisfies ``resourceNames``."""
    fields = f"metadata.name={_STATUS_NAME}"
    return await cluster.list(CONFIG_MAPS, _ConfigMap, fields=fields, on_unreadable=skip_and_report)
