"""Reads what the wait planner needs besides a pod and its policies: the node's readiness."""

import asyncio
from datetime import datetime, timedelta
from time import monotonic
from typing import Final

from cachetools import TTLCache

from cluster.client import Cluster
from cluster.failures import ClusterFailure, NotFound
from cluster.key import Key
from cluster.resources import NODES
from rules._wait import WaitDecision, WaitingPod, decide_wait

_READY_SECONDS: Final = 10.0
_MAX_NODES: Final = 5000


class WaitReader:
    """Runs the wait planner, and reads the pod's node only if a condition is unmet."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._ready: TTLCache[str, bool] = TTLCache(_MAX_NODES, _READY_SECONDS, monotonic)
        """Only ready nodes are cached, so a release never rests on this cache."""
        self._lock = asyncio.Lock()

    async def decide(
        self, pod: WaitingPod | None, node: str, start: datetime, cap: timedelta, now: datetime
    ) -> WaitDecision:
        decision = decide_wait(pod, start, cap, now)
        if pod is None or decision.limit is None or await self.is_node_ready(node):
            return decision
        return decide_wait(pod._replace(is_node_ready=False), start, cap, now)

    async def is_node_ready(self, name: str) -> bool:
        """Whether the node exists and is ready. If it cannot be read, it counts as ready."""
        if name in self._ready:
            return True
        async with self._lock:  # a drain asks for all pods of a node at once
            if name not in self._ready and name and await self._read_readiness(name):
                self._ready[name] = True
            return name in self._ready

    async def _read_readiness(self, name: str) -> bool:
        try:
            node = await self._cluster.get(NODES, Key("", name), is_cache_enough=True)
        except ClusterFailure as failure:
            return not isinstance(failure, NotFound)
        conditions = node.get("status", {}).get("conditions", ())
        return all(each["status"] == "True" for each in conditions if each["type"] == "Ready")
