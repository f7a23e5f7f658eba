"""Pauses the scale-down of a node after the gate has denied cluster-autoscaler's call."""

from datetime import timedelta
from functools import partial
from time import monotonic
from typing import Final

import structlog

from controller.add_on_base import AddOn, AddOnContext
from controller.add_ons.cluster_autoscaler.nodes import NodeMarker, is_owned
from controller.eviction.routing import WorkItem
from controller.reads.held_pods import read_pod
from drain.hold.autoscaler import (
    LONGEST_HANDOVER,
    PodOnNode,
    end_pause,
    is_node_paused,
    is_scale_down_denied,
    is_set_by_others,
    keeps_taint,
    record_pause,
)
from drain.hold.phases import HoldInputs
from drain.objects.key import Key
from drain.objects.node import Node
from rules.model.hold_record import EvictionHold
from rules.rule_parts.installation import Installation

_LEFTOVERS: Final = WorkItem("autoscaler-leftovers", Key("", "autoscaler-leftovers"), "")
_NODE: Final = "autoscaler-node"
_INTERVAL: Final = timedelta(seconds=10)
"""How soon a pause ends by a limit or a window. The autoscaler scans as often."""

_log = structlog.get_logger()


class AutoscalerAddOn(AddOn):
    def __init__(self, installation: Installation, core: AddOnContext) -> None:
        self._core = core
        self._installation = installation
        self._holds = core.wait_checker.holds
        self._nodes = NodeMarker(core)
        self._marked: set[str] = set()
        """The nodes that may have Usher's marks. No others are read."""
        self._resumed: dict[str, float] = {}
        """When each of their pauses ended. A new leader removes a taint that it finds alone."""
        self._is_current = False
        self.handlers = {_LEFTOVERS.work: self._find_leftovers, _NODE: self._reconcile}
        self._holds.listeners.append(lambda key: self._enqueue_hold(self._holds.get(*key)))

    async def run(self) -> None:
        await self._holds.informer.catch_up()
        self._is_current = True
        self._core.enqueue(_LEFTOVERS, 0)
        for hold in self._holds:
            self._enqueue_hold(hold)

    def stop(self) -> None:
        self._is_current = False
        self._marked.clear()
        self._resumed.clear()

    def _enqueue_hold(self, hold: EvictionHold | None) -> None:
        if hold and (is_scale_down_denied(hold) or hold.spec.node in self._marked):
            self._enqueue_node(hold.spec.node)

    def _enqueue_node(self, name: str) -> None:
        if self._is_current:
            self._core.enqueue(WorkItem(_NODE, Key("", name), ""), 0)

    async def _find_leftovers(self, _item: WorkItem) -> None:
        """Find the nodes that an earlier leader has marked."""
        async for name in self._nodes.list_marked():
            self._marked.add(name)
            self._enqueue_node(name)

    async def _reconcile(self, item: WorkItem) -> timedelta | None:
        name = item.key.name
        pods, now = await self._read_pods(name), self._core.cluster.time.now()
        is_paused = is_node_paused(pods, now)
        if is_paused or name in self._marked:
            is_paused = await self._update_node(name, pods, should_pause=is_paused)
        record = record_pause if is_paused else end_pause
        for pod in pods:
            await self._holds.update(pod.hold, partial(record, inputs=pod.inputs, now=now))
        if name in self._resumed:
            return min(_INTERVAL, LONGEST_HANDOVER - self._time_since_pause(name))
        return _INTERVAL if pods else None

    async def _read_pods(self, node: str) -> list[PodOnNode]:
        """Return the node's pods with a running drain, if the autoscaler was denied one of them."""
        holds = [hold for hold in self._holds.on_node(node) if hold.is_open]
        if not any(map(is_scale_down_denied, holds)):
            return []
        return [await self._read_pod(hold) for hold in holds]

    async def _read_pod(self, hold: EvictionHold) -> PodOnNode:
        is_excluded = hold.metadata.namespace in self._installation.excluded_namespaces
        if self._installation.gate != "hold" or is_excluded:  # the next call would be admitted
            return PodOnNode(hold, HoldInputs(None))
        return await read_pod(self._core, hold)

    async def _update_node(self, name: str, pods: list[PodOnNode], *, should_pause: bool) -> bool:
        """Add or remove Usher's marks, and return whether the node is paused."""
        node = await self._nodes.read(name)
        if node is None:
            self._forget(name)
            return False
        if not should_pause or is_set_by_others(node.metadata.annotations):
            await self._resume(node)
            return False
        self._marked.add(name)
        self._resumed.pop(name, None)
        if await self._nodes.mark(node):
            _log.info(
                "disabled the scale-down", node=name, pods=[p.hold.spec.pod.name for p in pods]
            )
        return True

    async def _resume(self, node: Node) -> None:
        name = node.metadata.name
        if is_owned(node):
            self._resumed[name] = monotonic()
            node = await self._nodes.remove_annotations(node)
            _log.info("resumed the scale-down", node=name)
        taint_keys = [taint.key for taint in node.spec.taints]
        if not keeps_taint(node.metadata.annotations, taint_keys, self._time_since_pause(name)):
            await self._nodes.remove_taint(node)
            self._forget(name)

    def _time_since_pause(self, name: str) -> timedelta:
        if (resumed := self._resumed.get(name)) is None:
            return timedelta.max
        return timedelta(seconds=monotonic() - resumed)

    def _forget(self, name: str) -> None:
        self._marked.discard(name)
        self._resumed.pop(name, None)
