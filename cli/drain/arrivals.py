"""Decide whether a pod that starts on one of a drain's nodes is the drain's concern.

It is not if the node has been drained, and then uncordoned or replaced. The drain may not watch
nodes, so it reads a node after it has seen a new pod there.
"""

from collections.abc import Iterable, Sequence
from typing import Final

from cli.drain.retries import ignoring_missing_object
from cluster.client import Cluster, Document
from cluster.resources import NODES
from drain.objects.key import Key
from drain.objects.pod import Pod

UNCORDONED: Final = "was not evicted: its node was uncordoned"
UNCHECKED: Final = "is new, and the drain has not been able to check whether its node is cordoned"


class Arrivals:
    """Tracks the pods that appear after the preflight, and the nodes that are done."""

    def __init__(self, pods: Iterable[Pod]) -> None:
        self._known_pods = {pod.metadata.uid for pod in pods}
        """The UIDs of the pods that were there from the start, or came before the node was done."""
        self._node_uids: dict[str, str] = {}
        """The UID that each node had at its cordon, by name."""
        self.done_nodes: set[str] = set()
        """A node stays done if it is cordoned again, because that cordon is not this drain's."""

    def record_cordon(self, node: Document) -> None:
        self._node_uids[node["metadata"]["name"]] = node["metadata"]["uid"]

    def is_ignored(self, pod: Pod) -> bool:
        """Whether the pod has started on a node that is done."""
        return pod.spec.node_name in self.done_nodes and pod.metadata.uid not in self._known_pods

    def is_unchecked(self, pod: Pod) -> bool:
        """Whether the drain must read the pod's node before it can plan for the pod."""
        return pod.spec.node_name in self._node_uids and pod.metadata.uid not in self._known_pods

    def record_node(
        self, name: str, node: Document | None, pods: Sequence[Pod], *, is_drained: bool
    ) -> dict[str, str]:
        """Judge new ``pods`` by a later read of their node. Return the refusals, by pod UID."""
        is_replaced = node is None or node["metadata"]["uid"] != self._node_uids[name]
        if is_drained and (is_replaced or is_uncordoned(node)):
            self.done_nodes.add(name)
            return {}
        uids = [pod.metadata.uid for pod in pods]
        self._known_pods.update(uids)
        return dict.fromkeys(uids, UNCORDONED) if is_uncordoned(node) else {}


async def read_node(cluster: Cluster, name: str) -> Document | None:
    """Return the node, or None if it has been deleted. Raises ClusterFailure."""
    with ignoring_missing_object(name):
        return await cluster.get(NODES, Key("", name))
    return None


def is_uncordoned(node: Document | None) -> bool:
    return node is not None and not node["spec"].get("unschedulable")
