"""Tell from a Node whether it is being drained, and by whom."""

from collections.abc import Mapping
from enum import Enum, auto
from typing import Any, Final

_AUTOSCALER_TAINT: Final = "ToBeDeletedByClusterAutoscaler"
_KARPENTER_TAINTS: Final = frozenset({"karpenter.sh/disrupted", "karpenter.sh/disruption"})
"""Karpenter taints a node instead of cordoning it; the second key is from before version 1.0."""


class NodeDrainState(Enum):
    NONE = auto()
    CORDONED = auto()
    """It is cordoned, tainted by Karpenter, or being deleted."""
    AUTOSCALER = auto()
    """cluster-autoscaler is removing it."""


def node_drain_state(node: Mapping[str, Any]) -> NodeDrainState:
    spec = node.get("spec", {})
    taints = {taint["key"] for taint in spec.get("taints", ())}
    if _AUTOSCALER_TAINT in taints:
        return NodeDrainState.AUTOSCALER
    is_deleted = "deletionTimestamp" in node.get("metadata", {})
    if spec.get("unschedulable") or taints & _KARPENTER_TAINTS or is_deleted:
        return NodeDrainState.CORDONED
    return NodeDrainState.NONE
