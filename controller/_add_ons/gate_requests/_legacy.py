"""Released interfaces of the gate's reconcilers, as adapters. Usher itself does not use them."""

from datetime import timedelta

from cluster._drain.hold.events import withdrawn_event
from cluster._drain.hold.nodes import NodeReader
from cluster.client import Cluster
from cluster.event import Event
from cluster.failures import ClusterFailure
from rules._drain.hold.drain import WithdrawalCause, describe_withdrawal
from rules._drain.node import NodeDrainState
from rules._lifecycle.request_metadata import CORDONED_NODE_ANNOTATION
from rules.api import EvictionRequest


class NodeDrainCache:
    def __init__(self, cluster: Cluster) -> None:
        self._nodes = NodeReader(cluster)

    async def get(self, name: str) -> NodeDrainState:
        """Return a node's drain state; a deleted one counts as cordoned. Raises ClusterFailure."""
        if (drain := await self._nodes.drain_state(name)) is None:
            raise ClusterFailure(f"cannot read node {name}")
        return drain


def withdrawal_event(
    cause: WithdrawalCause, request: EvictionRequest, patience: timedelta
) -> Event:
    node = request.metadata.annotations.get(CORDONED_NODE_ANNOTATION, "")
    return withdrawn_event(describe_withdrawal(cause, node, patience))
