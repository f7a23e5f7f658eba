"""Attaches the surge responder to the controller."""

from controller.add_on import AddOn, AddOnContext
from controller.surge.reconciler import SurgeReconciler, SurgeSettings
from rules.decode import Encoded


class SurgeAddOn(AddOn):
    """Replaces a Deployment's pods before they are evicted."""

    def __init__(self, settings: SurgeSettings, core: AddOnContext) -> None:
        self._reconciler = SurgeReconciler(
            settings, core.cluster, core.lead, core.record, core.metrics.registry, core.enqueue
        )
        self.handlers = self._reconciler.handlers

    async def run(self) -> None:
        await self._reconciler.run_responder()

    def stop(self) -> None:
        self._reconciler.stop()

    def on_pod_event(self, document: Encoded) -> None:
        self._reconciler.on_pod_event(document)
