"""When the informer lists again for a caller, and when it warns."""

import asyncio

import pytest
from structlog.testing import capture_logs

from cluster.caches.informer import Informer
from cluster.caches.store import Store
from cluster.failures import Forbidden, NotFound, TooManyRequests, Unreachable
from cluster.resources import PODS
from controller.metrics import Metrics
from tests.fakes import virtual_time
from tests.fakes.lists import FakeLists, Listed
from tests.fakes.steady_connection import SteadyConnection


class SlowToClose(SteadyConnection, FakeLists):
    """A cluster whose watches send nothing and take a second to close."""

    current = "1"

    async def version(self, _):
        return self.current

    async def answer_list(self, _query):
        return Listed([], self.current)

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


class Refusing(SlowToClose):
    """A cluster whose lists fail while it has a failure."""

    failure = None

    async def answer_list(self, _query):
        if self.failure:
            raise self.failure
        return Listed([], self.current)


def warnings_during(failure, seconds):
    """Let lists fail for this long, twice, and count the warnings that each period has."""

    async def scenario():
        cluster, counts = Refusing(), []
        informer = Informer(
            cluster, PODS, dict, Store(), lambda _: None, Metrics().reading_failures
        )
        running = asyncio.create_task(informer.run())
        for _ in range(2):
            cluster.failure = failure
            informer._request_list()
            with capture_logs() as logs:
                await asyncio.sleep(seconds)
            assert informer.not_ready_reason
            counts.append(sum(each["log_level"] == "warning" for each in logs))
            cluster.failure = None
            await asyncio.sleep(120)
        running.cancel()
        return counts

    return virtual_time.run(scenario(), "cluster")


@pytest.mark.parametrize(
    "failure",
    [TooManyRequests("storage is (re)initializing", 1), NotFound("no"), Forbidden("no", "list")],
)
def test_failure_that_is_normal_at_a_start_is_a_warning_only_if_it_lasts(failure):
    assert warnings_during(failure, seconds=4) == [0, 0]
    assert warnings_during(failure, seconds=30) == [1, 1]


@pytest.mark.parametrize("failure", [Unreachable("no"), TooManyRequests("busy", 60)])
def test_outage_and_long_retry_after_are_warnings_at_once(failure):
    assert warnings_during(failure, seconds=2) == [1, 1]
