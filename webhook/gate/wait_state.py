"""The input of the gate's decision that comes from policies."""

from enum import StrEnum


class WaitState(StrEnum):
    """What the ``wait`` of the pod's policies asks of the gate."""

    CLEAR = "wait-clear"
    HOLDS = "waiting"
    """A policy holds the pod, or Usher would deny its replacement."""
    OVERRIDDEN = "overridden"
    """The pod's EvictionHold is annotated, so neither policies nor responders hold it."""
    UNKNOWN = "wait-unknown"
    """A policy may select the pod, which could not be checked."""
