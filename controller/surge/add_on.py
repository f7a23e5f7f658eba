"""Attaches the surge responder to the controller."""

from typing import Final

from cachetools import LRUCache

from cluster._wait_events import wait_expired_event
from cluster.key import Key
from cluster.store import Change
from controller.add_on import AddOn, AddOnContext
from controller.eviction.planning.events import object_reference
from controller.surge.reconciler import SurgeReconciler, SurgeSettings
from rules.decode import Encoded
from rules.pdbs import DisruptionBudget

_MAX_HELD_PODS: Final = 4096


class SurgeAddOn(AddOn):
    """Replaces a Deployment's pods before they are evicted."""

    def __init__(self, settings: SurgeSettings, core: AddOnContext) -> None:
        self._core = core
        self._held: LRUCache[str, bool] = LRUCache(_MAX_HELD_PODS)
        """The UIDs of the pods that a wait policy held at the last check."""
        self._reconciler = SurgeReconciler(
            settings,
            core.cluster,
            core.lead,
            core.record,
            core.metrics.registry,
            core.enqueue,
            self._find_hold,
        )
        self.handlers = self._reconciler.handlers

    async def run(self) -> None:
        await self._reconciler.run_responder()

    def stop(self) -> None:
        self._reconciler.stop()

    def on_pod_event(self, document: Encoded) -> None:
        self._reconciler.on_pod_event(document)

    def pdb_changed(self, change: Change[DisruptionBudget]) -> None:
        if entry := change.new or change.old:
            self._reconciler.on_pdb_change(entry.key.namespace)

    async def _find_hold(self, pod: Key, uid: str) -> str:
        """Return why a wait policy holds the pod, or "". Report a hold that ``atMost`` ends."""
        decision = await self._core.waits.check(pod, uid)
        if decision.holds:
            self._held[uid] = True
            return decision.message
        if self._held.pop(uid, False) and decision.is_expired:
            self._core.waits.count_expiry()
            target = object_reference("v1", "Pod", pod, uid)
            self._core.record(wait_expired_event(decision), [target])
        return ""
