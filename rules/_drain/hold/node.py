"""What a pod's node means for its hold."""

from collections.abc import Collection
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from rules._drain.disruption.tolerations import Toleration, tolerates
from rules._drain.node import Node, NodeDrainState
from rules._text.times import ZERO, format_duration

RECLAIM_TAINTS: Final = (
    "aws-node-termination-handler/spot-itn",
    "cloud.google.com/impending-node-termination",
    "node.kubernetes.io/out-of-service",
)
"""The default taints of a node that is about to go, whatever its pods do. Sources: the flag
``--taint-node`` of aws-node-termination-handler and of GKE's k8s-node-termination-handler, and
Kubernetes' non-graceful node shutdown."""
NOT_READY_TIME: Final = timedelta(minutes=5)
"""A kubelet restart is shorter. Kubernetes' default tolerations wait as long."""
_NO_SCHEDULE: Final = "NoSchedule"
_CORDON_TAINT: Final = "node.kubernetes.io/unschedulable"
"""It only mirrors ``spec.unschedulable``, and outlasts an uncordon for a moment."""


class NodeState(NamedTuple):
    """The defaults describe a node that cannot be read: it releases no pod and ends no drain."""

    drain: NodeDrainState | None = None
    not_ready_since: datetime | None = None
    lost: str = ""
    """Why its pods cannot stay."""
    read_error: str = ""
    """Why it cannot be read, if a later read may succeed."""
    taints: tuple[tuple[str, str], ...] = ()
    """The key and the value of each ``NoSchedule`` taint."""

    @property
    def is_known(self) -> bool:
        return self.drain is not None

    @property
    def is_drained(self) -> bool:
        return self.drain not in (None, NodeDrainState.NONE)

    def repels(self, tolerations: Collection[Toleration]) -> bool:
        """Whether a taint keeps a pod with these tolerations from returning, as a cordon would."""
        own = [each for each in tolerations if each.effect in ("", _NO_SCHEDULE)]
        return not all(any(tolerates(each, *taint) for each in own) for taint in self.taints)

    def release_cause(self, now: datetime) -> str:
        """Return why no policy holds this node's pods, or ""."""
        if self.not_ready_since and now - self.not_ready_since >= NOT_READY_TIME:
            return f"its node has not been ready for {format_duration(NOT_READY_TIME)}"
        return self.lost


DELETED_NODE: Final = NodeState(NodeDrainState.CORDONED, lost="its node no longer exists")


def node_state(node: Node, reclaim_taints: Collection[str]) -> NodeState:
    taint = next((each.key for each in node.spec.taints if each.key in reclaim_taints), "")
    lost = f"its node is about to be reclaimed (taint {taint})" if taint else ""
    since = (node.not_ready.last_transition_time or ZERO) if node.not_ready else None
    no_schedule = tuple(
        (each.key, each.value)
        for each in node.spec.taints
        if each.effect == _NO_SCHEDULE and each.key != _CORDON_TAINT
    )
    return NodeState(node.drain_state, since, lost, taints=no_schedule)
