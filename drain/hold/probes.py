"""Which endpoints of a held pod to ask, and what their answers change in its record."""

from datetime import datetime, timedelta
from typing import Final, NamedTuple

from drain.hold.clock import note_conditions, reset_clocks
from drain.hold.phases import HoldInputs, decide_hold
from rules.model.hold_record import EvictionHold, PolicyClock, is_recent
from rules.model.policies import HttpGet

_PROBE_RENEWAL: Final = timedelta(seconds=4)
"""The age at which a stored yes is written again."""


def needed_probes(hold: EvictionHold, inputs: HoldInputs, now: datetime) -> tuple[HttpGet, ...]:
    """Return the endpoints to ask: those of a pod that no other condition holds."""
    return decide_hold(hold.with_status(probe_passed_time=None), inputs, now).probes


class ProbeResult(NamedTuple):
    problem: str
    """Why the pod may not go, or "" if it may."""
    time: datetime
    is_met: bool | None = None
    """Whether the endpoint said yes, even if another pod goes first. None if it was not asked."""


def record_probe(hold: EvictionHold, result: ProbeResult) -> EvictionHold:
    """Return the record with a probe's result, or ``hold`` itself if it has that already."""
    if not hold.is_open:
        return hold
    time = result.time.replace(microsecond=0)

    def is_met(clock: PolicyClock) -> bool | None:
        return result.is_met if clock.is_probe else None

    new = note_conditions(reset_clocks(hold, time), is_met, time)
    if result.problem:
        new = new.with_status(probe_passed_time=None, probe_problem=result.problem)
    elif not is_recent(_PROBE_RENEWAL, hold.status.probe_passed_time, result.time):
        new = new.with_status(probe_passed_time=time, probe_problem="")
    return hold if new == hold else new
