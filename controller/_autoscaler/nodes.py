"""Watches nodes, and writes Usher's two annotations on them."""

from collections.abc import Callable, Collection
from functools import partial
from typing import Any, Final, NamedTuple

from cluster.informer import Informer
from cluster.resources import NODES
from cluster.store import Change, Entry, Store
from controller.add_on import AddOnContext
from rules._hold.autoscaler import (
    CANDIDATE_TAINT,
    OWNER_ANNOTATION,
    SCALE_DOWN_DISABLED,
    is_set_by_others,
)
from rules._hold.node import NodeState, node_state
from rules.api import ApiType, ObjectMeta
from rules.decode import Encoded, decode
from rules.node_drain import NodeDrainState

_FIELD_MANAGER: Final = "usher-autoscaler"
_ANNOTATIONS: Final = {SCALE_DOWN_DISABLED: "true", OWNER_ANNOTATION: "true"}


class _NodeStatus(ApiType):
    conditions: tuple[dict[str, Any], ...] = ()


class _Node(ApiType):
    metadata: ObjectMeta = ObjectMeta()
    spec: dict[str, Any] = {}
    status: _NodeStatus = _NodeStatus()


class WatchedNode(NamedTuple):
    """A node that the autoscaler wants to remove, or that Usher has annotated."""

    state: NodeState
    is_candidate: bool
    is_owned: bool
    """Whether it has :data:`OWNER_ANNOTATION`."""
    is_disabled: bool
    is_set_by_others: bool


class NodeAnnotator:
    """The cache holds None for all other nodes."""

    def __init__(
        self,
        core: AddOnContext,
        reclaim_taints: Collection[str],
        changed: Callable[[Change[WatchedNode | None]], None],
    ) -> None:
        self._core = core
        read = partial(_read_node, reclaim_taints)
        self.informer: Informer[WatchedNode | None] = Informer(
            core.cluster, NODES, read, Store(), changed, core.metrics.reading_failures
        )

    async def annotate(self, node: Entry[WatchedNode | None]) -> None:
        """Raises Conflict if the node has changed, other ClusterFailures and NotLeadingError."""
        await self._apply(node, _ANNOTATIONS)

    async def release(self, node: Entry[WatchedNode | None]) -> None:
        """Remove Usher's annotations, except one that another field manager has also applied."""
        metadata = await self._apply(node, {})
        if OWNER_ANNOTATION in metadata.annotations:  # a restore from backup drops field managers
            keys = [OWNER_ANNOTATION] if is_set_by_others(metadata.annotations) else _ANNOTATIONS
            patch = {
                "resourceVersion": metadata.resource_version,
                "annotations": dict.fromkeys(keys),
            }
            with self._core.writer.write_as_leader(NODES.name):
                response = await self._core.cluster.merge(NODES, node.key, {"metadata": patch})
            self.informer.cache_response(response)

    async def _apply(
        self, node: Entry[WatchedNode | None], annotations: dict[str, str]
    ) -> ObjectMeta:
        metadata = {"name": node.key.name, "uid": node.uid, "resourceVersion": str(node.version)}
        document = {
            "apiVersion": "v1",
            "kind": "Node",
            "metadata": metadata | ({"annotations": annotations} if annotations else {}),
        }
        with self._core.writer.write_as_leader(NODES.name):
            cluster = self._core.cluster
            response = await cluster.apply(NODES, node.key, document, manager=_FIELD_MANAGER)
        self.informer.cache_response(response)
        return decode(_Node, response).metadata


def _read_node(reclaim_taints: Collection[str], document: Encoded) -> WatchedNode | None:
    node = decode(_Node, document)
    annotations, status = node.metadata.annotations, {"conditions": node.status.conditions}
    state = node_state({"spec": node.spec, "status": status}, reclaim_taints)
    is_candidate = state.drain is NodeDrainState.AUTOSCALER or any(
        taint["key"] == CANDIDATE_TAINT for taint in node.spec.get("taints", ())
    )
    is_owned, is_disabled = OWNER_ANNOTATION in annotations, SCALE_DOWN_DISABLED in annotations
    if not (is_candidate or is_owned):
        return None
    return WatchedNode(state, is_candidate, is_owned, is_disabled, is_set_by_others(annotations))
