"""The minimal controller, with the extensions that the upstream controller lacks."""

from cluster.key import Key
from controller.eviction.plan import ReconcileKind
from controller.eviction.planning._request_outcomes import without_earlier_outcome
from controller.eviction.planning.extensions import PlanningOptions, apply_deadline_and_retry_delay
from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.planning.writes import Plan
from tests.builders.served_objects import NAMESPACE
from tests.fakes.api_store import Store
from tests.fakes.minimal_controller import Controller, Item


class Extended(Controller):
    """Plans as Usher's controller does with the options ``extras``."""

    def __init__(self, store: Store, extras: PlanningOptions) -> None:
        super().__init__(store)
        self._extras = extras

    def plan(self, item: Item, snapshot: Snapshot | None = None) -> Plan:
        seen = snapshot or self.snapshot()
        planned = super().plan(item, seen)
        key = Key(NAMESPACE, item.name)
        now = self.store.now
        planned = apply_deadline_and_retry_delay(item.sync, planned, key, seen, now, self._extras)
        if item.sync == ReconcileKind.REQUEST:
            return without_earlier_outcome(planned, key, seen, now)
        return planned
