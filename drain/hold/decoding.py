"""Decodes EvictionHolds, and converts those of Usher 0.4. No other code knows that format."""

from datetime import datetime
from typing import Final

from msgspec.structs import replace

from drain.hold.clock import without_history
from rules.model.decode import Encoded, decode
from rules.model.hold_record import WAIT_RETRY_WINDOW, EvictionHold, Phase, is_recent
from rules.model.partial_decoding import decode_partially
from rules.text.times import ZERO

_UNKNOWN_CALLER: Final = "an earlier release"
_PHASES: Final = frozenset(Phase)


def decode_hold(document: Encoded, now: datetime) -> EvictionHold:
    """Raises DecodeError."""
    return in_current_format(decode(EvictionHold, document), now)


def decode_damaged_hold(document: Encoded, now: datetime) -> EvictionHold:
    """Decode a record without its undecodable fields, so that its next write repairs it.

    A lost clock starts again, and a lost turn is given again. Raises DecodeError for a non-object.
    """
    hold, _ = decode_partially(EvictionHold, document)
    return in_current_format(hold, now)


def in_current_format(hold: EvictionHold, now: datetime) -> EvictionHold:
    """Convert a record of Usher 0.4, whose clocks do not name the caller that started them.

    That release did not renew a record during a request or a paused scale-down, so the record
    counts as renewed at ``now``. It also started clocks at cluster-autoscaler's taint.

    A phase that this release does not know counts as Abandoned, from which a call resumes the hold.
    """
    if hold.status.phase not in _PHASES:
        hold = hold.with_status(phase=Phase.ABANDONED.value)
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
