"""Record a Warning Event when a responder's turn has begun and the responder is not running."""

from datetime import timedelta
from typing import Final

from cluster.caches.store import Change, Entry
from cluster.event import Event, involved_objects
from controller.add_on_base import AddOn, AddOnContext
from controller.eviction.routing import WorkItem, target_uid
from rules.model.api import Eviction
from rules.model.lifecycle.absent_responders import absent_from, absent_responder_message
from rules.model.lifecycle.progress import classify_eviction
from rules.model.lifecycle.turns import ActiveResponder

_ABSENT_RESPONDER: Final = "absent-responder"


class AbsentResponderAddOn(AddOn):
    def __init__(self, core: AddOnContext) -> None:
        self._core = core
        self._reported: dict[str, str] = {}
        """By the Eviction's UID, the last responder that got an Event."""
        self.handlers = {_ABSENT_RESPONDER: self._report}

    async def run(self) -> None:
        for entry in self._core.view.evictions:
            self._enqueue(entry)

    def eviction_changed(self, change: Change[Eviction]) -> None:
        if change.old is not None and _turn_of(change.new) is None:
            self._reported.pop(change.old.uid, None)
        if change.new is not None:
            self._enqueue(change.new)

    def _enqueue(self, entry: Entry[Eviction]) -> None:
        if (turn := _turn_of(entry)) and (since := absent_from(turn)):
            delay = max((since - self._core.cluster.time.now()).total_seconds(), 0.0)
            item = WorkItem(_ABSENT_RESPONDER, entry.key, target_uid(entry.value))
            self._core.enqueue(item, delay)

    async def _report(self, item: WorkItem) -> timedelta | None:
        entry, now = self._core.view.evictions.get(item.key), self._core.cluster.time.now()
        turn = _turn_of(entry)
        if entry is None or turn is None or (since := absent_from(turn)) is None:
            return None
        if now < since:
            return since - now
        if self._reported.get(entry.uid) != turn.responder:
            self._reported[entry.uid] = turn.responder
            message = f"The eviction waits, but {absent_responder_message(turn, now)}."
            event = Event("ResponderNotRunning", message, is_warning=True)
            self._core.record(event, involved_objects(entry.value))
        return None


def _turn_of(entry: Entry[Eviction] | None) -> ActiveResponder | None:
    # An Eviction that has ended is compressed.
    if entry is None or not isinstance(entry.kept, Eviction):
        return None
    return classify_eviction(entry.kept).turn
