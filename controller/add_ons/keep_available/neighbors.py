"""Tells which pods of a node a policy holds, for the pods that go last there."""

import asyncio
from math import inf
from time import monotonic
from typing import Final

from cachetools import TTLCache

from controller.add_on_base import AddOnContext
from controller.add_ons.keep_available.ties import TiedPods
from controller.reads.held_pods import read_pod
from drain.hold.order import HeldNeighbor, held_neighbor
from drain.hold.workload_answer import is_idle
from drain.objects.key import Key
from rules.model.hold_record import Phase

_ARRIVAL_SECONDS: Final = 2.5
"""A drain's first calls have all arrived after a pause of this length. kubectl retries after 5."""
_CACHE_SECONDS: Final = 1.0
"""Many pods of a node may go last, and each of them needs the decisions for all the others."""
_MAX_NODES: Final = 5000


class Neighbors:
    def __init__(self, core: AddOnContext, tied: TiedPods) -> None:
        self._core = core
        self._tied = tied
        self._holds = core.wait_checker.holds
        self._called: set[Key] = set()
        """The keys of the open records whose pods exist. A copied record stands for no call."""
        self._arrivals: TTLCache[str, None] = TTLCache(_MAX_NODES, _ARRIVAL_SECONDS, monotonic)
        self._decisions: TTLCache[str, dict[Key, list[HeldNeighbor]]] = TTLCache(
            _MAX_NODES, _CACHE_SECONDS, monotonic
        )
        """By node, and then by the key of the record."""
        self._listing = asyncio.Lock()
        self._listed = -inf
        """When the last list of all records began."""

    def hold_changed(self, key: Key) -> None:
        hold = self._holds.get(*key)
        if hold is not None:
            self._decisions.get(hold.spec.node, {}).pop(key, None)
        if hold is None or not hold.is_open or is_idle(hold):
            self._called.discard(key)
        elif key not in self._called and self._core.view.pods.find("uid", key):
            self._called.add(key)
            if hold.status.phase != Phase.RELEASED:  # a new leader also sees those of old calls
                self._arrivals[hold.spec.node] = None

    def clear(self) -> None:
        self._called.clear()
        self._decisions.clear()

    def are_calls_arriving(self, node: str) -> bool:
        """Whether a drain has just called for another pod of the node, so that more may follow."""
        return node in self._arrivals

    async def refresh(self) -> None:
        """Find the neighbors that a late watch hides. Raises ClusterFailure."""
        asked = monotonic()
        async with self._listing:  # the pods that go last on a node all ask at once
            if self._listed < asked - _CACHE_SECONDS:
                began = monotonic()
                await self._holds.refresh_all()
                self._listed = began

    async def held_on(self, node: str) -> list[HeldNeighbor]:
        """Raises ClusterFailure and DecodeError."""
        held: list[HeldNeighbor] = []
        decisions = self._decisions.setdefault(node, {})
        for key in self._holds.keys_on_node(node):
            if (decision := decisions.get(key)) is None:
                decision = decisions[key] = await self._decide(key)
            held += (each._replace(is_tied=key.name in self._tied) for each in decision)
        return held

    async def _decide(self, key: Key) -> list[HeldNeighbor]:
        """Return the pod if others must wait for it. No drain waits for a DaemonSet's pod."""
        hold = self._holds.get(*key)
        if hold is None or not hold.is_open:
            return []
        pod = await read_pod(self._core, hold)
        neighbor = held_neighbor(hold, pod.inputs, self._core.cluster.time.now())
        return [neighbor] if neighbor and not pod.is_node_bound else []


class WorkloadNeighbors:
    """The neighbors that one workload's pods may wait for. Each node is read once."""

    def __init__(self, neighbors: Neighbors, workload: Key) -> None:
        self._neighbors = neighbors
        self._workload = f"{workload.namespace}/{workload.name}"
        self._found: dict[tuple[str, bool], list[HeldNeighbor]] = {}

    async def on(self, node: str, *, is_tied: bool) -> list[HeldNeighbor]:
        """Raises ClusterFailure and DecodeError."""
        if (node, is_tied) not in self._found:
            held = await self._neighbors.held_on(node)
            earlier = [each for each in held if each.goes_before(self._workload, is_tied=is_tied)]
            self._found[node, is_tied] = earlier
        return self._found[node, is_tied]
