"""Stores the state of all surges in one ConfigMap.

Each write has a resource version precondition, so a former leader cannot overwrite its successor's
state. An annotation on the Deployment would not do: Kubernetes copies it to ReplicaSets, ``kubectl
rollout undo`` brings it back, and writing it needs permission to patch Deployments.
"""

import asyncio
from collections.abc import Iterator
from typing import Final

import msgspec
import structlog

from cluster.client import Cluster, Document
from cluster.failures import Conflict, NotFound
from cluster.key import Key
from cluster.resources import CONFIG_MAPS
from controller.surge.model import Surge
from rules.api import ApiType
from rules.decode import DecodeError, read

_log = structlog.get_logger()
_DESCRIPTION: Final = (
    "The original replica counts of Deployments whose pods are being replaced. "
    "Usher removes each entry after it restores the count."
)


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
        self._version = ""
        """Resource version of the ConfigMap; "" for none."""
        self._entries: dict[str, StoredSurge] = {}
        self._write_lock = asyncio.Lock()

    def __iter__(self) -> Iterator[tuple[str, StoredSurge]]:
        return iter(tuple(self._entries.items()))

    def get(self, uid: str) -> Surge | None:
        """Return the stored surge of the Deployment with that UID."""
        entry = self._entries.get(uid)
        return entry.surge if entry else None

    async def load(self) -> None:
        """Read the ConfigMap. Raises ClusterFailure."""
        try:
            config_map = await self._cluster.get(CONFIG_MAPS, self._key)
        except NotFound:
            config_map = {"metadata": {"resourceVersion": ""}}
        self._version = config_map["metadata"]["resourceVersion"]
        self._entries = dict(self._decode_entries(config_map.get("data") or {}))

    def _decode_entries(self, data: dict[str, str]) -> Iterator[tuple[str, StoredSurge]]:
        for uid, text in data.items():
            try:
                yield uid, read(StoredSurge, text.encode())
            except DecodeError as error:
                where = f"{self._key.namespace}/{self._key.name}"
                _log.error(
                    "ignoring an invalid surge entry", config_map=where, text=text, error=str(error)
                )

    async def save(self, uid: str, deployment: Key, surge: Surge | None) -> None:
        """Store ``surge``, or delete the entry if it is None. Raises ClusterFailure."""
        async with self._write_lock:
            entries = {key: value for key, value in self._entries.items() if key != uid}
            if surge is not None:
                entries[uid] = StoredSurge(deployment.namespace, deployment.name, surge)
            try:
                written = await self._write(entries)
            except Conflict:
                await self.load()
                raise
            except NotFound:
                self._version = ""  # the ConfigMap was deleted; the retry creates it
                raise
            self._version = written["metadata"]["resourceVersion"]
            self._entries = entries

    async def _write(self, entries: dict[str, StoredSurge]) -> Document:
        metadata = {"name": self._key.name, "namespace": self._key.namespace}
        document: Document = {
            "apiVersion": "v1",
            "kind": "ConfigMap",
            "metadata": metadata | {"annotations": {"kubernetes.io/description": _DESCRIPTION}},
            "data": {uid: msgspec.json.encode(each).decode() for uid, each in entries.items()},
        }
        if not self._version:
            return await self._cluster.create(CONFIG_MAPS, self._key.namespace, document)
        document["metadata"]["resourceVersion"] = self._version
        return await self._cluster.replace(CONFIG_MAPS, self._key, document)
