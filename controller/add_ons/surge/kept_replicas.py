"""Tells users about the replicas that surge keeps because of a rollout."""

from cluster.recorder import Record
from controller.add_ons.surge.events import kept_replicas_event
from controller.add_ons.surge.scaler import deployment_reference
from controller.eviction.routing import WorkItem


class KeptReplicaEvents:
    def __init__(self, record: Record) -> None:
        self._record = record
        self._was_blocking: dict[WorkItem, bool] = {}
        """For each Deployment that has had an Event, whether the last one was about a drain."""

    def report(self, item: WorkItem, count: int, *, is_blocking: bool) -> None:
        """Record an Event when a rollout begins to keep replicas, and when they block a drain."""
        last, self._was_blocking[item] = self._was_blocking.get(item), is_blocking
        if last is None or (is_blocking and not last):
            event = kept_replicas_event(item.key, count, is_blocking=is_blocking)
            self._record(event, [deployment_reference(item)])

    def forget(self, item: WorkItem) -> None:
        self._was_blocking.pop(item, None)
