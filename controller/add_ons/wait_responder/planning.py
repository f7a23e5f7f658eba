"""Decides what the wait responder reports. :mod:`drain.hold` decides on the hold."""

from datetime import datetime, timedelta
from typing import Final

from msgspec.structs import replace

from drain.hold import limits
from drain.time_limits import truncate_keeping_limit
from rules.model.api import MAX_MESSAGE, ResponderStatus
from rules.model.lifecycle.states import HEARTBEAT_DEADLINE

_HEARTBEAT_INTERVAL: Final = HEARTBEAT_DEADLINE / 2
_MIN_WRITE_INTERVAL: Final = timedelta(minutes=5)
"""The minimum interval between reports for a held pod, however often its labels change."""


def next_responder_status(
    stored: ResponderStatus, decision: limits.WaitDecision, now: datetime
) -> ResponderStatus | None:
    """Return the wait responder's next status entry, or None if the stored one is recent."""
    message = truncate_keeping_limit(decision.message, MAX_MESSAGE)
    if decision.until is None:
        return replace(stored, completion_time=now, message=message)
    interval = _HEARTBEAT_INTERVAL if message == stored.message else _MIN_WRITE_INTERVAL
    if stored.heartbeat_time and now - stored.heartbeat_time < interval:
        return None
    # A limit is not an expected end. The message names it.
    expected = None if decision.is_limit else decision.until
    return replace(stored, heartbeat_time=now, expected_completion_time=expected, message=message)
