"""Attaches the gate's reconciler to the controller."""

from datetime import timedelta

from cluster.resources import EVICTION_REQUESTS
from cluster.store import Change
from controller.add_on import AddOn, Core
from controller.gate.reconciler import GateReconciler
from rules.api import EvictionRequest


class GateAddOn(AddOn):
    """Reconciles the EvictionRequests that the gate creates."""

    def __init__(self, patience: timedelta, core: Core) -> None:
        self._reconciler = GateReconciler(
            patience,
            core.cluster,
            core.view,
            core.writer,
            core.learn[EVICTION_REQUESTS.name],
            core.record,
            core.metrics,
            core.enqueue,
        )
        self.handlers = self._reconciler.handlers

    async def run(self) -> None:
        """Schedule a check of every gate request."""
        self._reconciler.begin()

    def request_changed(self, change: Change[EvictionRequest]) -> None:
        """Schedule a check of the changed request."""
        self._reconciler.request_changed(change)
