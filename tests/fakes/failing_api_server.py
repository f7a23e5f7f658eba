"""An API server for the controller's loop, on which any request may fail."""

import asyncio
import json
from collections.abc import Callable, Mapping
from typing import Any

from cluster.connection.server_time import ServerTime
from cluster.failures import ClusterFailure, Conflict, NotFound
from cluster.resources import PODS as PODS_RESOURCE
from cluster.resources import Resource
from cluster.responses.listing import ListQuery
from controller.eviction.planning.writes import Write
from drain.objects.key import Key
from rules.model.api import EVICTOR
from tests.builders.served_objects import Document
from tests.fakes.api_store import Store
from tests.fakes.lists import FakeLists, Listed


class Model(FakeLists):
    """An API server on the model store; with ``fail`` a request fails before or after it works."""

    def __init__(self, store: Store, fail: Callable[[], ClusterFailure | None]) -> None:
        self.store = store
        self._fail = fail
        self.time = ServerTime()
        self.evicted: list[str] = []
        self.writes = 0
        self._versions: dict[tuple[str, str], tuple[str, int]] = {}

    async def apply(
        self,
        resource: Resource,
        key: Key,
        document: Mapping[str, Any],
        *,
        subresource: str,
        manager: str,
    ) -> Document:
        await self._work()
        self.writes += 1
        metadata = dict(document["metadata"])
        wanted = metadata.pop("resourceVersion", None)
        if wanted not in (None, self._version(resource.name, key.name)):
            raise Conflict("it has changed")
        write = Write(resource.name, key, {**document, "metadata": metadata}, subresource)
        if manager == "usher-evictor":
            self._report(write)
        else:
            assert self.store.apply(write).violations == ()
        await self._work()
        return self.document(resource.name, key.name)

    def _report(self, write: Write) -> None:
        (entry,) = write.apply["status"]["responders"]
        assert self.store.report(write.key.name, EVICTOR, entry).allowed

    async def evict(self, pod: Key, uid: str, _options: Any = None, **_: Any) -> None:
        await self._work()
        found = self.store.pods.get(pod.name)
        if found is None or found["metadata"]["uid"] != uid:
            raise NotFound("no such pod")
        self.store.remove_pod(pod.name)
        self.evicted.append(pod.name)
        await self._work()

    async def _work(self) -> None:
        await asyncio.sleep(0)
        if failure := self._fail():
            raise failure

    async def get(self, resource: Resource, key: Key) -> Document:
        await self._work()
        if resource == PODS_RESOURCE:
            if key.name not in self.store.pods:
                raise NotFound("no such pod")
            return self.store.pods[key.name]
        if key.name not in self.store.stored[resource.name]:
            raise NotFound("no such object")
        return self.document(resource.name, key.name)

    async def answer_list(self, query: ListQuery) -> Listed:
        await self._work()
        resource = query.resource.name
        documents = [self.document(resource, name) for name in self.store.stored[resource]]
        return Listed(documents, str(self.store.version))

    def document(self, resource: str, name: str) -> Document:
        stored = self.store.stored[resource][name]
        metadata = stored["metadata"] | {"resourceVersion": self._version(resource, name)}
        return stored | {"metadata": metadata}

    def _version(self, resource: str, name: str) -> str:
        """The store's own version when this object was first seen as it is now."""
        content = json.dumps(self.store.stored[resource].get(name))
        known = self._versions.get((resource, name))
        if known is None or known[0] != content:
            known = self._versions[resource, name] = (content, self.store.version)
        return str(known[1])
