"""The Events of failed nodes and their pods. Pure."""

from cluster.event import Event
from controller.add_ons.node_health.planning.zones import Node, Zone, ZoneState, ZoneStatus
from rules.text.texts import pluralize


def eviction_requested_event(node: Node, pods: int) -> Event:
    message = f"The node is {node.health}: requesting eviction of {pluralize(pods, 'pod')}."
    return Event("EvictingPods", message, is_warning=True)


def taint_event(node: Node, pods: int) -> Event:
    """Return the Event for evicting pods that do not tolerate a node's NoExecute taints."""
    keys = ", ".join(sorted({taint.key for taint in node.taints}))
    message = (
        f"The node has NoExecute taints ({keys}): requesting eviction of {pluralize(pods, 'pod')}."
    )
    return Event("EvictingPods", message)


def overdue_deletion_event(node: Node) -> Event:
    message = f"Deleted the pod: node {node.name} is {node.health}, and the deadline has passed."
    return Event("DeletedOverdue", message, is_warning=True)


def withdrawal_event(pods: int, *, is_down: bool) -> Event:
    why = "No node of the cluster is healthy" if is_down else "The node has recovered"
    return Event("EvictionsWithdrawn", f"{why}: withdrawing eviction of {pluralize(pods, 'pod')}.")


def zone_changed(zone: Zone, status: ZoneStatus) -> Event:
    message = f"Zone {zone}: {status.state}, {status.unhealthy} of {status.nodes} nodes unhealthy"
    rate = f"at most {status.rate:g} nodes per second are evicted"
    message = f"{message}; {rate if status.rate else 'no nodes are evicted'}."
    is_normal = status.state is ZoneState.NORMAL
    return Event("ZoneChanged", message, is_warning=not is_normal)
