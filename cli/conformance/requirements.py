"""The protocol requirements that the conformance test checks."""

from enum import StrEnum
from typing import Final

PAGE: Final = "docs/responders.md"


class ProtocolRequirement(StrEnum):
    """A requirement from the protocol reference, as printed for a failed scenario."""

    OWN_ENTRY = "Write only your own entry, through `status`, while you are `Active`."
    START_TIME = "Do not apply `startTime`: the controller owns it."
    HEARTBEAT = "A heartbeat is the current time, at least 20 s after the previous one."
    ESTIMATE = "An estimate is in the future, by at most 10 years."
    COMPLETION = "Set `completionTime` once, to the current time."
    LIFE = "Send a heartbeat when your turn starts, and at least every 20 minutes."
    END = "Complete or give up within a bounded time."
    CANCELED = "When `Canceled`, stop and undo your work."
    INTERRUPTED = "When `Interrupted`, stop and leave the pod alone."
    RESTART = "Resume `Active` turns after a restart."
    SEVERAL = "Handle several pods concurrently."


class ProtocolViolation(Exception):  # noqa: N818 - a test result, not an error
    """A protocol violation by the responder under test."""

    def __init__(self, sentence: ProtocolRequirement, found: str) -> None:
        """Record the violated requirement (``sentence``) and what was observed (``found``)."""
        super().__init__(found)
        self.sentence = sentence
        self.found = found
