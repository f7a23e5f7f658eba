"""Tracks the last total outage, a period without any healthy node.

All tolerations restart when it ends, so nodes that recover one by one keep their pods. The node
controller does the same (node_lifecycle_controller.go, ``handleDisruption``).
"""

from datetime import datetime

from rules.model.api import ApiType, Time


class Outage(ApiType):
    """The last known total outage, as stored in the Lease."""

    seen: Time
    """When the outage was last observed or, if it is over, when its end was first observed."""
    is_over: bool = False


def update_outage(before: Outage | None, now: datetime, *, is_down: bool) -> Outage | None:
    """Record the start or end of a total outage. ``is_down`` means that no node is healthy.

    An outage that ended unobserved, between two leaders, counts as ending now.
    """
    if is_down:
        return Outage(seen=now)
    if before is not None and not before.is_over:
        return Outage(seen=now, is_over=True)
    return before


def toleration_start(since: datetime, outage: Outage | None) -> datetime:
    """Return when tolerationSeconds start on a node that failed at ``since``."""
    return max(since, outage.seen) if outage is not None else since
