"""Find out why a deleted pod still exists after its grace period."""

from typing import Final

from cluster.client import Cluster
from cluster.drain.hold.nodes import NodeReader
from cluster.failures import ClusterFailure
from cluster.resources import PODS
from drain.objects.key import Key
from rules.model.decode import DecodeError

_NODE_SECONDS: Final = 4.0


async def termination_cause(cluster: Cluster, key: Key, nodes: NodeReader) -> str:
    """Return why the pod is stuck terminating, or "" if it is gone or cannot be read."""
    try:
        pod = await cluster.get(PODS, key, is_cache_enough=True)
        node = pod["spec"].get("nodeName", "")
        causes = await _node_problems(nodes, node) if node else []
    except ClusterFailure, DecodeError:
        return ""  # the evictor's heartbeat must not depend on this diagnosis
    if finalizers := pod["metadata"].get("finalizers"):
        causes.append(f"it has the finalizer {', '.join(finalizers)}")
    return "; ".join(causes) or f"the kubelet of node {node} has not confirmed that it stopped"


async def _node_problems(nodes: NodeReader, name: str) -> list[str]:
    node = await nodes.require(name, _NODE_SECONDS)
    if not node.exists:
        return [f"node {name} no longer exists"]
    if node.not_ready_since is None:
        return []
    return [f"node {name} is {'unreachable' if node.is_unreachable else 'not ready'}"]
