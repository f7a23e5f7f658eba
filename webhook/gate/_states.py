"""The decision table's input for policies with a ``wait``."""

from enum import StrEnum


class WaitState(StrEnum):
    """What the ``wait`` of the pod's policies asks of the gate."""

    CLEAR = "wait-clear"
    HOLDS = "waiting"
    SKIPPED = "wait-skipped"
    """A condition is unmet, but a responder may already have taken the pod out of service."""
    UNKNOWN = "wait-unknown"
    """A policy may select the pod, which could not be checked."""
