"""Decodes EvictionHolds, and converts those of Usher 0.4. No other code knows that format."""

from datetime import datetime
from typing import Final

from msgspec.structs import replace

from rules._drain.hold.clock import without_history
from rules._drain.hold.record import WAIT_RETRY_WINDOW, EvictionHold, is_recent
from rules._text.times import ZERO
from rules.decode import Encoded, decode

_UNKNOWN_CALLER: Final = "an earlier release"


def decode_hold(document: Encoded, now: datetime) -> EvictionHold:
    """Raises DecodeError."""
    return in_current_format(decode(EvictionHold, document), now)


def in_current_format(hold: EvictionHold, now: datetime) -> EvictionHold:
    """Convert a record of Usher 0.4, whose clocks do not name the caller that started them.

    That release did not renew a record during a request or a paused scale-down, so the record
    counts as renewed at ``now``. It also started clocks at cluster-autoscaler's taint.
    """
    status, clocks = hold.status, hold.status.clocks
    if clocks.started_by or not clocks.running_since:
        return hold
    hold = hold.with_status(clocks=replace(clocks, started_by=_UNKNOWN_CALLER))
    if status.requested:
        return _renewed(hold, now)
    if not status.deferred:
        return hold
    if (status.last_call_time or ZERO) < (clocks.start_time or ZERO):  # no call started the clock
        return without_history(hold)
    return _renewed(hold, min(now, status.limit_time or now))


def _renewed(hold: EvictionHold, time: datetime) -> EvictionHold:
    """An outdated CRD gives new records the old format too. Those are renewed already."""
    if is_recent(WAIT_RETRY_WINDOW, hold.status.last_call_time, time):
        return hold
    return hold.with_status(last_call_time=time.replace(microsecond=0))
