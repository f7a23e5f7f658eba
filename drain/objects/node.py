"""The model of a Node, and whether it is being drained."""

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
    def ready_condition(self) -> Condition | None:
        return condition_of(self.status.conditions, "Ready")

    @property
    def not_ready(self) -> Condition | None:
        """Its ``Ready`` condition, if that is False or Unknown."""
        ready = self.ready_condition
        return ready if ready and ready.status != "True" else None

    @property
    def drain_state(self) -> NodeDrainState:
        keys = {taint.key for taint in self.spec.taints}
        if _AUTOSCALER_TAINT in keys:
            return NodeDrainState.AUTOSCALER
        is_deleting = self.metadata.deletion_timestamp is not None
        if self.spec.unschedulable or is_deleting or keys & _KARPENTER_TAINTS:
            return NodeDrainState.CORDONED
        return NodeDrainState.NONE
