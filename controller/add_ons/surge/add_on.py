"""Attaches the surge responder to the controller."""

from cluster.caches.store import Change
from controller.add_on_base import AddOn, AddOnContext
from controller.add_ons.surge.reconciler import SurgeReconciler, SurgeSettings
from controller.eviction.caches import PodCacheEntry
from controller.prompts.prompter import Prompts
from drain.objects.pdb import Pdb
from rules.model.decode import Encoded


class SurgeAddOn(AddOn):
    """Replaces a Deployment's pods before they are evicted."""

    def __init__(self, settings: SurgeSettings, core: AddOnContext, prompts: Prompts) -> None:
        self._reconciler = SurgeReconciler(settings, core, prompts)
        self.handlers = self._reconciler.handlers

    async def run(self) -> None:
        await self._reconciler.run_responder()

    def stop(self) -> None:
        self._reconciler.stop()

    def on_pod_event(self, document: Encoded) -> None:
        self._reconciler.on_pod_event(document)

    def pod_changed(self, change: Change[PodCacheEntry]) -> None:
        if change.old and not change.new:
            self._reconciler.on_pod_deleted(change.old.uid)

    def pdb_changed(self, change: Change[Pdb]) -> None:
        if entry := change.new or change.old:
            versions = [each.value for each in change if each]
            self._reconciler.on_pdb_change(entry.key.namespace, versions)
