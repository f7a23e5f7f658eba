"""Decides which of a pod's Evictions are superseded by a later one. Pure."""

from collections.abc import Hashable, Iterable
from typing import NamedTuple


class Attempt(NamedTuple):
    """One Eviction of a pod."""

    uid: str
    pod: Hashable
    is_turn_finished: bool
    is_evicted: bool


def superseded_attempts(newest_first: Iterable[Attempt]) -> set[str]:
    """Return the UIDs of those after which the pod was evicted, or another turn has finished."""
    superseded: set[str] = set()
    pods: set[Hashable] = set()
    for attempt in newest_first:
        if attempt.pod in pods:
            superseded.add(attempt.uid)
        if attempt.is_turn_finished or attempt.is_evicted:
            pods.add(attempt.pod)
    return superseded
