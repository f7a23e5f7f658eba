"""While Usher annotates no nodes, names the chart value once cluster-autoscaler meets a hold."""

from typing import Final

from cluster.event import Event, pod_reference
from controller.add_on import AddOn, AddOnContext
from controller.eviction.routing import WorkItem
from rules._hold.autoscaler import CHART_VALUE, has_wasted_attempt

_WORK_ITEM_KIND: Final = "autoscaler-warning"
_EVENT: Final = Event(
    "ScaleDownDelayed",
    "cluster-autoscaler cannot evict this held pod. Each attempt evicts the node's other pods and "
    f"delays the removal of other nodes. Set Usher's chart value {CHART_VALUE}=true.",
    is_warning=True,
)


class AutoscalerWarningAddOn(AddOn):
    def __init__(self, core: AddOnContext) -> None:
        self._core = core
        self.handlers = {_WORK_ITEM_KIND: self._warn}
        core.waits.holds.listeners.append(
            lambda key: core.enqueue(WorkItem(_WORK_ITEM_KIND, key, key.name), 0)
        )

    async def _warn(self, item: WorkItem) -> None:
        hold = self._core.waits.holds.get(*item.key)
        if hold and hold.is_waiting and has_wasted_attempt(hold):
            self._core.record(_EVENT, [pod_reference(item.key.namespace, hold.spec.pod)])
