"""Find out why a deleted pod still exists after its grace period."""

from cluster._reads import get_or_none
from cluster.client import Cluster
from cluster.failures import ClusterFailure
from cluster.key import Key
from cluster.resources import NODES, PODS
from rules._drain.node import Node
from rules.decode import DecodeError, decode_model


async def termination_cause(cluster: Cluster, key: Key) -> str:
    """Return why the pod is stuck terminating, or "" if it is gone or cannot be read."""
    try:
        pod = await cluster.get(PODS, key, is_cache_enough=True)
        node = pod["spec"].get("nodeName", "")
        causes = await _node_problems(cluster, node) if node else []
    except (ClusterFailure, DecodeError):
        return ""  # the evictor's heartbeat must not depend on this diagnosis
    if finalizers := pod["metadata"].get("finalizers"):
        causes.append(f"it has the finalizer {', '.join(finalizers)}")
    return "; ".join(causes) or f"the kubelet of node {node} has not confirmed that it stopped"


async def _node_problems(cluster: Cluster, name: str) -> list[str]:
    if (node := await get_or_none(cluster, NODES, Key("", name), is_cache_enough=True)) is None:
        return [f"node {name} no longer exists"]
    if (condition := decode_model(Node, node).not_ready) is None:
        return []
    return [f"node {name} is {'not ready' if condition.status == 'False' else 'unreachable'}"]
