"""Which records count as running waits in the commands and the metrics.

Without a controller, nothing updates the record of a drain whose caller has stopped.
"""

from collections.abc import Iterable, Iterator
from datetime import datetime

from rules._hold.clock import LONGEST_SILENCE, last_call_time, reset_clocks
from rules._hold.record import EvictionHold


def is_silent(hold: EvictionHold, now: datetime) -> bool:
    """Whether the last call is so old that the next one starts a new drain."""
    return now - last_call_time(hold.status, now) >= LONGEST_SILENCE


def running_waits(holds: Iterable[EvictionHold], now: datetime) -> Iterator[EvictionHold]:
    """Yield the records of the pods that a policy holds, as the gate would read them at ``now``.

    Once all its clocks are reset, a record only awaits the next call.
    """
    for stored in holds:
        hold = reset_clocks(stored, now)
        if hold.is_waiting and hold.status.clocks.running_since and not hold.is_overridden:
            yield hold
