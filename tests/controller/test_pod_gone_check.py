"""Before it reports a pod as gone, the controller reads it, unless its watch saw the deletion."""

from typing import Any, Final

import pytest

from cluster.caches.store import build_cache_entry
from cluster.failures import NotFound, ServerFailure
from cluster.resources import PODS
from controller.eviction.caches import InformerCaches, read_pod
from controller.eviction.planning.assumptions import PodIsGone
from controller.eviction.verification import AssumptionVerifier, StaleCacheError
from drain.objects.key import Key
from rules.model.api import PodReference
from tests.builders.served_objects import NAMESPACE, Document, pod, uid
from tests.cases import change

KEY: Final = Key(NAMESPACE, "db-0")
TARGET: Final = change(pod("db-0", 1), {"metadata.resourceVersion": "5"})
REPLACEMENT: Final = pod("db-0", 2)


class Scene:
    """An empty cache, and an API server that gives one answer to a read of the pod."""

    def __init__(self, answer: Document | Exception) -> None:
        self._answer = answer
        self.view = InformerCaches()
        self.cached: list[Any] = []

    async def get(self, resource: Any, key: Key) -> Document:
        assert (resource, key) == (PODS, KEY)
        if isinstance(self._answer, Exception):
            raise self._answer
        return self._answer

    async def verify(self) -> None:
        server: Any = self
        updaters = {PODS.name: self.cached.append}
        verifier = AssumptionVerifier(server, self.view, updaters, lambda: None)
        await verifier.verify(NAMESPACE, [PodIsGone(PodReference(name=KEY.name, uid=uid(1)))])


@pytest.mark.parametrize(
    "stored",
    [TARGET, change(TARGET, {"metadata.deletionTimestamp": "2026-07-01T12:00:00Z"})],
    ids=["running", "terminating"],
)
async def test_pod_that_only_the_cache_lacks_is_not_gone_and_gets_cached(stored: Document) -> None:
    scene = Scene(stored)
    with pytest.raises(StaleCacheError, match="the API server contradicts"):
        await scene.verify()
    assert scene.cached == [stored]


@pytest.mark.parametrize(
    ("answer", "cached"),
    [(NotFound("not found"), []), (REPLACEMENT, [REPLACEMENT])],
    ids=["deleted", "replaced"],
)
async def test_pod_is_gone_if_its_name_is_free_or_has_another_uid(answer, cached) -> None:
    scene = Scene(answer)
    await scene.verify()
    assert scene.cached == cached


async def test_failed_read_confirms_nothing_but_a_watched_deletion_needs_no_read() -> None:
    scene = Scene(ServerFailure("no leader"))
    with pytest.raises(ServerFailure):
        await scene.verify()
    scene.view.pods.put(build_cache_entry(TARGET, read_pod(TARGET)))
    scene.view.pods.delete(KEY, uid(1), 6)
    await scene.verify()
