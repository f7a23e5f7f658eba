"""The model of a Node, and whether it is being drained."""

from collections.abc import Mapping
from enum import Enum, auto
from typing import Any, Final

from drain.objects.tolerations import Taint
from rules.model.api import ApiType, Condition, ObjectMeta
from rules.model.lifecycle.states import condition_of

_AUTOSCALER_TAINT: Final = "ToBeDeletedByClusterAutoscaler"
_KARPENTER_TAINTS: Final = frozenset({"karpenter.sh/disrupted", "karpenter.sh/disruption"})
"""Karpenter taints a node instead of cordoning it; the second key is from before version 1.0."""


class NodeDrainState(Enum):
    NONE = auto()
    CORDONED = auto()
    """It is cordoned, tainted by Karpenter, or being deleted."""
    AUTOSCALER = auto()
    """cluster-autoscaler is removing it."""


class _NodeSpec(ApiType):
    unschedulable: bool = False
    taints: tuple[Taint, ...] = ()


class _SystemInfo(ApiType):
    os_image: str = ""


class _NodeStatus(ApiType):
    node_info: _SystemInfo = _SystemInfo()
    conditions: tuple[Condition, ...] = ()
    allocatable: dict[str, Any] = {}
    capacity: dict[str, Any] = {}


class Node(ApiType):
    metadata: ObjectMeta = ObjectMeta()
    spec: _NodeSpec = _NodeSpec()
    status: _NodeStatus = _NodeStatus()

    @property
    def not_ready(self) -> Condition | None:
        """Its ``Ready`` condition, if that is False or Unknown."""
        ready = condition_of(self.status.conditions, "Ready")
        return ready if ready and ready.status != "True" else None

    @property
    def drain_state(self) -> NodeDrainState:
        is_cordoned = self.spec.unschedulable or self.metadata.deletion_timestamp is not None
        return _drain_state({taint.key for taint in self.spec.taints}, is_cordoned=is_cordoned)


def node_drain_state(node: Mapping[str, Any]) -> NodeDrainState:
    """Return the drain state of a Node that has not been decoded."""
    spec = node.get("spec", {})
    is_cordoned = spec.get("unschedulable") or "deletionTimestamp" in node.get("metadata", {})
    return _drain_state({taint["key"] for taint in spec.get("taints", ())}, is_cordoned=is_cordoned)


def _drain_state(taint_keys: set[str], *, is_cordoned: bool) -> NodeDrainState:
    if _AUTOSCALER_TAINT in taint_keys:
        return NodeDrainState.AUTOSCALER
    if is_cordoned or taint_keys & _KARPENTER_TAINTS:
        return NodeDrainState.CORDONED
    return NodeDrainState.NONE
