"""Resolve the arguments of ``usher status`` to pods and nodes."""

from collections.abc import Iterable
from typing import Final, NamedTuple

from cli.status.overview import PodFilter
from cluster.client import Cluster
from cluster.failures import Forbidden, NotFound
from cluster.resources import NODES
from drain.objects.key import Key

NODE: Final = "node/"
POD: Final = "pod/"


class StatusQuery(NamedTuple):
    names: tuple[str, ...]
    namespace: str
    """Empty for all namespaces."""
    is_explicit: bool
    """Whether the namespace comes from a flag rather than from the context."""
    leases: tuple[Key, ...]
    """The candidates for the controller's Lease."""


async def resolve_pod_filter(cluster: Cluster, question: StatusQuery) -> PodFilter:
    """Resolve arguments to a pod and node filter. A node implies all namespaces by default."""
    nodes = {name for name in question.names if await _is_node(cluster, name)}
    selection = split_pods_and_nodes(question.names, nodes, question.namespace)
    return selection if question.is_explicit or not nodes else selection._replace(namespace="")


def split_pods_and_nodes(names: Iterable[str], nodes: set[str], namespace: str) -> PodFilter:
    """Return a filter that treats ``names`` as pods in ``namespace``, except those in ``nodes``."""
    pods = frozenset(Key(namespace, name.removeprefix(POD)) for name in names if name not in nodes)
    return PodFilter(namespace, pods, frozenset(name.removeprefix(NODE) for name in nodes))


async def _is_node(cluster: Cluster, name: str) -> bool:
    """Return whether ``name`` is a node. Users who cannot get nodes must write ``node/NAME``."""
    if name.startswith((NODE, POD)):
        return name.startswith(NODE)
    try:
        await cluster.get(NODES, Key("", name))
    except NotFound, Forbidden:
        return False
    return True
