"""The decision table's input for policies with a ``wait``."""

from enum import StrEnum


class WaitState(StrEnum):
    """What the ``wait`` of the pod's policies asks of the gate."""

    CLEAR = "wait-clear"
    HOLDS = "waiting"
    SKIPPED = "wait-skipped"
    """A condition is unmet, but the node or a started responder releases the pod."""
    OVERRIDDEN = "overridden"
    """The pod's EvictionHold is annotated, so neither policies nor responders hold it."""
    UNKNOWN = "wait-unknown"
    """A policy may select the pod, which could not be checked."""
