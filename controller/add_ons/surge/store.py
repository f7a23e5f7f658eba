"""Stores the state of all surges in one ConfigMap.

Each write has a resource version precondition, so a former leader cannot overwrite its successor's
state. An annotation on the Deployment would not do: Kubernetes copies it to ReplicaSets, ``kubectl
rollout undo`` brings it back, and writing it needs permission to patch Deployments.

Recent failures are in an annotation of the ConfigMap, because they outlast their surges.
"""

import asyncio
from collections.abc import Iterator
from datetime import datetime, timedelta
from typing import Final

import msgspec
import structlog

from cluster.client import Cluster, Document
from cluster.failures import Conflict, NotFound, Rejected
from cluster.reads import get_or_none
from cluster.resources import CONFIG_MAPS
from controller.add_ons.surge.model import ReplacementProblem, Surge
from drain.objects.key import Key
from rules.model.api import ApiType, Time
from rules.model.decode import DecodeError, read

_log = structlog.get_logger()
_DESCRIPTION: Final = (
    "The original replica counts of Deployments whose pods are being replaced. "
    "Usher removes each entry after it restores the count."
)
_FAILURES_ANNOTATION: Final = "usher.dev/surge-failures"
_FAILURE_LIFETIME: Final = timedelta(hours=1)
"""How long a timeout or a denial is remembered, so that the Deployment's other pods do not wait."""
_CHECK_INTERVAL: Final = timedelta(minutes=5)
"""How often to check that the ConfigMap exists while it has entries. Usher may not watch it."""
_MAX_FAILURES: Final = 200
_MAX_MESSAGE_BYTES: Final = 500
"""With :data:`_MAX_FAILURES`, stays within the API's limit of 256 KiB for annotations."""
_NAMESPACE_BYTES: Final = 128 * 1024
"""One namespace's share of the ConfigMap's 1 MiB, up to which it may start surges. Those that have
started may grow to twice as much, so that they can finish."""


class _StoredFailure(ApiType):
    revision: str
    time: Time
    problem: ReplacementProblem


class StoredSurge(ApiType):
    """One Deployment's entry in the ConfigMap."""

    namespace: str
    name: str
    surge: Surge


class SurgeStore:
    """The stored surges, by Deployment UID."""

    def __init__(self, cluster: Cluster, key: Key) -> None:
        """Store surges in the ConfigMap ``key``, which the first write creates."""
        self._cluster = cluster
        self._key = key
        self._metadata: Document = {}
        """The stored metadata, to which others may have added. Empty without a ConfigMap."""
        self._last_check: datetime | None = None
        """When the ConfigMap was last checked. None while it has no entries."""
        self._entries: dict[str, StoredSurge] = {}
        self._failures: dict[str, _StoredFailure] = {}
        self._write_lock = asyncio.Lock()
        self._unwritten: dict[str, StoredSurge | None] = {}
        """The changes whose callers wait for the lock. Its next holder writes them all."""

    def __iter__(self) -> Iterator[tuple[str, StoredSurge]]:
        return iter(tuple(self._entries.items()))

    def get_in(self, namespace: str, uid: str) -> Surge | None:
        """Return a Deployment's stored surge. A UID in an owner reference may have been copied."""
        entry = self._entries.get(uid)
        return entry.surge if entry and entry.namespace == namespace else None

    def last_failure(self, uid: str, revision: str) -> ReplacementProblem | None:
        """Return the Deployment's recent failure, unless its pod template has changed since."""
        failure = self._failures.get(uid)
        is_current = failure and failure.revision == revision and self._is_recent(failure)
        return failure.problem if failure and is_current else None

    def _is_recent(self, failure: _StoredFailure) -> bool:
        return self._cluster.time.now() - failure.time < _FAILURE_LIFETIME

    async def load(self) -> None:
        """Read the ConfigMap. Raises ClusterFailure."""
        config_map = await get_or_none(self._cluster, CONFIG_MAPS, self._key) or {}
        self._metadata = config_map.get("metadata", {})
        self._entries = dict(self._decode_entries(config_map.get("data") or {}))
        text = self._metadata.get("annotations", {}).get(_FAILURES_ANNOTATION, "{}")
        try:
            self._failures = read(dict[str, _StoredFailure], text.encode())
        except DecodeError as error:
            _log.error("ignoring invalid surge failures", text=text, error=str(error))
            self._failures = {}

    def _decode_entries(self, data: dict[str, str]) -> Iterator[tuple[str, StoredSurge]]:
        for uid, text in data.items():
            try:
                yield uid, read(StoredSurge, text.encode())
            except DecodeError as error:
                where = f"{self._key.namespace}/{self._key.name}"
                _log.error(
                    "ignoring an invalid surge entry", config_map=where, text=text, error=str(error)
                )

    async def restore_if_deleted(self) -> None:
        """Recreate the ConfigMap, or the next leader would undo no surge. Raises ClusterFailure."""
        now = self._cluster.time.now()
        self._last_check = (self._last_check or now) if self._entries else None
        if self._last_check is None or abs(now - self._last_check) < _CHECK_INTERVAL:
            return
        self._last_check = now
        async with self._write_lock:
            if await get_or_none(self._cluster, CONFIG_MAPS, self._key) is None:
                _log.warning("surge's ConfigMap was deleted; recreating it", name=self._key.name)
                self._metadata = {}
                await self._store(self._entries, self._failures)

    async def save(self, uid: str, deployment: Key, surge: Surge | None) -> None:
        """Store ``surge``, or delete the entry if it is None. Raises ClusterFailure."""
        entry = StoredSurge(deployment.namespace, deployment.name, surge) if surge else None
        if entry is not None:
            self._require_room(uid, entry)
        self._unwritten[uid] = entry
        try:
            async with self._write_lock:
                if uid in self._unwritten:
                    await self._write_changes()
        finally:
            self._unwritten.pop(uid, None)

    def _require_room(self, uid: str, entry: StoredSurge) -> None:
        """Keep one namespace from filling the ConfigMap, which would stop all others' surges."""
        sizes = {
            key: _size_of(each)
            for key, each in (self._entries | self._unwritten).items()
            if each and each.namespace == entry.namespace
        }
        limit = 2 * _NAMESPACE_BYTES if uid in sizes else _NAMESPACE_BYTES
        growth = _size_of(entry) - sizes.get(uid, 0)
        if growth > 0 and sum(sizes.values()) + growth > limit:
            raise Rejected(
                f"the surges of namespace {entry.namespace} have filled its share of the ConfigMap "
                f"{self._key.name}; waiting for some to end"
            )

    async def _write_changes(self) -> None:
        changes = self._unwritten.copy()
        entries = {uid: each for uid, each in (self._entries | changes).items() if each}
        await self._store(entries, self._failures)
        for uid in changes:
            self._unwritten.pop(uid, None)

    async def save_failure(self, uid: str, revision: str, problem: ReplacementProblem) -> None:
        """Remember a failure for an hour. Raises ClusterFailure."""
        text = "".join(each if each.isprintable() else " " for each in problem.message)
        message = text.encode()[:_MAX_MESSAGE_BYTES].decode(errors="ignore")
        failure = _StoredFailure(
            revision, self._cluster.time.now(), ReplacementProblem(problem.reason, message)
        )
        async with self._write_lock:
            others = {key: value for key, value in self._failures.items() if key != uid}
            await self._store(self._entries, others | {uid: failure})

    async def _store(
        self, entries: dict[str, StoredSurge], failures: dict[str, _StoredFailure]
    ) -> None:
        recent = [(uid, each) for uid, each in failures.items() if self._is_recent(each)]
        failures = dict(recent[-_MAX_FAILURES:])
        try:
            written = await self._write(entries, failures)
        except Conflict:
            await self.load()
            raise
        except NotFound:
            self._metadata = {}  # the ConfigMap was deleted; the retry creates it
            raise
        self._metadata = written["metadata"]
        self._entries, self._failures = entries, failures

    async def _write(
        self, entries: dict[str, StoredSurge], failures: dict[str, _StoredFailure]
    ) -> Document:
        metadata = dict(self._metadata or self._key._asdict())
        # With a UID, Kubernetes up to 1.33 reports a deleted object as a conflict, not as missing.
        metadata.pop("uid", None)
        annotations = metadata.get("annotations", {}) | {"kubernetes.io/description": _DESCRIPTION}
        annotations.pop(_FAILURES_ANNOTATION, None)
        if failures:
            annotations[_FAILURES_ANNOTATION] = msgspec.json.encode(failures).decode()
        document: Document = {
            "apiVersion": "v1",
            "kind": "ConfigMap",
            "metadata": metadata | {"annotations": annotations},
            "data": {uid: msgspec.json.encode(each).decode() for uid, each in entries.items()},
        }
        if not self._metadata:
            return await self._cluster.create(CONFIG_MAPS, self._key.namespace, document)
        return await self._cluster.replace(CONFIG_MAPS, self._key, document)


def _size_of(entry: StoredSurge) -> int:
    return len(msgspec.json.encode(entry))
