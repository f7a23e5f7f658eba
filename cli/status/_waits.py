"""The hold of a policy's ``wait``, whether the gate or the wait responder applies it. No I/O."""

from collections.abc import Iterable
from datetime import datetime
from typing import NamedTuple

from rules._holds import (
    WAIT_LIMIT_ANNOTATION,
    WAIT_REASON_ANNOTATION,
    WAIT_START_ANNOTATION,
    is_waiting,
)
from rules.api import EvictionRequest
from rules.policies import WAIT_RESPONDER
from rules.request_metadata import time_from_annotation
from rules.turns import ActiveResponder


class PolicyHold(NamedTuple):
    reason: str
    since: datetime | None
    limit: datetime | None = None
    """When ``atMost`` ends the hold. The wait responder names it only in ``reason``."""


def find_hold(
    requests: Iterable[EvictionRequest], turn: ActiveResponder | None
) -> PolicyHold | None:
    if request := next(filter(is_waiting, requests), None):
        return PolicyHold(
            request.metadata.annotations[WAIT_REASON_ANNOTATION],
            time_from_annotation(request, WAIT_START_ANNOTATION),
            time_from_annotation(request, WAIT_LIMIT_ANNOTATION),
        )
    if turn is not None and turn.responder == WAIT_RESPONDER and turn.heartbeat_time:
        return PolicyHold(turn.message, turn.start_time)
    return None
