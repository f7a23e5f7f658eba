"""What becomes of a pod in a drain, and what protects it."""

from collections.abc import Iterable
from enum import StrEnum
from typing import NamedTuple


class Outcome(StrEnum):
    """What ``kubectl drain`` would do with a pod now, from best to worst."""

    EVICTED = "evicted"
    UNKNOWN = "unknown"
    """Nothing that the user may list delays it, but a hidden policy or PDB might."""
    HELD = "held"
    """It is evicted after a policy's wait or its responders."""
    MAY_BLOCK = "may-block"
    """It can stay, depending on an operator, its responders or the order of evictions."""
    BLOCKED = "blocked"
    """It stays until a problem is fixed."""


def worst_outcome(outcomes: Iterable[Outcome]) -> Outcome:
    return max(outcomes, key=tuple(Outcome).index)


class Protection(NamedTuple):
    kind: str
    """wait, responder or pdb."""
    name: str
