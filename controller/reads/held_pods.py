"""Reads what a pod with a record means for the drain of its node."""

from typing import Final

from controller.add_on_base import AddOnContext
from drain.hold.autoscaler import PodOnNode
from drain.objects.key import Key
from rules.model.hold_record import EvictionHold

_NODE_BOUND: Final = ("DaemonSet/", "Node/")


async def read_pod(core: AddOnContext, hold: EvictionHold) -> PodOnNode:
    key, uid = Key(hold.metadata.namespace, hold.spec.pod.name), hold.spec.pod.uid
    inputs = await core.wait_checker.inputs(key, await core.wait_checker.pods.get(key, uid))
    entry = core.view.pods.get(key)
    request = core.view.gate_request(key.namespace, uid)
    return PodOnNode(
        hold,
        inputs,
        [request] if request else [],
        is_node_bound=entry is not None and entry.value.health.workload.startswith(_NODE_BOUND),
    )
