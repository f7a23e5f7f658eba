"""Tell that a responder is not running, long before its turn times out."""

from datetime import datetime, timedelta
from typing import Final

from rules.model.lifecycle.turns import ActiveResponder
from rules.text.times import add_duration, format_duration

FIRST_HEARTBEAT_TIME: Final = timedelta(seconds=90)
"""How long a running responder may need for its first heartbeat, a leader change included."""


def absent_from(turn: ActiveResponder) -> datetime | None:
    """Return from when the responder counts as not running, or None if it has reported.

    Any report counts: the SDK reports a failing handler without a heartbeat, so that it times out.
    """
    reports = (turn.heartbeat_time, turn.message, turn.expected_completion_time, turn.denied_by)
    has_reported = any(reports)
    if turn.is_evictor or has_reported or turn.start_time is None:
        return None
    return add_duration(turn.start_time, FIRST_HEARTBEAT_TIME)


def absent_responder_message(turn: ActiveResponder, now: datetime) -> str:
    """Say that the active responder is not running, or return "" if it may be."""
    since = absent_from(turn)
    if since is None or now < since:
        return ""
    return (
        f"responder {turn.responder} is not running, or cannot report: it sent no heartbeat in "
        f"the first {format_duration(FIRST_HEARTBEAT_TIME)} of its turn"
    )
