"""A simulated API server in virtual time, and each process's link to it.

The store validates every write as the webhook would. This module adds resource versions, watches,
Leases and a clock that can jump. A link adds latency, lost responses and stalled watches.
"""

import asyncio
import random
from bisect import bisect_right
from collections import defaultdict
from collections.abc import AsyncGenerator, Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from datetime import timedelta
from email.utils import format_datetime
from functools import cached_property, lru_cache
from typing import Any, Final, NamedTuple

import msgspec
from msgspec import Raw

from cluster.client import WatchEvent
from cluster.connection.server_time import ServerTime
from cluster.failures import (
    Conflict,
    NotFound,
    Rejected,
    TooManyRequests,
    TooManyRequestsCause,
    Unreachable,
    WatchStalled,
)
from cluster.leases.controller_lease import PAUSED
from cluster.resources import LEASES, Resource
from cluster.responses.listing import ListQuery
from controller.eviction.ownership import EVICTOR_MANAGER
from controller.eviction.planning.writes import EVICTION_REQUESTS, EVICTIONS, Write
from drain.objects.key import Key
from tests.builders.served_objects import NAMESPACE, Document
from tests.fakes.api_store import START, Store
from tests.fakes.lists import FakeLists, Listed
from tests.fakes.steady_connection import SteadyConnection

PODS: Final = "pods"
_BOOKMARK_SECONDS: Final = 60.0
"""The time between two bookmarks of a watch. API servers send one every minute."""
_SILENT_SECONDS: Final = 150.0
"""The client's timeout for a watch without events."""
_WATCH_SECONDS: Final = 300.0
CALL_SECONDS: Final = 10.0
"""The client's timeout for a call that hangs."""


class _Event(NamedTuple):
    version: int
    type: str
    object: Raw


@lru_cache(maxsize=1)
def _date_header(seconds: int) -> str:
    return format_datetime(START + timedelta(seconds=seconds), usegmt=True)


def _wake(waiter: asyncio.Future[None]) -> None:
    if not waiter.done():
        waiter.set_result(None)


class World:
    """The API server."""

    def __init__(self, chance: random.Random) -> None:
        self.chance = chance
        self.store = Store()
        self.jumped = timedelta()
        """By how much its clock has been set ahead so far."""
        self.version = 1
        self.leases: dict[Key, Document] = {}
        self.is_budget_open = True
        self.read_seconds: float | None = None
        """How long each GET takes. None is a short, random time, as for every other call."""
        self.grace: Callable[[], timedelta] = lambda: timedelta(seconds=chance.choice([0, 1, 30]))
        self.changed: Callable[[str, Document | None, Document | None], None] = lambda *_: None
        """Called for every change, with the resource and the old and new object."""
        self.refused: Callable[[Write, list[str]], None] = lambda *_: None
        """Called for every write of a controller that admission denies."""
        self.called: Callable[[], None] = lambda: None
        """Called for every write of a controller, and every eviction that it makes."""
        self._known: dict[str, dict[str, tuple[bytes, Document]]] = {
            PODS: {},
            EVICTIONS: {},
            EVICTION_REQUESTS: {},
        }
        self._events: dict[str, list[_Event]] = {name: [] for name in self._known}
        self._waiters: dict[str, list[asyncio.Future[None]]] = defaultdict(list)

    @property
    def seconds(self) -> float:
        """The monotonic time, which clock jumps do not affect."""
        return self._loop.time()

    @cached_property
    def _loop(self) -> asyncio.AbstractEventLoop:
        return asyncio.get_running_loop()

    @contextmanager
    def change(self, resource: str = "", name: str = "") -> Iterator[Store]:
        """Yield the store at this moment, and then give each changed object a version and an event.

        Name the object if only one changes. That saves comparing all the others.
        """
        self.store.now = START + timedelta(seconds=self.seconds) + self.jumped
        try:
            yield self.store
        finally:
            if name:
                self._record(resource, name)
            else:
                self._record_all()

    def _stored(self, resource: str) -> dict[str, Document]:
        return self.store.pods if resource == PODS else self.store.stored[resource]

    def _record_all(self) -> None:
        for resource, known in self._known.items():
            for name in [*(known | self._stored(resource))]:
                self._record(resource, name)

    def _record(self, resource: str, name: str) -> None:
        known, now = self._known[resource], self._stored(resource).get(name)
        kept, before = known.get(name, (b"", None))
        if before and (now is None or now["metadata"]["uid"] != before["metadata"]["uid"]):
            del known[name]
            self._append(resource, "DELETED", before)
            self.changed(resource, before, None)
            before = None
        if now is not None and (content := msgspec.json.encode(now)) != kept:
            type_ = "MODIFIED" if before else "ADDED"
            after = self._append(resource, type_, msgspec.json.decode(content))
            known[name] = (content, after)
            self.changed(resource, before, after)

    def _append(self, resource: str, type_: str, document: Document) -> Document:
        self.version += 1
        metadata = document["metadata"] | {"resourceVersion": str(self.version)}
        document = {**document, "metadata": metadata}
        self._events[resource].append(
            _Event(self.version, type_, Raw(msgspec.json.encode(document)))
        )
        for waiter in self._waiters[resource]:
            _wake(waiter)
        return document

    # --- what is asked --------------------------------------------------------------------------

    def listed(self, resource: str) -> list[Document]:
        if resource not in self._known:
            raise NotFound(f"{resource} is not served")
        return [document for _, document in self._known[resource].values()]

    def events_after(self, resource: str, version: int) -> list[_Event]:
        events = self._events[resource]
        return events[bisect_right(events, version, key=lambda event: event.version) :]

    async def news(self, resource: str, seconds: float) -> None:
        """Return when an object of the resource changes, or after ``seconds``."""
        waiter = self._loop.create_future()
        timer = self._loop.call_later(seconds, _wake, waiter)
        self._waiters[resource].append(waiter)
        try:
            await waiter
        finally:
            timer.cancel()
            self._waiters[resource].remove(waiter)

    def find(self, resource: str, name: str) -> Document:
        if resource == LEASES.name:
            found = next((each for key, each in self.leases.items() if key.name == name), None)
        else:
            found = self._known.get(resource, {}).get(name, (b"", None))[1]
        if found is None:
            raise NotFound(f"{resource} {name} not found")
        return found

    def apply(self, write: Write, manager: str) -> Document:
        self.called()
        metadata = dict(write.apply["metadata"])
        wanted = metadata.pop("resourceVersion", None)
        before = self._known[write.resource].get(write.key.name, (b"", None))[1]
        if wanted is not None and (not before or before["metadata"]["resourceVersion"] != wanted):
            raise Conflict("the object has been modified")
        if "uid" in metadata and (not before or before["metadata"]["uid"] != metadata["uid"]):
            raise Conflict("uid mismatch")
        if before is None and write.subresource:
            raise NotFound("there is no such object")
        bare = replace(write, apply={**write.apply, "metadata": metadata})
        with self.change(write.resource, write.key.name) as store:
            if manager in (EVICTOR_MANAGER, "usher-wait"):
                (entry,) = bare.apply["status"]["responders"]
                verdict = store.report(bare.key.name, entry["name"], entry)
            else:
                verdict = store.apply(bare, manager)
        if not verdict.allowed:
            self.refused(write, [f"{each.rule}: {each.error}" for each in verdict.denied])
            raise Rejected("admission refuses it")
        return self.find(write.resource, write.key.name)

    def evict(self, pod: Key, uid: str) -> None:
        self.called()
        found = self.store.pods.get(pod.name)
        if found is None:
            raise NotFound("there is no such pod")
        if found["metadata"]["uid"] != uid:
            raise Conflict("the pod has another UID")
        if not self.is_budget_open:
            raise TooManyRequests(
                "a budget needs it", retry_after=10.0, source=TooManyRequestsCause.BUDGET
            )
        self.end_pod(pod.name, self.grace())

    def end_pod(self, name: str, grace: timedelta) -> None:
        """Delete a pod. It disappears after its grace period."""
        with self.change(PODS, name) as store:
            store.delete_pod(name, grace)
        uid = self.store.pods[name]["metadata"]["uid"]
        self._loop.call_later(grace.total_seconds(), self._remove_pod, name, uid)

    def _remove_pod(self, name: str, uid: str) -> None:
        found = self.store.pods.get(name)
        if found is not None and found["metadata"]["uid"] == uid:
            with self.change(PODS, name) as store:
                store.remove_pod(name)

    def delete(self, resource: str, name: str, uid: str, version: str) -> None:
        self.called()
        metadata = self.find(resource, name)["metadata"]
        if metadata["uid"] != uid or version not in ("", metadata["resourceVersion"]):
            raise Conflict("the object has been modified")
        with self.change(resource, name) as store:
            if resource == EVICTION_REQUESTS:
                store.delete_request(name, held=False)
            else:
                store.delete_eviction(name)

    def pause(self, reason: str | None) -> bool:
        """Pause or resume the leader. Return False if there is no Lease."""
        for key, lease in self.leases.items():
            metadata = lease["metadata"]
            annotations = {**metadata.get("annotations", {}), PAUSED: reason}
            if reason is None:
                del annotations[PAUSED]
            self.put_lease(
                key, {**lease, "metadata": metadata | {"annotations": annotations}}, is_new=False
            )
        return bool(self.leases)

    def put_lease(self, key: Key, document: Document, *, is_new: bool) -> Document:
        stored = self.leases.get(key)
        if (stored is None) != is_new:
            raise Conflict("the Lease exists") if is_new else NotFound("there is no such Lease")
        if stored and stored["metadata"]["resourceVersion"] != document["metadata"].get(
            "resourceVersion"
        ):
            raise Conflict("the Lease has been modified")
        self.version += 1
        metadata = document["metadata"] | {"resourceVersion": str(self.version), "uid": "lease"}
        self.leases[key] = {**document, "metadata": metadata}
        return self.leases[key]


class Link(SteadyConnection, FakeLists):
    """One process's link to the API server. It has the used part of ``cluster.client.Cluster``."""

    def __init__(self, world: World, loss: float) -> None:
        """``loss`` is the fraction of calls that get no response, applied or not."""
        self._world = world
        self._loss = loss
        self.time = ServerTime()
        self.deaf_until = dict.fromkeys((PODS, EVICTIONS, EVICTION_REQUESTS), 0.0)
        """Resource → the time until which its watches stay open but deliver nothing."""
        self.cut_until = 0.0
        """The time until which no call gets through. It is infinite after a crash."""

    @property
    def clock_ahead(self) -> timedelta:
        return timedelta()

    async def _call[ResultT](
        self, work: Callable[[], ResultT], seconds: float | None = None
    ) -> ResultT:
        chance, world = self._world.chance, self._world
        asked = world.seconds
        await asyncio.sleep(seconds / 2 if seconds else chance.uniform(0.001, 0.05))
        if self.cut_until:
            await self._hang_while_cut(asked)
        is_lost = chance.random() < self._loss
        if is_lost and chance.random() < 0.5:
            raise Unreachable("the request was lost")
        date = _date_header(int(world.seconds + world.jumped.total_seconds() + self._error()))
        try:
            return work()
        finally:
            await asyncio.sleep(seconds / 2 if seconds else chance.choice([0.001, 0.02, 0.3]))
            if is_lost or world.seconds < self.cut_until:
                raise Unreachable("the answer was lost")
            self.time.record_date_header(date, asked, world.seconds)

    def _error(self) -> float:
        """Return the seconds by which the next Date header is ahead."""
        return 0

    async def _hang_while_cut(self, asked: float) -> None:
        left = self.cut_until - self._world.seconds
        if left > 0:
            await asyncio.sleep(min(left, CALL_SECONDS))
        if self._world.seconds - asked >= CALL_SECONDS:
            raise Unreachable("there was no answer in time")

    # --- reading --------------------------------------------------------------------------------

    async def get(self, resource: Resource, key: Key, **_: bool) -> Document:
        world = self._world
        return await self._call(lambda: world.find(resource.name, key.name), world.read_seconds)

    async def version(self, resource: Resource) -> str:
        del resource
        return await self._call(lambda: str(self._world.version))

    async def answer_list(self, query: ListQuery) -> Listed:
        assert query.namespace in ("", NAMESPACE)
        assert query.selector == ""
        world = self._world
        return await self._call(
            lambda: Listed(world.listed(query.resource.name), str(world.version))
        )

    async def watch(
        self, resource: Resource, version: str, opened: Callable[[], None], **_: str
    ) -> AsyncGenerator[WatchEvent]:
        world, name = self._world, resource.name
        await self._call(lambda: None)
        opened()
        begun = heard = world.seconds
        seen = int(version)
        while world.seconds < begun + _WATCH_SECONDS:
            if world.seconds - heard > _SILENT_SECONDS:
                raise WatchStalled("the watch has outlasted its timeout")
            deaf = max(self.deaf_until[name], self.cut_until) - world.seconds
            if deaf > 0:
                await asyncio.sleep(min(deaf, _SILENT_SECONDS / 3))
                continue
            for event in world.events_after(name, seen):
                seen, heard = event.version, world.seconds
                yield WatchEvent(event.type, event.object)
            if world.seconds - heard >= _BOOKMARK_SECONDS:
                heard = world.seconds
                bookmark = {"metadata": {"resourceVersion": str(world.version)}}
                seen = world.version
                yield WatchEvent("BOOKMARK", bookmark)
            if not world.events_after(name, seen):
                await world.news(name, heard + _BOOKMARK_SECONDS + 0.001 - world.seconds)
            if world.events_after(name, seen):
                await asyncio.sleep(world.chance.choice([0.001, 0.02, 0.5]))

    # --- writing --------------------------------------------------------------------------------

    async def apply(
        self,
        resource: Resource,
        key: Key,
        document: Mapping[str, Any],
        *,
        subresource: str = "",
        manager: str,
    ) -> Document:
        write = Write(resource.name, key, document, subresource)
        return await self._call(lambda: self._world.apply(write, manager))

    async def create(self, resource: Resource, namespace: str, document: Document) -> Document:
        key = Key(namespace, document["metadata"]["name"])
        assert resource == LEASES
        return await self._call(lambda: self._world.put_lease(key, document, is_new=True))

    async def replace(self, resource: Resource, key: Key, document: Document) -> Document:
        assert resource == LEASES
        return await self._call(lambda: self._world.put_lease(key, document, is_new=False))

    async def delete(self, resource: Resource, key: Key, uid: str, version: str = "") -> None:
        await self._call(lambda: self._world.delete(resource.name, key.name, uid, version))

    async def evict(self, pod: Key, uid: str, _options: Any = None, **_: Any) -> None:
        await self._call(lambda: self._world.evict(pod, uid))
