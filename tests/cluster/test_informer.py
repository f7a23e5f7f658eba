"""The informer's relist when a caller needs a current cache."""

import asyncio
from types import SimpleNamespace

from cluster._caches.informer import Informer
from cluster._caches.store import Store
from cluster.resources import PODS
from controller.metrics import Metrics
from tests.fakes import virtual_time


class SlowToClose:
    """A cluster whose watches send nothing and take a second to close."""

    current = "1"

    async def version(self, _):
        return self.current

    async def encoded_pages(self, *_, **__):
        yield SimpleNamespace(items=[], version=self.current)

    async def watch(self, *_, **__):
        try:
            yield await asyncio.Future()
        finally:
            await asyncio.sleep(1)


def test_relist_requested_during_another_relist_reaches_the_current_resource_version():
    async def scenario():
        cluster = SlowToClose()
        informer = Informer(
            cluster, PODS, dict, Store(), lambda _: None, Metrics().reading_failures
        )
        async with asyncio.TaskGroup() as group:
            running = group.create_task(informer.run())
            await informer.synced.wait()
            cluster.current = "2"
            group.create_task(informer.catch_up())
            await asyncio.sleep(0.5)
            await informer.catch_up()
            running.cancel()
        assert informer.store.synced_version == 2

    virtual_time.run(scenario())
