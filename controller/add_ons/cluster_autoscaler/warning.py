"""Says what helps when cluster-autoscaler meets a hold that pauses no scale-down."""

from typing import Final

from cluster.event import Event, pod_reference
from controller.add_on_base import AddOn, AddOnContext
from controller.eviction.routing import WorkItem
from controller.reads.held_pods import read_pod
from drain.hold.autoscaler import is_scale_down_denied, scale_down_remedy
from drain.hold.phases import decide_hold
from drain.objects.key import Key

_WORK_ITEM_KIND: Final = "autoscaler-warning"


class AutoscalerWarningAddOn(AddOn):
    def __init__(self, core: AddOnContext, *, can_pause: bool) -> None:
        self._core = core
        self._can_pause = can_pause
        self.handlers = {_WORK_ITEM_KIND: self._warn}
        core.wait_checker.holds.listeners.append(self._hold_changed)

    def _hold_changed(self, key: Key) -> None:
        hold = self._core.wait_checker.holds.get(*key)
        if hold and is_scale_down_denied(hold):
            self._core.enqueue(WorkItem(_WORK_ITEM_KIND, key, key.name), 0)

    async def _warn(self, item: WorkItem) -> None:
        if (hold := self._core.wait_checker.holds.get(*item.key)) is None:
            return
        if (pod := await read_pod(self._core, hold)).is_node_bound:
            return
        decision = decide_hold(hold, pod.inputs, self._core.cluster.time.now())
        if remedy := scale_down_remedy(hold, decision, can_pause=self._can_pause):
            message = (
                "cluster-autoscaler cannot evict this held pod. Each attempt evicts the node's "
                f"other pods and delays the removal of other nodes. To limit this, {remedy}."
            )
            event = Event("ScaleDownDelayed", message, is_warning=True)
            self._core.record(event, [pod_reference(item.key.namespace, hold.spec.pod)])
