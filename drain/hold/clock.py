"""When a pod's clock starts, and when it is reset.

    A pod's clock starts when Usher first denies its eviction or holds its request. It is reset
    after two hours without a call, after a minute without a call in which the policy's conditions
    were met, and by ``--withdraw``.

:func:`reset_clocks` is the second sentence; ``--withdraw`` deletes the record. The function reads
only the record, so the gate, the controller and the commands all reach the same result.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from datetime import datetime, timedelta
from typing import Final

from msgspec.structs import replace

from rules.model.hold_record import (
    WAIT_RETRY_WINDOW,
    Clocks,
    EvictionHold,
    HoldStatus,
    PolicyClock,
    is_recent,
)
from rules.text.times import ZERO

LONGEST_SILENCE: Final = timedelta(hours=2)
MET_TIME: Final = timedelta(minutes=1)
_RESET_REASON: Final = "a policy's atMost timeout starts again at the next denied eviction"


def reset_clocks(hold: EvictionHold, now: datetime) -> EvictionHold:
    """Return the record without the clocks that have been reset by ``now``, and their limit."""
    silence = now - last_call_time(hold.status, now)
    if silence >= LONGEST_SILENCE:
        return without_history(hold)
    if silence < MET_TIME:
        return hold
    met = {name for name, since in met_policies(hold.status).items() if now - since >= MET_TIME}
    return without_clocks(hold, lambda clock: clock.policy in met)


def last_call_time(status: HoldStatus, now: datetime) -> datetime:
    """Return the time of the last call. An open request and a paused scale-down count as calls.

    The controller renews the record while they last. Once it has stopped, they no longer count.
    """
    recorded = status.last_call_time or now
    is_renewed = is_recent(WAIT_RETRY_WINDOW, recorded, now)
    return now if (status.requested or status.deferred) and is_renewed else recorded


def has_reached_limit(status: HoldStatus, now: datetime) -> bool:
    """Whether a call has come after the limit. ``expired`` alone may be about another policy."""
    limit = status.limit_time
    return status.expired and limit is not None and limit <= last_call_time(status, now)


def met_policies(status: HoldStatus) -> Mapping[str, datetime]:
    """Return the policies whose conditions are all met, each with the time since when."""
    clocks = status.clocks.policies
    unmet = {clock.policy for clock in clocks if clock.met_time is None}
    since: dict[str, datetime] = {}
    for clock in clocks:
        if clock.met_time and clock.policy not in unmet:
            since[clock.policy] = max(clock.met_time, since.get(clock.policy, ZERO))
    return since


def start_clocks(stored: Clocks, wanted: Clocks, caller: str) -> Clocks:
    """Return the clocks to store for a denied call, with ``caller`` on those that it starts.

    A probe counts as met until its endpoint says no: when in doubt, the clock starts again.
    """
    started_by = stored.started_by if stored.running_since else caller
    known = {(clock.policy, clock.condition): clock for clock in stored.policies}

    def started(clock: PolicyClock) -> PolicyClock:
        before = known.get((clock.policy, clock.condition))
        if before is None:
            clock = replace(clock, started_by=caller if known else started_by)
        if clock.is_probe and clock != before:
            clock = replace(clock, met_time=clock.start_time)
        return clock

    return replace(wanted, started_by=started_by, policies=tuple(map(started, wanted.policies)))


def note_conditions(
    hold: EvictionHold, is_met: Callable[[PolicyClock], bool | None], now: datetime
) -> EvictionHold:
    """Record since when each clock's condition has been met. None leaves a clock as it is."""

    def noted(clock: PolicyClock) -> PolicyClock:
        if (met := is_met(clock)) is None:
            return clock
        return replace(clock, met_time=min(clock.met_time or now, now) if met else None)

    clocks = hold.status.clocks
    return hold.with_status(clocks=replace(clocks, policies=tuple(map(noted, clocks.policies))))


def without_clocks(hold: EvictionHold, is_reset: Callable[[PolicyClock], bool]) -> EvictionHold:
    """Drop some policies' clocks. The cap starts again when no clock that it bounds is left."""
    clocks = hold.status.clocks
    kept = tuple(clock for clock in clocks.policies if not is_reset(clock))
    if kept == clocks.policies:
        return hold
    hold = hold.with_status(limit_time=None, expired=False, reason=_reason_after_reset(hold))
    if not kept:
        return hold.with_status(clocks=Clocks())
    clocks = replace(
        clocks,
        policies=kept,
        start_time=None if all(clock.ends_with_drain for clock in kept) else clocks.start_time,
        attempt_time=clocks.attempt_time if any(clock.ends_with_drain for clock in kept) else None,
    )
    return hold.with_status(clocks=clocks)


def without_time_before(clocks: Clocks, time: datetime | None) -> Clocks:
    """Return the clocks as if none had started before ``time``."""
    if time is None:
        return clocks

    def trusted(start: datetime | None) -> datetime | None:
        return start and max(start, time)

    return replace(
        clocks,
        start_time=trusted(clocks.start_time),
        attempt_time=trusted(clocks.attempt_time),
        policies=tuple(replace(c, start_time=trusted(c.start_time)) for c in clocks.policies),
    )


def without_history(hold: EvictionHold) -> EvictionHold:
    """Forget the clocks, the override and the drain. Only the phase and the calls stay."""
    old = hold.status
    status = HoldStatus(
        phase=old.phase,
        reason=_reason_after_reset(hold),
        last_call_time=old.last_call_time,
        last_caller=old.last_caller,
        callers=old.callers,
    )
    return replace(hold.without_override(), status=status)


def _reason_after_reset(hold: EvictionHold) -> str:
    """The reason of a waiting pod names the limit, which no longer applies."""
    return _RESET_REASON if hold.is_waiting else hold.status.reason


def is_silent(hold: EvictionHold, now: datetime) -> bool:
    """Whether the last call is so old that the next one starts a new drain."""
    return now - last_call_time(hold.status, now) >= LONGEST_SILENCE


def running_waits(holds: Iterable[EvictionHold], now: datetime) -> Iterator[EvictionHold]:
    """Yield the records of the pods that a policy holds, as the gate would read them at ``now``.

    Once all its clocks are reset, a record only awaits the next call. Without a controller, nothing
    updates the record of a drain whose caller has stopped.
    """
    for stored in holds:
        hold = reset_clocks(stored, now)
        if hold.is_waiting and hold.status.clocks.running_since and not hold.is_overridden:
            yield hold
