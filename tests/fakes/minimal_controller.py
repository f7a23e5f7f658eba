"""A minimal controller on the model store. It does what the real loop does, without I/O."""

from datetime import datetime
from typing import Final, NamedTuple

from controller.eviction.plan import ReconcileKind, plan
from controller.eviction.planning.admission import to_admission_request
from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.planning.writes import EVICTIONS, Plan
from drain.objects.key import Key
from rules.evaluate import ADMITTED
from rules.model.api import ApiType, Eviction
from rules.model.decode import decode_model
from tests.builders.served_objects import NAMESPACE
from tests.fakes.api_store import Store

MAX_ROUNDS: Final = 12
"""Far more rounds than any change needs to settle."""


class Item(NamedTuple):
    """One item of one queue."""

    sync: ReconcileKind
    name: str


class WakeUp(NamedTuple):
    """When to requeue an item."""

    time: datetime
    item: Item


class Controller:
    """Plans and applies writes, and asserts the invariants of every planned write."""

    def __init__(self, store: Store) -> None:
        self.store = store
        self.terminal_times: dict[str, datetime] = {}
        self.wake_ups: list[WakeUp] = []
        self._seen_version = -1

    def items(self) -> list[Item]:
        requests = [Item(ReconcileKind.REQUEST, name) for name in self.store.requests]
        evictions = [
            Item(sync, name)
            for name in self.store.evictions
            for sync in (ReconcileKind.EVICTION, ReconcileKind.METADATA)
        ]
        return requests + evictions

    def plan(self, item: Item, snapshot: Snapshot | None = None) -> Plan:
        seen = snapshot or self.snapshot()
        return plan(item.sync, Key(NAMESPACE, item.name), seen, self.store.now)

    def snapshot(self) -> Snapshot:
        return self.store.snapshot(self.terminal_times)

    def sync(self, item: Item, *, crash_after: int | None = None) -> int:
        """Plan and apply; returns how many writes were planned."""
        snapshot = self.snapshot()
        planned = self.plan(item, snapshot)
        for write in planned.writes[:crash_after]:
            expected = to_admission_request(write, self.snapshot(), self.store.now)
            verdict = self.store.apply(write)
            assert verdict == ADMITTED, (item, write.apply, verdict)
            self._assert_as_expected(write.resource, write.key.name, expected.object)
        if item.sync == ReconcileKind.EVICTION:
            self._remember(item, snapshot, planned)
        if planned.requeue_after is not None:
            self.wake_ups.append(WakeUp(self.store.now + planned.requeue_after, item))
        return len(planned.writes)

    def _assert_as_expected(self, resource: str, name: str, expected: ApiType | None) -> None:
        """What :func:`to_admission_request` returns is what the store makes of the write."""
        if resource == EVICTIONS and isinstance(expected, Eviction):
            stored = decode_model(Eviction, self.store.evictions[name])
            assert sorted(map(repr, stored.status.responders)) == sorted(
                map(repr, expected.status.responders)
            )
            assert set(map(repr, stored.status.conditions)) == set(
                map(repr, expected.status.conditions)
            )
            assert expected.metadata.labels.items() >= stored.metadata.labels.items()

    def _remember(self, item: Item, snapshot: Snapshot, planned: Plan) -> None:
        eviction = snapshot.eviction(Key(NAMESPACE, item.name))
        if eviction is None:
            return
        if planned.terminal_time is None:
            self.terminal_times.pop(eviction.metadata.uid, None)
        else:
            self.terminal_times[eviction.metadata.uid] = planned.terminal_time

    def settle(self) -> None:
        """Sync everything until there is nothing to write."""
        for _ in range(MAX_ROUNDS):
            if not sum(self.sync(item) for item in self.items()):
                return
        raise AssertionError(f"still writing after {MAX_ROUNDS} rounds")

    def react(self) -> None:
        """Sync what a real loop would: everything after a change, else what is due."""
        for _ in range(MAX_ROUNDS):
            due = [wake_up.item for wake_up in self.wake_ups if wake_up.time <= self.store.now]
            self.wake_ups = [wake_up for wake_up in self.wake_ups if wake_up.time > self.store.now]
            if self.store.version != self._seen_version:
                self._seen_version = self.store.version
                due = self.items()
            if not due:
                return
            for item in due:
                self.sync(item)
        raise AssertionError(f"still busy after {MAX_ROUNDS} rounds")
