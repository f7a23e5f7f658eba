"""Read the active responder's turn from the status of an Eviction."""

from datetime import datetime
from typing import NamedTuple

from rules.model.api import EVICTOR, EvictionStatus, ResponderState, ResponderStatus
from rules.model.lifecycle.states import HEARTBEAT_DEADLINE, last_activity_time, sort_responders
from rules.text.times import add_duration


class ActiveResponder(NamedTuple):
    """The active responder, which may be the default evictor, and its last report."""

    responder: str
    place: int
    """The position, starting at 1. The evictor comes last, at ``total + 1``."""
    total: int
    """How many responders the pod has, without the evictor."""
    start_time: datetime | None = None
    heartbeat_time: datetime | None = None
    expected_completion_time: datetime | None = None
    message: str = ""
    silent_until: datetime | None = None
    """When the turn times out unless the responder sends a heartbeat."""
    next_responder: str | None = None
    denied_by: str = ""
    """The rule that denied its last report. Only ``classify_eviction`` sets it."""

    @property
    def is_evictor(self) -> bool:
        """Whether this is the evictor's turn, so all of the pod's responders have finished."""
        return self.responder == EVICTOR


def has_responders(status: EvictionStatus) -> bool:
    """Return whether the pod has any responder besides the evictor."""
    return any(responder.name != EVICTOR for responder in status.target_responders)


def find_active_responder(status: EvictionStatus) -> ActiveResponder | None:
    """Return the active responder's turn, or None if no responder is Active."""
    ordered = sort_responders(status.target_responders)
    names = [responder.name for responder in ordered]
    states = [responder.state for responder in ordered]
    if ResponderState.ACTIVE not in states:
        return None
    position = states.index(ResponderState.ACTIVE)
    reports = (each for each in status.responders if each.name == names[position])
    report = next(reports, ResponderStatus())
    last_activity = last_activity_time(report)
    return ActiveResponder(
        responder=names[position],
        place=position + 1,
        total=len(names) - names.count(EVICTOR),
        next_responder=next(iter(names[position + 1 :]), None),
        start_time=report.start_time,
        heartbeat_time=report.heartbeat_time,
        expected_completion_time=report.expected_completion_time,
        message=report.message or "",
        silent_until=add_duration(last_activity, HEARTBEAT_DEADLINE) if last_activity else None,
    )
