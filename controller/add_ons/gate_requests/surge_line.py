"""On a node that is not being drained, surge replaces one pod at a time. No I/O.

A caller such as the descheduler wants only some of the pods that it tries. It counts no call that
got a 429, and surge needs no second call, so surge would otherwise move every pod of the node.
"""

from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from drain.disruption.slots import EvictionBlocker
from drain.hold.clock import without_clocks
from rules.model.hold_record import EvictionHold, PolicyClock

NODE_IS_BUSY: Final = EvictionBlocker(
    "its node is not being drained, so surge replaces one of its pods at a time"
)
MAX_OFFERS: Final = 8
"""How many pods of a node are offered its next surge at once. The first one that is called gets it.

The descheduler tries pods in any order, and stops at the first success. Each offer costs writes.
"""
_MAX_CLOCK_AGE: Final = timedelta(minutes=1)
_MAX_LOST_TIME: Final = timedelta(seconds=2)
"""How much of ``atMost`` a replacement may lose. Most pods get their slot sooner."""


class SurgeLine(NamedTuple):
    waiting: frozenset[str]
    """The names of one namespace's queued requests to which the limit applies."""
    running: Mapping[str, frozenset[str]]
    """By node, the names of the requests whose surges have begun, in any namespace."""
    queued_nodes: frozenset[str] = frozenset()
    """The nodes on which a surge of any namespace has had to wait."""


NO_LINE: Final = SurgeLine(frozenset(), {})


def without_time_in_line(hold: EvictionHold, now: datetime, *, is_granted: bool) -> EvictionHold:
    """Reset the clock of ``keepAvailable``, so that waiting costs the pod no replacement.

    The next call starts the clock again, so ``atMost`` still ends the wait if the leader stops.
    """

    def is_due(clock: PolicyClock) -> bool:
        start, limit = clock.start_time or now, hold.status.limit_time
        if is_granted:
            return now - start > _MAX_LOST_TIME
        return now - start >= _MAX_CLOCK_AGE or (limit is not None and now - start >= limit - now)

    return without_clocks(hold, lambda clock: clock.is_availability and is_due(clock))
