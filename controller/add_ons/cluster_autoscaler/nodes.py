"""Reads and writes what pauses a node's scale-down: two annotations and a taint."""

from collections.abc import AsyncIterator
from typing import Any, Final

from msgspec import to_builtins

from cluster.reads import get_or_none
from cluster.resources import NODES
from controller.add_on_base import AddOnContext
from drain.hold.autoscaler import (
    PAUSE_TAINT,
    SCALE_DOWN_DISABLED,
    is_set_by_others,
)
from drain.objects.key import Key
from drain.objects.node import Node
from drain.objects.tolerations import Taint
from rules.model.decode import decode
from rules.model.hold_record import OWNER_ANNOTATION

_FIELD_MANAGER: Final = "usher-autoscaler"
_ANNOTATIONS: Final = {SCALE_DOWN_DISABLED: "true", OWNER_ANNOTATION: "true"}
_PAUSE_TAINT: Final = decode(Taint, PAUSE_TAINT)


def is_owned(node: Node) -> bool:
    return OWNER_ANNOTATION in node.metadata.annotations


def _is_tainted(node: Node) -> bool:
    return _PAUSE_TAINT in node.spec.taints


class NodeMarker:
    """Writes raise NotLeadingError and ClusterFailure, such as Conflict for a changed node."""

    def __init__(self, core: AddOnContext) -> None:
        self._cluster = core.cluster
        self._writer = core.writer

    async def list_marked(self) -> AsyncIterator[str]:
        async for node in self._cluster.list(NODES, Node):
            if is_owned(node) or _is_tainted(node):
                yield node.metadata.name

    async def read(self, name: str) -> Node | None:
        document = await get_or_none(self._cluster, NODES, Key("", name))
        return None if document is None else decode(Node, document)

    async def mark(self, node: Node) -> bool:
        """Add what is missing, and return whether anything was."""
        before = node
        if not _is_tainted(node):  # first, because the annotation removes the autoscaler's taint
            node = await self._set_taints(node, [*node.spec.taints, _PAUSE_TAINT])
        if not _ANNOTATIONS.items() <= node.metadata.annotations.items():
            node = await self._apply_annotations(node, _ANNOTATIONS)
        return node is not before

    async def remove_annotations(self, node: Node) -> Node:
        """An annotation stays if another field manager has also applied it."""
        node = await self._apply_annotations(node, {})
        if is_owned(node):  # a restore from backup drops field managers
            keys = (
                [OWNER_ANNOTATION] if is_set_by_others(node.metadata.annotations) else _ANNOTATIONS
            )
            node = await self._merge(node, metadata={"annotations": dict.fromkeys(keys)}, spec={})
        return node

    async def remove_taint(self, node: Node) -> None:
        if _is_tainted(node):
            await self._set_taints(
                node, [each for each in node.spec.taints if each != _PAUSE_TAINT]
            )

    async def _set_taints(self, node: Node, taints: list[Taint]) -> Node:
        """Taints are an atomic list, so an apply would take them from their other owners."""
        return await self._merge(node, metadata={}, spec={"taints": to_builtins(taints) or None})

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
