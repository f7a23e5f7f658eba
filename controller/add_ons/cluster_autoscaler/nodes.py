"""Reads and writes what pauses a node's scale-down: two annotations and a taint."""

from collections.abc import AsyncIterator
from typing import Any, Final

from cluster.key import Key
from cluster.reads import get_or_none
from cluster.resources import NODES
from controller.add_on_base import AddOnContext
from drain.hold.autoscaler import (
    PAUSE_TAINT,
    SCALE_DOWN_DISABLED,
    is_set_by_others,
)
from rules.model.api import ApiType, ObjectMeta
from rules.model.decode import decode
from rules.model.hold_record import OWNER_ANNOTATION

_FIELD_MANAGER: Final = "usher-autoscaler"
_ANNOTATIONS: Final = {SCALE_DOWN_DISABLED: "true", OWNER_ANNOTATION: "true"}


class _NodeSpec(ApiType):
    taints: tuple[dict[str, Any], ...] = ()


class Node(ApiType):
    metadata: ObjectMeta = ObjectMeta()
    spec: _NodeSpec = _NodeSpec()

    @property
    def is_owned(self) -> bool:
        return OWNER_ANNOTATION in self.metadata.annotations

    @property
    def is_tainted(self) -> bool:
        return PAUSE_TAINT in self.spec.taints

    @property
    def taint_keys(self) -> list[str]:
        return [taint["key"] for taint in self.spec.taints]

    @property
    def is_set_by_others(self) -> bool:
        return is_set_by_others(self.metadata.annotations)


class NodeMarker:
    """Writes raise NotLeadingError and ClusterFailure, such as Conflict for a changed node."""

    def __init__(self, core: AddOnContext) -> None:
        self._cluster = core.cluster
        self._writer = core.writer

    async def list_marked(self) -> AsyncIterator[str]:
        async for node in self._cluster.list(NODES, Node):
            if node.is_owned or node.is_tainted:
                yield node.metadata.name

    async def read(self, name: str) -> Node | None:
        document = await get_or_none(self._cluster, NODES, Key("", name))
        return None if document is None else decode(Node, document)

    async def mark(self, node: Node) -> bool:
        """Add what is missing, and return whether anything was."""
        before = node
        if not node.is_tainted:  # first, because the annotation removes the autoscaler's taint
            node = await self._set_taints(node, [*node.spec.taints, PAUSE_TAINT])
        if not _ANNOTATIONS.items() <= node.metadata.annotations.items():
            node = await self._apply_annotations(node, _ANNOTATIONS)
        return node is not before

    async def remove_annotations(self, node: Node) -> Node:
        """An annotation stays if another field manager has also applied it."""
        node = await self._apply_annotations(node, {})
        if node.is_owned:  # a restore from backup drops field managers
            keys = [OWNER_ANNOTATION] if node.is_set_by_others else _ANNOTATIONS
            node = await self._merge(node, metadata={"annotations": dict.fromkeys(keys)}, spec={})
        return node

    async def remove_taint(self, node: Node) -> None:
        if node.is_tainted:
            await self._set_taints(node, [each for each in node.spec.taints if each != PAUSE_TAINT])

    async def _set_taints(self, node: Node, taints: list[dict[str, Any]]) -> Node:
        """Taints are an atomic list, so an apply would take them from their other owners."""
        return await self._merge(node, metadata={}, spec={"taints": taints or None})

    async def _merge(self, node: Node, metadata: dict[str, Any], spec: dict[str, Any]) -> Node:
        version = {"resourceVersion": node.metadata.resource_version}
        patch = {"metadata": version | metadata, "spec": spec}
        with self._writer.write_as_leader(NODES.name):
            return decode(Node, await self._cluster.merge(NODES, _key(node), patch))

    async def _apply_annotations(self, node: Node, annotations: dict[str, str]) -> Node:
        metadata: dict[str, Any] = {
            "name": node.metadata.name,
            "uid": node.metadata.uid,
            "resourceVersion": node.metadata.resource_version,
        }
        if annotations:
            metadata["annotations"] = annotations
        document = {"apiVersion": "v1", "kind": "Node", "metadata": metadata}
        with self._writer.write_as_leader(NODES.name):
            stored = await self._cluster.apply(NODES, _key(node), document, manager=_FIELD_MANAGER)
        return decode(Node, stored)


def _key(node: Node) -> Key:
    return Key("", node.metadata.name)
