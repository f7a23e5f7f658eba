"""What surge tells the other add-ons about the pods that it is replacing."""

from collections.abc import Callable
from collections.abc import Set as AbstractSet
from typing import Final, NamedTuple

from drain.objects.key import Key


class SurgedPods(NamedTuple):
    """The pods of one surging Deployment, by UID."""

    replaced: AbstractSet[str] = frozenset()
    """The pods for which surge has added a replica."""
    are_replacements_ready: bool = False
    surplus: AbstractSet[str] = frozenset()
    """The replacements of a surge that has just been undone."""


_NO_SURGE: Final = SurgedPods()


class Replacements:
    """A workload's key has ``Kind/name`` as its name."""

    def __init__(self) -> None:
        self.is_complete = True
        """False until a new leader has read the stored surges. Any pod may then be in one."""
        self.listeners: list[Callable[[str, str], None]] = []
        """Called with the namespace and UID of each pod whose replacement has changed."""
        self._surges: dict[Key, SurgedPods] = {}

    def of(self, workload: Key) -> SurgedPods:
        return self._surges.get(workload, _NO_SURGE)

    def may_be_starting(self, workload: Key, uid: str) -> bool:
        """Whether the pod may have a replacement that is not ready, with or without a node."""
        surge = self.of(workload)
        return not self.is_complete or (uid in surge.replaced and not surge.are_replacements_ready)

    def note(self, workload: Key, surge: SurgedPods) -> None:
        before = self._surges.pop(workload, _NO_SURGE)
        if surge != _NO_SURGE:
            self._surges[workload] = surge
        if surge != before:
            for uid in sorted(before.replaced | surge.replaced):
                for listener in self.listeners:
                    listener(workload.namespace, uid)
