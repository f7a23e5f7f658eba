"""Finds out why a replacement is missing or unready, in Kubernetes' own words.

The pod's status gives the cause if it has a message. Otherwise the last Warning Event does, of the
pod or of the owner that fails to create it. A cause is only shown, and decides nothing.
"""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import aclosing, suppress
from dataclasses import dataclass
from functools import partial
from time import monotonic
from typing import Final

from cachetools import TTLCache

from cluster._caches.store import decode_metadata
from cluster.client import Cluster
from cluster.failures import ClusterFailure
from cluster.key import Key
from cluster.resources import EVENTS, PODS
from rules._model_parts.pod_parts import StatusWithConditions
from rules._text.texts import printable, truncate
from rules._text.times import ZERO
from rules.api import ApiType, ConditionStatus, OwnerReference, Time
from rules.decode import DecodeError, Encoded, decode

_FIRST_READ_SECONDS: Final = 5.0
"""A pod that starts sooner costs no request. Each read doubles this, until the pod changes."""
_TIMEOUT_SECONDS: Final = 3.0
"""The workload's turns wait for the read."""
_FORGET_SECONDS: Final = 60.0
_MAX_SUBJECTS: Final = 4096
_MAX_LENGTH: Final = 400
"""Leaves room for the limit in a hold's message."""
_WARNINGS: Final = "type=Warning,reason!=FailedScheduling"
"""The status has the scheduler's message for as long as it applies."""


class _Explanation(ApiType):
    reason: str = ""
    message: str = ""


class _ContainerState(ApiType):
    waiting: _Explanation | None = None
    terminated: _Explanation | None = None


class _ContainerStatus(ApiType):
    name: str = ""
    ready: bool = False
    state: _ContainerState = _ContainerState()


class _PodStatus(StatusWithConditions):
    message: str = ""
    init_container_statuses: tuple[_ContainerStatus, ...] = ()
    container_statuses: tuple[_ContainerStatus, ...] = ()


class _Pod(ApiType):
    status: _PodStatus = _PodStatus()


class _Event(ApiType):
    message: str = ""
    last_timestamp: Time | None = None


@dataclass
class _Known:
    due: float
    interval: float = _FIRST_READ_SECONDS
    cause: str = ""


class ReplacementCauses:
    """Reads an object only once it has been asked about it for a few seconds."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._known: TTLCache[str, _Known] = TTLCache(_MAX_SUBJECTS, _FORGET_SECONDS, monotonic)
        self._surge_errors: TTLCache[Key, str] = TTLCache(_MAX_SUBJECTS, _FORGET_SECONDS, monotonic)

    def note_surge_error(self, workload: Key, error: str) -> None:
        """Record why the extra pod of a surge cannot be created, or "" if nothing prevents it."""
        self._surge_errors[workload] = truncate(printable(error), _MAX_LENGTH)

    def of_surge(self, workload: Key) -> str:
        """Only surge knows whether it has asked for its extra pod yet, so this reads nothing."""
        return self._surge_errors.get(workload, "")

    async def of_unready_pod(self, key: Key, uid: str) -> str:
        return await self._recall(uid, key.name, partial(self._read_pod, key, uid))

    async def of_missing_pod(self, namespace: str, owner: OwnerReference) -> str:
        read = partial(self._read_last_warning, namespace, owner.uid)
        return await self._recall(owner.uid, f"{owner.kind} {owner.name}", read)

    def on_pod_event(self, document: Encoded) -> None:
        if self._known and (known := self._known.get(decode_metadata(document).uid)):
            known.interval = _FIRST_READ_SECONDS
            known.due = min(known.due, monotonic() + known.interval)

    async def _recall(self, uid: str, name: str, read: Callable[[], Awaitable[str]]) -> str:
        now = monotonic()
        known = self._known[uid] = self._known.get(uid) or _Known(now + _FIRST_READ_SECONDS)
        if now >= known.due:
            known.interval *= 2
            known.due = now + known.interval
            with suppress(ClusterFailure, DecodeError, TimeoutError):
                known.cause = await asyncio.wait_for(read(), _TIMEOUT_SECONDS)
        return known.cause and truncate(printable(f"{name}: {known.cause}"), _MAX_LENGTH)

    async def _read_pod(self, key: Key, uid: str) -> str:
        found = _explain(decode(_Pod, await self._cluster.get(PODS, key)).status)
        message = found.message or await self._read_last_warning(key.namespace, uid)
        return ": ".join(filter(None, (found.reason, message)))

    async def _read_last_warning(self, namespace: str, uid: str) -> str:
        """Read only the first page, because a tenant can create any number of Events."""
        fields = f"involvedObject.uid={uid},{_WARNINGS}"
        pages = self._cluster.encoded_pages(EVENTS, namespace, fields=fields)
        try:
            async with aclosing(pages):
                page = await anext(pages)
        except ClusterFailure as failure:
            return f"cannot read its Events: {failure.explanation}"
        events = (decode(_Event, item) for item in page.items)
        last = max(events, key=lambda event: event.last_timestamp or ZERO, default=None)
        return f"last warning: {last.message}" if last else ""


def _explain(status: _PodStatus) -> _Explanation:
    """Describe the first step of the pod's start that is not done."""
    if status.message:  # the kubelet has rejected or evicted the pod
        return _Explanation(message=status.message)
    for container in status.init_container_statuses:
        if not container.ready:
            return _explain_container(f"init container {container.name}", container.state)
    for container in status.container_statuses:
        if not container.ready:
            return _explain_container(f"container {container.name}", container.state)
    unmet = (each for each in status.conditions if each.status == ConditionStatus.FALSE)
    return _Explanation(message=next((each.message for each in unmet if each.message), ""))


def _explain_container(name: str, state: _ContainerState) -> _Explanation:
    if ended := state.terminated:
        return _Explanation(f"{name} has exited ({ended.reason})", ended.message)
    return state.waiting or _Explanation(f"{name} is running, but not ready")
