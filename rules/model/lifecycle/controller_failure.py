"""The condition with which the controller tells requesters why it cannot proceed with a pod."""

from collections.abc import Iterable
from typing import Final

from rules.model.api import EvictionRequest
from rules.model.lifecycle.states import condition_of

FAILURE_CONDITION: Final = "usher.dev/ControllerFailing"
"""An EvictionRequest has it only while the failure lasts. Its message is the API server's."""


def controller_failure(requests: Iterable[EvictionRequest]) -> str:
    """Return the failure that the controller has stored on one of a pod's requests, or ""."""
    for request in requests:
        if condition := condition_of(request.status.conditions, FAILURE_CONDITION):
            return condition.message
    return ""


def with_controller_failure(message: str, failure: str) -> str:
    """Append ``failure`` to a message about the pod. Either may be empty."""
    if not failure:
        return message
    text = f"the API server rejects Usher's controller, which retries within 5 minutes: {failure}"
    return f"{message}; {text}" if message else text
