"""A server's one reader of nodes. A watch would cache every node for the sake of a few."""

from collections.abc import Callable, Collection, Iterator
from datetime import datetime, timedelta
from time import monotonic
from typing import Final, NamedTuple

import structlog
from cachetools import TTLCache

from cluster.caches.keyed_locks import KeyedLocks
from cluster.client import Cluster, Document
from cluster.failures import ClusterFailure, Forbidden, NotFound
from cluster.resources import NODES
from cluster.responses.missing_permissions import is_refusal_final
from drain.hold.node import DELETED_NODE, TOLERATE_ALL, NodeState, node_state
from drain.objects.key import Key
from drain.objects.node import Node, NodeDrainState
from drain.objects.tolerations import Toleration
from rules.model.decode import DecodeError, decode_model
from rules.model.lifecycle.states import CLOCK_SKEW
from rules.rule_parts.installation import RECLAIM_TAINTS
from rules.text.times import ZERO, parse_time

LABEL_SECONDS: Final = 300.0
"""For how long a node's labels are used. No read is kept for longer."""
_CACHE_SECONDS: Final = 4.0
"""Less than kubectl's retry interval, because a reclaimed node may have only 30 seconds left."""
_DRAIN_CACHE_SECONDS: Final = 2.0
_MAX_NODES: Final = 5000
_CORDON_FIELD: Final = ("f:spec", "f:unschedulable")
_READY_FIELD: Final = ("f:status", "f:conditions", 'k:{"type":"Ready"}', "f:lastTransitionTime")

_log = structlog.get_logger()


class _Read(NamedTuple):
    began: float
    ended: float
    state: NodeState
    failure: ClusterFailure | DecodeError | None

    @property
    def age(self) -> float:
        return monotonic() - self.ended


class NodeReader:
    """Keeps the last read of each node. Each method says how old a read it accepts.

    Only :meth:`require` raises. The others return an unknown state if the read fails.
    """

    def __init__(self, cluster: Cluster, reclaim_taints: Collection[str] = RECLAIM_TAINTS) -> None:
        self._cluster = cluster
        self._reclaim_taints = reclaim_taints
        self._last_reads: TTLCache[str, _Read] = TTLCache(_MAX_NODES, LABEL_SECONDS, monotonic)
        self._locks = KeyedLocks()
        self._has_warned = False

    async def get(self, name: str, now: datetime) -> NodeState:
        """Return a recent state of the node. One that releases its pods is never a cached one."""

        def is_reusable(read: _Read) -> bool:
            return read.age < _CACHE_SECONDS and not read.state.release_cause(now)

        last = self._last_reads.get(name)
        if last and last.age < _CACHE_SECONDS and last.state.release_cause(now):
            return await self.read(name)  # a read in flight could not answer, so do not wait for it
        return (await self._get(name, is_reusable)).state

    async def drain_state(self, name: str) -> NodeDrainState | None:
        """Return who has cordoned the node, or None if it cannot be read."""
        return (await self.get_for_drain(name)).drain

    async def get_for_drain(
        self, name: str, tolerations: Collection[Toleration] = TOLERATE_ALL
    ) -> NodeState:
        """Return a state of the node that is recent enough to tell whether it is being drained.

        "Not drained" is never a cached answer: it would miss a drain that has just begun.
        """

        def is_reusable(read: _Read) -> bool:
            is_recent = monotonic() - read.began < _DRAIN_CACHE_SECONDS
            return is_recent and read.state.is_drained_for(tolerations)

        return (await self._get(name, is_reusable)).state

    async def read(self, name: str) -> NodeState:
        """Return the node's state by a read that begins after this call."""
        return (await self._read(name)).state

    async def require(self, name: str, max_age: float = 0) -> NodeState:
        """Return a state that is at most ``max_age`` seconds old, by default an uncached one.

        Raises ClusterFailure and DecodeError. Of the failures, only a final refusal is reused.
        """

        def is_reusable(read: _Read) -> bool:
            if read.failure is None:
                return read.age < max_age
            return is_refusal_final(read.failure) and read.age < min(max_age, _CACHE_SECONDS)

        read = await (self._get(name, is_reusable) if max_age else self._read(name))
        if read.failure is not None:
            raise read.failure.with_traceback(None)  # or each caller would add to it
        return read.state

    async def _get(self, name: str, is_reusable: Callable[[_Read], bool]) -> _Read:
        asked = monotonic()
        if (last := self._last_reads.get(name)) and is_reusable(last):
            return last
        async with self._locks[name]:  # a drain asks for all pods of a node at once
            if (last := self._last_reads.get(name)) and (last.began > asked or is_reusable(last)):
                return last
            return await self._read(name)

    async def _read(self, name: str) -> _Read:
        began, failure = monotonic(), None
        try:
            state = await self._request(name) if name else NodeState()
        except (ClusterFailure, DecodeError) as error:
            state = NodeState(read_error=str(error))
            self._report_missing_permission(error)
            failure = error.with_traceback(None)  # the cache must not keep the request's frames
        read, last = _Read(began, monotonic(), state, failure), self._last_reads.get(name)
        if last is None or last.began <= began:
            self._last_reads[name] = read
        return read

    def _report_missing_permission(self, error: Exception) -> None:
        """Most callers get only an unknown state, so nothing else would name the permission."""
        if isinstance(error, Forbidden) and is_refusal_final(error) and not self._has_warned:
            _log.warning("cannot read nodes", error=error.explanation)
            self._has_warned = True

    async def _request(self, name: str) -> NodeState:
        try:
            document = await self._cluster.get(NODES, Key("", name))
        except NotFound:
            return DELETED_NODE
        state = node_state(decode_model(Node, document), self._reclaim_taints)
        since = state.not_ready_since
        return state._replace(
            not_ready_since=since
            and _checked_transition(document, since, self._cluster.time.now()),
            cordon_time=min(_write_times(document, _CORDON_FIELD), default=ZERO),
        )


def _checked_transition(node: Document, stamp: datetime, now: datetime) -> datetime:
    """Return when ``Ready`` changed. Its ``stamp`` is by the clock of the machine that wrote it.

    The API server has stamped that write too. Either clock may be wrong, so the later time counts,
    unless it is in the future.
    """
    ready = next(each for each in node["status"]["conditions"] if each.get("type") == "Ready")
    written = min(_write_times(node, _READY_FIELD), default=None)
    if written is None or stamp == ZERO or not (heartbeat := ready.get("lastHeartbeatTime")):
        return stamp  # Kubernetes' own components set both timestamps
    if ready.get("status") == "False":
        # The kubelet repeats its report. Only the controller manager writes Unknown, and only once.
        written -= max(parse_time(heartbeat) - stamp, timedelta())
    return max((each for each in (stamp, written) if each < now + CLOCK_SKEW), default=stamp)


def _write_times(node: Document, field: tuple[str, ...]) -> Iterator[datetime]:
    """Yield when each manager of ``field`` last changed the node, by the API server's clock."""
    for entry in node.get("metadata", {}).get("managedFields", ()):
        owned = entry.get("fieldsV1", {})
        for name in field[:-1]:
            owned = owned.get(name, {})
        if "time" in entry and field[-1] in owned:
            yield parse_time(entry["time"])
