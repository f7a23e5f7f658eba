"""An error stays with its object, loop or collector, and is logged once."""

import asyncio
from functools import partial

import pytest
from prometheus_client import Gauge
from structlog.testing import capture_logs

from cluster.caches.informer import Informer
from cluster.caches.store import Index, Store
from cluster.process.containment import ContainedRegistry, restart_on_error
from cluster.resources import PODS
from cluster.responses.watch import WatchEvent
from controller.metrics import Metrics
from drain.objects.key import Key
from rules.model.decode import DecodeError, decode
from tests.fakes import virtual_time
from tests.fakes.lists import FakeLists, Listed
from tests.fakes.steady_connection import SteadyConnection

DOCUMENT = partial(decode, dict)


def pod(name, version, **fields):
    return {"metadata": {"name": name, "uid": name, "resourceVersion": str(version)}, **fields}


class Pods(SteadyConnection, FakeLists):
    """Lists ``listed``, and then sends ``events``. One that is an exception is raised."""

    def __init__(self, listed, events=()):
        self.listed, self._events = listed, list(events)

    async def answer_list(self, _query):
        version = max(int(each["metadata"]["resourceVersion"]) for each in self.listed)
        return Listed(self.listed, str(version))

    async def watch(self, *_, **__):
        while self._events:
            if isinstance(event := self._events.pop(0), Exception):
                raise event
            yield WatchEvent("MODIFIED", event)
        await asyncio.Future()


def informer_of(cluster, read=DOCUMENT, changed=lambda _: None, saw=lambda _: None, index=None):
    store = Store(index=Index(index or (lambda _: "all")))
    return Informer(cluster, PODS, read, store, changed, Metrics().reading_failures, saw)


def run_for_a_minute(informer):
    async def scenario():
        running = asyncio.create_task(informer.run())
        await asyncio.sleep(60)
        assert not running.done()
        running.cancel()

    with capture_logs() as logs:
        virtual_time.run(scenario(), "cluster")
    return [each for each in logs if each["log_level"] == "error"]


def failing(error):
    def read(encoded):
        document = DOCUMENT(encoded)
        if "odd" in document:
            raise error
        return document

    return read


FAIL = failing(OverflowError())
CALLBACKS = {
    "read": FAIL,
    "saw": FAIL,
    "changed": lambda change: FAIL(change.new.value),
    "index": lambda entry: bool(FAIL(entry.value)),
}


@pytest.mark.parametrize("name", CALLBACKS)
def test_object_that_fails_a_callback_is_logged_once_and_stops_no_other(name):
    listed = [pod("odd", 1, odd=1), pod("plain", 2)]
    cluster = Pods(listed, [pod("odd", 3, odd=2), pod("plain", 4), pod("odd", 5, odd=3)])
    informer = informer_of(cluster, **{name: CALLBACKS[name]})
    assert [each["name"] for each in run_for_a_minute(informer)] == ["odd"]
    assert informer.store.get(Key("", "plain")).version == 4
    assert (informer.store.synced_version, informer.not_ready_reason) == (5, None)


async def test_object_that_becomes_undecodable_does_not_count_as_deleted():
    cluster, changes = Pods([pod("db", 1)]), []
    informer = informer_of(cluster, failing(DecodeError("odd")), changes.append)
    await informer.list_once()
    cluster.listed = [pod("db", 2, odd=1)]
    await informer.list_once()
    assert [change.new.version for change in changes] == [1]
    assert informer.store.get(Key("", "db")).version == 1
    assert not informer.store.was_deleted("db")


def test_informer_goes_on_after_an_unexpected_error_of_its_watch():
    informer = informer_of(Pods([pod("db", 1)], [KeyError(), KeyError(), pod("db", 2)]))
    assert [each["event"] for each in run_for_a_minute(informer)] == ["internal error"]
    assert informer.store.get(Key("", "db")).version == 2


def test_failed_loop_is_restarted_with_backoff():
    starts = []

    async def loop():
        starts.append(asyncio.get_running_loop().time())
        if len(starts) < 4:
            raise OverflowError

    with capture_logs() as logs:
        virtual_time.run(restart_on_error(loop))
    assert 1 <= starts[1] - starts[0] < starts[2] - starts[1] < starts[3] - starts[2]
    assert len(logs) == 1


def test_scrape_has_the_other_metrics_when_a_collector_fails():
    registry = ContainedRegistry()
    Gauge("odd", "", registry=registry).set_function(lambda: 1 / 0)
    Gauge("plain", "", registry=registry).set(7)
    with capture_logs() as logs:
        assert [registry.get_sample_value("plain") for _ in range(2)] == [7, 7]
    assert len(logs) == 1


async def test_failed_lazy_import_is_not_blamed_on_the_object():
    def read(_document):
        raise ImportError("no module")

    with pytest.raises(ImportError):
        await informer_of(Pods([pod("a", 1)]), read).list_once()
