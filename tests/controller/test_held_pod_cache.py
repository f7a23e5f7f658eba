"""The controller reads a held pod once, and then follows it in the watch."""

import asyncio

import pytest

from cluster.caches.store import Store
from cluster.failures import NotFound
from controller.holds.pod_cache import HeldPodCache
from drain.objects.key import Key

KEY, UID = Key("shop", "web"), "uid-1"


def pod(version, uid=UID):
    metadata = {"uid": uid, "resourceVersion": str(version), "labels": {"version": str(version)}}
    return {"metadata": KEY._asdict() | metadata}


class Api:
    def __init__(self, document):
        self.document, self.reads, self.watched = document, 0, Store()
        self.cache = HeldPodCache(self, self.watched)

    async def get(self, _resource, key):
        self.reads += 1
        document = self.document
        await asyncio.sleep(0)
        if document is None or key != KEY:
            raise NotFound("the pod is gone")
        return document

    async def version(self):
        found = await self.cache.get(KEY, UID)
        return found and int(found.labels["version"])


async def test_concurrent_readers_and_later_changes_cost_one_read():
    api = Api(pod(1))
    assert await asyncio.gather(api.version(), api.version()) == [1, 1]
    api.cache.on_pod_event(KEY, UID, pod(2))
    assert (await api.version(), api.reads) == (2, 1)


async def test_event_during_a_read_is_not_overwritten_by_the_older_response():
    api = Api(pod(1))
    reading = asyncio.create_task(api.version())
    await asyncio.sleep(0)
    api.cache.on_pod_event(KEY, UID, pod(2))
    await reading
    assert await api.version() == 2


async def test_event_that_is_older_than_the_read_causes_another_read():
    api = Api(pod(5))
    await api.version()
    api.cache.on_pod_event(KEY, UID, pod(4))
    assert (await api.version(), api.reads) == (5, 2)


async def test_missing_or_recreated_pod_is_read_only_once():
    for api in (Api(None), Api(pod(1, uid="successor"))):
        assert (await api.version(), await api.version(), api.reads) == (None, None, 1)


async def test_deleted_pod_is_gone_without_a_read():
    api = Api(pod(1))
    await api.version()
    api.watched.delete(KEY, UID, 2)
    assert (await api.version(), api.reads) == (None, 1)


@pytest.mark.parametrize("key", [Key("copy", "web"), Key("copy", "other"), Key("shop", "other")])
async def test_reference_with_the_pods_uid_neither_finds_nor_hides_the_pod(key):
    api = Api(pod(1))
    assert await api.cache.get(key, UID) is None
    assert await api.version() == 1
    assert (await api.cache.get(key, UID), await api.cache.read(key, UID)) == (None, None)
    assert (await api.version(), api.reads) == (1, 3)
