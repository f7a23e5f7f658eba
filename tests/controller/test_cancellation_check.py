"""Before a cancellation, the controller lists the requests if its cache may have missed one."""

from collections.abc import Mapping
from typing import Any, Final

import pytest

from cluster.caches.store import build_cache_entry
from cluster.failures import NotFound
from cluster.resources import EVICTION_REQUESTS, PODS
from cluster.responses.listing import ListQuery
from controller.eviction.caches import InformerCaches, request_cache_entry
from controller.eviction.planning.assumptions import RequestIsInactive
from controller.eviction.verification import AssumptionVerifier, StaleCacheError
from drain.objects.key import Key
from rules.model.api import PodReference
from tests.builders.served_objects import NAMESPACE, pod, request, target_of
from tests.e2e.api import Object
from tests.fakes.lists import FakeLists, Listed

CREATED: Final = "2026-07-01T12:00:00Z"
TARGET: Final = target_of(pod("db-0", 1))
POD: Final = PodReference(**TARGET["pod"])


class Server(FakeLists):
    """What is stored: requests by name."""

    def __init__(self, *stored: Object) -> None:
        self.stored = {each["metadata"]["name"]: each for each in stored}
        self.lists = 0

    async def get(self, resource: Any, key: Key) -> Object:
        assert resource == EVICTION_REQUESTS
        try:
            return self.stored[key.name]
        except KeyError:
            raise NotFound("not found") from None

    async def answer_list(self, query: ListQuery) -> Listed:
        assert query == ListQuery(EVICTION_REQUESTS, NAMESPACE)
        self.lists += 1
        return Listed(self.stored.values(), "9")


def versioned_request(name: str, number: int, version: int, intent: str = "Eviction") -> Object:
    document = request(name, TARGET, number, CREATED, f"{name}.acme.io/drain", intent)
    document["metadata"]["resourceVersion"] = str(version)
    return document


def is_inactive(document: Object) -> RequestIsInactive:
    return RequestIsInactive(document["metadata"]["name"], document["metadata"]["uid"], POD)


class Scene:
    """A cache whose watch has reached version 5, and which stores what is read."""

    def __init__(self, server: Server) -> None:
        self.view = InformerCaches()
        self.server: Any = server
        self.view.requests.advance_version(5)
        learn = {PODS.name: lambda _: None, EVICTION_REQUESTS.name: self.learn}
        self._verifier = AssumptionVerifier(self.server, self.view, learn, lambda: None)

    def learn(self, document: Mapping[str, Any]) -> None:
        self.view.requests.cache_response(
            build_cache_entry(document, request_cache_entry(document))
        )

    def told(self, document: Object) -> None:
        self.view.requests.put(build_cache_entry(document, request_cache_entry(document)))

    async def proves(self, claim: RequestIsInactive) -> bool:
        try:
            await self._verifier.verify(NAMESPACE, [claim])
        except StaleCacheError:
            return False
        return True


@pytest.mark.parametrize("version", [5, 6])
@pytest.mark.parametrize("is_gone", [False, True])
async def test_withdrawal_that_the_watch_has_not_yet_delivered_is_confirmed_by_listing_requests(
    version: int, *, is_gone: bool
) -> None:
    """Version 6 comes from a write's response, ahead of the watch. Version 5 is from the watch."""
    mine, other = (
        versioned_request("mine", 2, version, "Withdrawn"),
        versioned_request("other", 3, 4),
    )
    server = Server(other) if is_gone else Server(mine, other)
    scene = Scene(server)
    (scene.told if version == 5 else scene.learn)(mine)
    assert await scene.proves(is_inactive(mine)) is (version == 5)
    assert server.lists == (version == 6)


async def test_cancellation_is_confirmed_if_no_other_request_exists() -> None:
    mine = versioned_request("mine", 2, 6, "Withdrawn")
    scene = Scene(Server(mine))
    scene.learn(mine)
    assert await scene.proves(is_inactive(mine))


async def test_cancellation_is_not_confirmed_if_the_request_was_renewed() -> None:
    mine = versioned_request("mine", 2, 5, "Withdrawn")
    scene = Scene(Server(versioned_request("mine", 2, 7)))
    scene.told(mine)
    assert not await scene.proves(is_inactive(mine))
    (known,) = scene.view.requests
    assert known.version == 7


async def test_deletion_seen_in_the_watch_needs_no_list() -> None:
    mine = versioned_request("mine", 2, 5)
    scene = Scene(Server())
    scene.told(mine)
    scene.view.requests.delete(Key(NAMESPACE, "mine"), mine["metadata"]["uid"], 6)
    assert await scene.proves(is_inactive(mine))
    assert scene.server.lists == 0
