"""Decides for how long the record of a pod that has left on a turn keeps its place."""

from collections.abc import Collection, Iterable

from controller.add_ons.keep_available.plan import Workload
from drain.hold.workload_answer import record_replacement
from rules.model.hold_record import EvictionHold


def taken_places(
    workload: str, holds: Iterable[EvictionHold], replicas: Collection[str]
) -> list[EvictionHold]:
    """Return the records that keep a place for a pod that is no longer among these UIDs."""
    return [
        hold
        for hold in holds
        if hold.metadata.name not in replicas
        if hold.status.workload.name == workload and hold.status.workload.awaits_replacement
    ]


class Places:
    """What the leader has seen of one workload. A new leader starts without it.

    In its methods, ``can_ask`` says whether the workload's owner can be asked for its size.
    """

    def __init__(self) -> None:
        self._recreated: set[str] = set()
        """The UIDs of the evicted pods whose replacements have existed. It saves a write each."""
        self._turns_in_rollout: set[str] = set()
        """The UIDs of the pods whose records may count a rollout's extra pods."""
        self._templates: dict[str, str] = {}
        """By UID, the templates of the pods that have had a turn."""

    def recorded_size(self, evicted: Iterable[EvictionHold], *, can_ask: bool) -> int:
        """Return how many pods the workload must have again, unless its owner wants fewer.

        A replacement can vanish before it is ready. Only the owner can tell that from a scale-down,
        so without its answer, a pod is missing only until its first replacement exists.
        """
        sizes = (
            max(self._size_at_turn(hold), hold.status.workload.ready if can_ask else 0)
            for hold in evicted
        )
        return max(sizes, default=0)

    def template_at_turn(self, evicted: EvictionHold) -> str | None:
        """Return None if an earlier leader gave the turn."""
        return self._templates.get(evicted.metadata.name)

    def note_turns(self, workload: Workload, uids: set[str]) -> None:
        self._templates |= {pod.uid: pod.template for pod in workload.replicas if pod.uid in uids}
        if workload.has_extra_pods:
            self._turns_in_rollout.update(uids)
        else:
            self._turns_in_rollout.difference_update(uids)

    def note_replacements(self, workload: Workload, evicted: Iterable[EvictionHold]) -> None:
        for hold in evicted:
            if not workload.lacks_replacement(hold.spec.pod.name, self._size_at_turn(hold)):
                self._recreated.add(hold.metadata.name)

    def recovered(self, hold: EvictionHold, workload: Workload, *, can_ask: bool) -> EvictionHold:
        """Return an evicted pod's record without the counts that the workload has regained."""
        if not workload.replicas or (not can_ask and self._has_rollout_ended(hold, workload)):
            return record_replacement(hold)
        if hold.metadata.name not in self._recreated:
            return hold
        ready = min(hold.status.workload.ready, workload.sizes.expected)
        is_ready = len(workload.available) >= ready
        return record_replacement(hold, is_ready=is_ready) if is_ready or not can_ask else hold

    def _size_at_turn(self, evicted: EvictionHold) -> int:
        return 0 if evicted.metadata.name in self._recreated else evicted.status.workload.size

    def _has_rollout_ended(self, evicted: EvictionHold, workload: Workload) -> bool:
        """A rollout's last step deletes its extra pods, and those may have had a turn."""
        is_whole = len(workload.available) == len(workload.replicas) > 1
        was_rolling_out = evicted.metadata.name in self._turns_in_rollout
        return was_rolling_out and is_whole and not workload.is_rolling_out
