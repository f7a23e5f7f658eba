"""What the leader stores on the requests that it grants slots to, besides their queue state."""

from datetime import datetime, timedelta
from typing import Final

from rules.model.api import EvictionRequest

SLOTS_ANNOTATION: Final = "usher.dev/slots"
"""Present if the requester lets the leader activate and requeue its request, as the gate does."""
REFUSALS_ANNOTATION: Final = "usher.dev/refusals"
"""How often the request was requeued because a PDB refused to evict its unready pod."""
REFUSAL_TIME_ANNOTATION: Final = "usher.dev/refusal-time"
"""When that last happened."""
REFUSAL_ANNOTATIONS: Final = (REFUSALS_ANNOTATION, REFUSAL_TIME_ANNOTATION)
PREEMPTION_ANNOTATION: Final = "usher.dev/preemption-time"
"""When the request lost its slot to another pod, because its caller seemed to have stopped."""

_FIRST_BACKOFF: Final = timedelta(seconds=30)
_MAX_DOUBLINGS: Final = 4


def refusal_count(request: EvictionRequest) -> int:
    """Return how often the request was requeued; 0 if the annotation is missing or malformed."""
    text = request.metadata.annotations.get(REFUSALS_ANNOTATION, "")[:9]
    return int(text) if text.isdecimal() else 0


def is_backing_off(refusals: int, last: datetime | None, now: datetime) -> bool:
    """Whether it is too early for another attempt. The pause doubles from 30 s to 8 minutes."""
    backoff: timedelta = _FIRST_BACKOFF * 2 ** min(max(refusals - 1, 0), _MAX_DOUBLINGS)
    return last is not None and abs(now - last) < backoff
