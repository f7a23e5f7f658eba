"""What decides whether a node can mount a pod's volumes."""

from collections.abc import Mapping
from typing import Any, NamedTuple

from rules.model.api import ApiType, ObjectMeta
from rules.model.pod_parts import StatusWithPhase


class PersistentVolume(ApiType):
    metadata: ObjectMeta = ObjectMeta()
    spec: dict[str, Any] = {}
    status: StatusWithPhase = StatusWithPhase()


class _Allocatable(ApiType):
    count: int | None = None


class _Driver(ApiType):
    name: str = ""
    allocatable: _Allocatable = _Allocatable()


class _CsiNodeSpec(ApiType):
    drivers: tuple[_Driver, ...] = ()


class CsiNode(ApiType):
    metadata: ObjectMeta = ObjectMeta()
    spec: _CsiNodeSpec = _CsiNodeSpec()

    @property
    def drivers(self) -> dict[str, int | None]:
        """How many volumes each of the node's drivers can attach. None is no limit."""
        return {each.name: each.allocatable.count for each in self.spec.drivers}


class Storage(NamedTuple):
    drivers: Mapping[str, Mapping[str, int | None]] = {}
    """The CSI drivers of each node, with their limits. Read only if a pod uses one."""
    deleted_claims: frozenset[tuple[str, str]] = frozenset()
    """The claims that exist only as long as a pod uses them, by namespace and name."""
    are_volumes_listed: bool = True
