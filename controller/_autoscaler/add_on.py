"""Annotates the nodes that cluster-autoscaler wants to remove, while policies hold their pods.

The autoscaler drops its taint from an annotated node. From then on, only the pods whose clocks
have started keep the annotation, so a stream of new pods cannot keep it forever.
"""

from collections.abc import Collection
from datetime import timedelta
from functools import partial
from typing import Final

import structlog

from cluster._hold.store import write_problem
from cluster.failures import ClusterFailure
from cluster.key import Key
from cluster.store import Change, Entry
from controller._autoscaler.nodes import NodeAnnotator, WatchedNode
from controller.add_on import AddOn, AddOnContext
from controller.eviction.caches import PodCacheEntry
from controller.eviction.routing import WorkItem
from rules._hold.phases import defer_scale_down, delays_scale_down
from rules.policy._installation import Installation

_SCAN: Final = WorkItem("autoscaler-scan", Key("", "autoscaler-scan"), "")
_NODE: Final = "autoscaler-node"
_INTERVAL: Final = timedelta(seconds=5)
_BATCH_SECONDS: Final = 0.5
"""The autoscaler taints several nodes at once, and a scan visits all pods."""
_NODE_BOUND: Final = ("DaemonSet/", "Node/")
"""The autoscaler does not wait for DaemonSet pods and static pods."""

_log = structlog.get_logger()


class AutoscalerAddOn(AddOn):
    def __init__(
        self, installation: Installation, reclaim_taints: Collection[str], core: AddOnContext
    ) -> None:
        self._core = core
        self._installation = installation
        self._nodes = NodeAnnotator(core, reclaim_taints, self._node_changed)
        self._pods: dict[str, list[Entry[PodCacheEntry]]] = {}
        """The pods of each watched node, at the last scan."""
        self._is_current = False
        self.informers = (self._nodes.informer,)
        self.handlers = {_SCAN.work: self._scan, _NODE: self._reconcile}

    async def run(self) -> None:
        await self._nodes.informer.catch_up()
        await self._core.waits.holds.informer.catch_up()
        self._is_current = True
        self._core.enqueue(_SCAN, 0)

    def stop(self) -> None:
        self._is_current, self._pods = False, {}

    def _node_changed(self, change: Change[WatchedNode | None]) -> None:
        if self._is_current and change.new and change.new.value:
            self._core.enqueue(_SCAN, _BATCH_SECONDS)

    async def _scan(self, _item: WorkItem) -> timedelta | None:
        """Group pods by watched node. An index would cost memory for every pod of the cluster."""
        self._pods = {node.key.name: [] for node in self._nodes.informer.store if node.value}
        if not self._pods:
            return None
        for pod in self._core.view.pods:
            if (pods := self._pods.get(pod.value.health.node)) is not None:
                pods.append(pod)
        for name in self._pods:
            self._core.enqueue(WorkItem(_NODE, Key("", name), ""), 0)
        return _INTERVAL

    async def _reconcile(self, item: WorkItem) -> None:
        entry, pods = self._nodes.informer.store.get(item.key), self._pods.get(item.key.name)
        if entry is None or (node := entry.value) is None or pods is None:
            return
        # No short circuit: the clocks of a node's pods run together.
        held = [pod for pod in pods if not node.is_set_by_others and await self._holds(pod, node)]
        if held and not (node.is_owned and node.is_disabled):
            await self._nodes.annotate(entry)
            _log.info("disabled scale-down", node=item.key.name, pods=[str(p.key) for p in held])
        elif node.is_owned and not held:
            await self._nodes.release(entry)
            _log.info("no longer disabling scale-down", node=item.key.name)

    async def _holds(self, pod: Entry[PodCacheEntry], node: WatchedNode) -> bool:
        """Start the pod's clock if the gate would hold it, and return whether it keeps the node."""
        waits, key = self._core.waits, pod.key
        stored = waits.holds.get(key.namespace, pod.uid)
        if not (node.is_candidate or (stored and stored.status.deferred)):
            return False
        if not (self._is_gated(pod) and await waits.selects(key)):
            return False
        inputs = await waits.inputs(key, await waits.cached_pod(key, pod.uid), node.state)
        hold, now = waits.hold_of(key, pod.uid), self._core.cluster.time.now()
        try:
            _, hold = await waits.holds.update(
                hold, partial(defer_scale_down, inputs=inputs, now=now)
            )
        except ClusterFailure as failure:  # without a stored clock, no limit would end the wait
            _log.warning(write_problem(failure), pod=str(key))
        return hold.status.deferred and delays_scale_down(hold, inputs, now)

    def _is_gated(self, pod: Entry[PodCacheEntry]) -> bool:
        return (
            self._installation.gate == "hold"
            and pod.key.namespace not in self._installation.excluded_namespaces
            and not pod.value.health.workload.startswith(_NODE_BOUND)
        )
