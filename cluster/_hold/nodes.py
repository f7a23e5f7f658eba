"""Reads the nodes of held pods. A watch would cache every node for the sake of a few."""

from collections.abc import Callable, Collection
from datetime import datetime
from time import monotonic
from typing import Final, NamedTuple

from cachetools import TTLCache

from cluster._keyed_locks import KeyedLocks
from cluster._permissions import is_refusal_final
from cluster.client import Cluster
from cluster.failures import ClusterFailure, NotFound
from cluster.key import Key
from cluster.resources import NODES
from rules._drain.hold.node import DELETED_NODE, RECLAIM_TAINTS, NodeState, node_state
from rules._drain.node import Node, NodeDrainState
from rules.decode import DecodeError, decode_model

_CACHE_SECONDS: Final = 4.0
"""Less than kubectl's retry interval, because a reclaimed node may have only 30 seconds left."""
_DRAIN_CACHE_SECONDS: Final = 2.0
_MAX_NODES: Final = 5000


class _Read(NamedTuple):
    began: float
    state: NodeState


class NodeReader:
    def __init__(self, cluster: Cluster, reclaim_taints: Collection[str] = RECLAIM_TAINTS) -> None:
        self._cluster = cluster
        self._reclaim_taints = reclaim_taints
        self._last_reads: TTLCache[str, _Read] = TTLCache(_MAX_NODES, _CACHE_SECONDS, monotonic)
        self._locks = KeyedLocks()

    async def get(self, name: str, now: datetime) -> NodeState:
        """Return a recent state of the node. One that releases its pods is never a cached one."""
        last = self._last_reads.get(name)
        if last and last.state.release_cause(now):
            return await self.read(name)  # a read in flight could not answer, so do not wait for it
        return await self._get(name, lambda read: not read.state.release_cause(now))

    async def drain_state(self, name: str) -> NodeDrainState | None:
        """Return who drains the node, or None if it cannot be read."""
        return (await self.get_for_drain(name)).drain

    async def get_for_drain(self, name: str) -> NodeState:
        """Return a state of the node that is recent enough to tell whether it is being drained.

        "Not drained" is never a cached answer: it would miss a drain that has just begun.
        """
        return await self._get(name, _shows_current_drain)

    async def read(self, name: str) -> NodeState:
        """Return the node's state by a read that begins after this call."""
        if not name:
            return NodeState()
        began = monotonic()
        state = await self._request(name)
        last = self._last_reads.get(name)
        if last is None or last.began <= began:
            self._last_reads[name] = _Read(began, state)
        return state

    async def _get(self, name: str, is_reusable: Callable[[_Read], bool]) -> NodeState:
        asked = monotonic()
        if (last := self._last_reads.get(name)) and is_reusable(last):
            return last.state
        async with self._locks[name]:  # a drain asks for all pods of a node at once
            if (last := self._last_reads.get(name)) and (last.began > asked or is_reusable(last)):
                return last.state
            return await self.read(name)

    async def _request(self, name: str) -> NodeState:
        try:
            node = decode_model(Node, await self._cluster.get(NODES, Key("", name)))
        except NotFound:
            return DELETED_NODE
        except ClusterFailure as failure:
            return NodeState() if is_refusal_final(failure) else NodeState(read_error=str(failure))
        except DecodeError as error:
            return NodeState(read_error=str(error))
        return node_state(node, self._reclaim_taints)


def _shows_current_drain(read: _Read) -> bool:
    return read.state.is_drained and monotonic() - read.began < _DRAIN_CACHE_SECONDS
