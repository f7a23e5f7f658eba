"""The priorities that an entry of ``status.targetResponders`` may have.

Source: pkg/apis/lifecycle/validation, ``ValidateTargetResponder``.
"""

from rules.constraints import RESERVED_PRIORITY_DETAIL, RESERVED_PRIORITY_END
from rules.model.api import EVICTOR, EVICTOR_PRIORITY, TargetResponder


def priority_problem(responder: TargetResponder) -> str | None:
    """Say how the priority violates the reserved band, if it is set and not negative."""
    priority = responder.priority
    if priority is None or priority < 0:
        return None
    if responder.name == EVICTOR:
        is_valid = priority == EVICTOR_PRIORITY
        return None if is_valid else f"must be {EVICTOR_PRIORITY} for '{EVICTOR}'"
    return None if priority >= RESERVED_PRIORITY_END else RESERVED_PRIORITY_DETAIL
