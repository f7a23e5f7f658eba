"""How Usher 0.3 stored a hold: as a label and annotations on an EvictionRequest.

They seed the record of a pod that has none, and are removed when that record ends.
"""

from typing import Any, Final

from rules.model.api import EvictionRequest, Intent

HELD_LABEL: Final = "usher.dev/held"
WAIT_REASON_ANNOTATION: Final = "usher.dev/wait-reason"
WAIT_START_ANNOTATION: Final = "usher.dev/wait-start-time"
WAIT_LIMIT_ANNOTATION: Final = "usher.dev/wait-limit-time"
PROBE_PASSED_ANNOTATION: Final = "usher.dev/probe-passed-time"
PROBE_PROBLEM_ANNOTATION: Final = "usher.dev/probe-problem"
HOLD_ANNOTATIONS: Final = (
    WAIT_REASON_ANNOTATION,
    WAIT_START_ANNOTATION,
    WAIT_LIMIT_ANNOTATION,
    PROBE_PASSED_ANNOTATION,
    PROBE_PROBLEM_ANNOTATION,
)
REMOVAL_PATCH: Final[dict[str, Any]] = {
    "metadata": {"labels": {HELD_LABEL: None}, "annotations": dict.fromkeys(HOLD_ANNOTATIONS)}
}


def is_in_wait_phase(request: EvictionRequest) -> bool:
    """Whether 0.3's gate kept this withdrawn request for a pod that a policy had held."""
    return (
        request.spec.intent == Intent.WITHDRAWN
        and request.metadata.deletion_timestamp is None
        and WAIT_REASON_ANNOTATION in request.metadata.annotations
    )
