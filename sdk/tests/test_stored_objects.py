"""Odd, large and finished Evictions, and a busy leader, against a fake API server on loopback."""

import asyncio
import gc
import json
import threading
from contextlib import asynccontextmanager
from copy import deepcopy
from datetime import UTC, datetime
from itertools import repeat

import pytest
from aiohttp import web
from kubernetes_asyncio import client
from usher_responder import (
    Turn,
    _election,
    _follower,
    _lease_thread,
    _pages,
    connect,
    respond,
    responder,
)
from usher_responder._client import ClusterEvictions
from usher_responder._election import LeaseLostError
from usher_responder._replica import Replica
from usher_responder.evictions import ClusterError
from usher_responder.protocol import (
    Progress,
    completion_entry,
    format_time,
    parse_time,
    progress_entry,
)
from usher_responder.testing import FakeEvictions

NAME = "db.acme.io/failover"
PATIENCE = 60
EXTREME_TIMES = {
    "-0001-12-31T23:00:00Z": "0001-01-01T00:00:00Z",
    "0000-01-01T00:00:00Z": "0001-01-01T00:00:00Z",
    "0000-02-29T00:00:00-24:60": "0001-01-01T00:00:00Z",
    "0001-01-01T00:00:00+01:00": "0001-01-01T00:00:00Z",
    "2026-07-02T13:00:00+24:60": "2026-07-01T12:00:00Z",
    "2026-07-01T12:00:00,123456789012-00:60": "2026-07-01T13:00:00Z",
    "9999-12-31T23:59:59-01:00": "9999-12-31T23:59:59Z",
    "10000-01-01T23:58:59Z": "9999-12-31T23:59:59Z",
    "2026-07-01t12:00:00z": "2026-07-01T12:00:00Z",
}


@responder(NAME)
async def idle(_turn):
    await asyncio.Event().wait()


class ApiServer:
    """Serves from a thread, so that it answers while a test blocks its own event loop."""

    def __init__(self):
        self.evictions, self.events = [], []
        self.lease = {"metadata": {"resourceVersion": "1"}, "spec": {}}
        self.renewals = threading.Semaphore(0)
        self.expired_tokens = 0
        self.limits = []

    def add(self, pod, padding=0):
        document = FakeEvictions().add(idle, pod=pod).document
        document["metadata"]["annotations"] = {"a": "<" * padding}
        self.evictions.append(document)
        return document

    def store_lease(self, spec):
        version = int(self.lease["metadata"]["resourceVersion"]) + 1
        self.lease = {"metadata": {"resourceVersion": str(version)}, "spec": spec}

    async def handle(self, request):
        if "/leases/" in request.path:
            if request.method == "PUT":
                lease = await request.json()
                if lease["metadata"] != self.lease["metadata"]:
                    return web.json_response({"message": "it has been modified"}, status=409)
                self.store_lease(lease["spec"])
                self.renewals.release()
            return web.json_response(self.lease)
        if "watch" in request.query:
            response = web.StreamResponse()
            await response.prepare(request)
            for each in self.events:
                line = json.dumps({"type": "ADDED", "object": each}).replace("<", r"\u003c")
                await response.write(f"{line}\n".encode())
        elif request.path.endswith("/evictions"):
            return self._list(request.query)
        return await asyncio.Event().wait()

    def _list(self, query):
        if "continue" in query and self.expired_tokens:
            self.expired_tokens -= 1
            return web.json_response({"message": "the continue token is too old"}, status=410)
        first, limit = int(query.get("continue", 0)), int(query["limit"])
        self.limits.append(limit)
        token = str(first + limit) if first + limit < len(self.evictions) else ""
        metadata = {"resourceVersion": "7", "continue": token}
        return web.json_response({"metadata": metadata, "items": self.evictions[first:][:limit]})


@pytest.fixture
def server(tmp_path, monkeypatch):
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    monkeypatch.setenv("KUBECONFIG", str(tmp_path / "config"))
    monkeypatch.setattr(client.Configuration, "_default", None)
    monkeypatch.setattr(_follower, "backoff_delays", lambda: repeat(0))
    monkeypatch.setattr(_election, "_RETRY_SECONDS", 0.01)
    fake, app, loop = ApiServer(), web.Application(), asyncio.new_event_loop()
    app.router.add_route("*", "/{path:.*}", fake.handle)
    runner = web.AppRunner(app, handler_cancellation=True, access_log=None)
    thread = threading.Thread(target=loop.run_forever)
    thread.start()

    async def start():
        await runner.setup()
        await web.TCPSite(runner, "127.0.0.1", 0).start()

    async def stop():
        """Wait for the last connections: asyncio leaks one that it accepts while it closes."""
        await settle()
        async with asyncio.timeout(PATIENCE):
            while runner.server.connections or len(asyncio.all_tasks()) > 1:  # noqa: ASYNC110
                await asyncio.sleep(0.001)
        await runner.cleanup()

    try:
        asyncio.run_coroutine_threadsafe(start(), loop).result()
        cluster = {"server": f"http://127.0.0.1:{runner.addresses[0][1]}"}
        kubeconfig = {
            "current-context": "a",
            "contexts": [{"name": "a", "context": {"cluster": "a", "user": "a"}}],
            "clusters": [{"name": "a", "cluster": cluster}],
            "users": [{"name": "a", "user": {"token": "none"}}],
        }
        (tmp_path / "config").write_text(json.dumps(kubeconfig))
        yield fake
        asyncio.run_coroutine_threadsafe(stop(), loop).result()
    finally:
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
        loop.close()


@asynccontextmanager
async def cluster_evictions():
    async with connect() as api, asyncio.timeout(PATIENCE):
        yield ClusterEvictions(client.CustomObjectsApi(api), None)


@asynccontextmanager
async def running(work):
    task = asyncio.create_task(work)
    try:
        yield
        assert not task.done()
    finally:
        task.cancel()
        await asyncio.wait([task])
    assert task.cancelled()


async def settle():
    for _ in range(200):
        await asyncio.sleep(0)


def recording(journal):
    @responder(NAME)
    async def work(turn):
        journal.append(f"start {turn.pod.name}")
        await asyncio.Event().wait()

    @work.on_cancel
    async def undo(turn):
        journal.append(f"undo {turn.pod.name}")

    return work


def paths(value, path=()):
    """Yield the path of every value within a document."""
    children = enumerate(value) if isinstance(value, list) else ()
    for key, child in value.items() if isinstance(value, dict) else children:
        yield (*path, key)
        yield from paths(child, (*path, key))


def changed(document, path, value):
    """Return a copy with another value at ``path``, or none if ``value`` is Ellipsis."""
    parent = copy = deepcopy(document)
    for key in path[:-1]:
        parent = parent[key]
    if value is ...:
        del parent[path[-1]]
    else:
        parent[path[-1]] = value
    return copy


@pytest.mark.parametrize(("text", "utc"), EXTREME_TIMES.items())
def test_every_timestamp_that_the_api_accepts_is_read_and_answered(text, utc):
    assert parse_time(text).replace(microsecond=0) == datetime.fromisoformat(utc)
    now, entry = datetime.now(UTC), {"name": NAME, "startTime": text, "heartbeatTime": text}
    assert progress_entry(entry, Progress("copying"), now)["message"] == "copying"
    completed = completion_entry(entry, Progress("done"), now)["completionTime"]
    assert completed == format_time(max(now, parse_time(utc)))


@pytest.mark.parametrize(
    "value", [..., None, 7, [[]], {"a": {}}, "2026-07-01", *list(EXTREME_TIMES)[::3]]
)
@pytest.mark.parametrize("is_withdrawn", [False, True])
async def test_no_value_in_any_field_of_one_eviction_stops_the_other_turns(value, is_withdrawn):
    journal, evictions = [], FakeEvictions()
    work, template = recording(journal), FakeEvictions()
    eviction = template.add(work, pod="odd")
    if is_withdrawn:
        template.withdraw(eviction)
    assigned = {("metadata",), ("metadata", "uid")}  # by the API server
    odd = []
    for number, path in enumerate(sorted(set(paths(eviction.document)) - assigned, key=str)):
        odd.append(evictions.add(work, pod=f"odd-{number}", namespace="tenant"))
        odd[-1].document = changed(eviction.document, path, value)
        odd[-1].document["metadata"]["uid"] = str(number)
    evictions.add(work, pod="listed")
    async with running(respond(work, evictions=evictions)):
        await settle()
        for each in odd:
            evictions._publish_change(each)
        evictions.add(work, pod="watched")
        await settle()
    assert {"start listed", "start watched"} <= set(journal)


async def test_unreadable_eviction_is_logged_once_and_does_not_count_as_deleted(caplog):
    class ShortWatches(FakeEvictions):
        async def _events(self, watch):
            yield await watch.get()

    journal, evictions = [], ShortWatches()
    work = recording(journal)
    eviction = evictions.add(work)
    async with running(respond(work, evictions=evictions)):
        await settle()
        spec = eviction.document.pop("spec")
        for _ in range(3):
            evictions._publish_change(eviction)
            await settle()
        assert journal == ["start db-0"]
        eviction.document["spec"] = spec
        evictions.withdraw(eviction)
        await settle()
    assert journal == ["start db-0", "undo db-0"]
    assert caplog.text.count("cannot read Eviction default/pod-1-db-0") == 1


async def test_ended_evictions_leave_no_turn_and_evicted_pods_leave_nothing():
    journal, evictions = [], FakeEvictions()
    work = recording(journal)
    runner = _follower.ResponderRunner(work, evictions)
    withdrawn, evicted = evictions.add(work, pod="stays"), evictions.add(work, pod="goes")
    async with running(runner.run()):
        await settle()
        evictions.withdraw(withdrawn)
        condition = {"type": "TargetEvicted", "status": "True"}
        time = {"lastTransitionTime": format_time(evictions.now())}
        evicted.document["status"]["conditions"] = [condition | time]
        evictions.end(evicted, "Interrupted")
        await settle()
        gc.collect()
        turns = [each for each in gc.get_objects() if type(each) is Turn]
        assert [each for each in turns if each._evictions is evictions] == []
        assert list(runner._jobs) == [withdrawn.document["metadata"]["uid"]]
    assert journal == ["start stays", "start goes", "undo stays"]


async def test_pages_shrink_for_large_evictions_and_grow_again(server, monkeypatch):
    monkeypatch.setattr(_pages, "_MAX_PAGE_BYTES", 400_000)
    paddings = [0] * 300 + [150_000] * 5 + [500_000] + [0] * 600
    names = [server.add(f"db-{n}", size)["metadata"]["name"] for n, size in enumerate(paddings)]
    decoded, read_page = [], _pages._read_page

    def measure_page(body, *arguments):
        decoded.append((len(body), server.limits[-1]))
        return read_page(body, *arguments)

    monkeypatch.setattr(_pages, "_read_page", measure_page)
    async with (
        cluster_evictions() as evictions,
        evictions.follow(NAME, read=lambda each: each["metadata"]["name"]) as (listed, _),
    ):
        assert listed == names
    assert [limit for size, limit in decoded if size > 400_000] == [1]
    assert server.limits[0] == server.limits[-1] == _pages._MAX_PAGE_ITEMS


async def test_expired_continue_token_starts_the_list_again(server, monkeypatch):
    monkeypatch.setattr(_pages, "_MAX_PAGE_ITEMS", 2)
    for number in range(3):
        server.add(f"db-{number}")
    started, server.expired_tokens = asyncio.Queue(), 2
    async with cluster_evictions() as evictions:
        with pytest.raises(ClusterError, match="too old"):
            await evictions.follow(NAME, read=dict).__aenter__()
        work = responder(NAME)(lambda turn: started.put(turn.pod.name))
        async with running(respond(work, evictions=evictions)):
            assert {await started.get() for _ in range(3)} == {"db-0", "db-1", "db-2"}
    assert server.expired_tokens == 0


async def test_watch_reads_the_longest_event_that_etcd_allows(server):
    server.events = [server.add("large", 3 * 2**19)]
    async with cluster_evictions() as evictions, evictions.follow(NAME, read=dict) as (_, events):
        assert (await anext(events)).eviction == server.events[0]
        await events.aclose()


def wait_for_renewals(server, count):
    """Block until the Lease has been renewed ``count`` more times."""
    while server.renewals.acquire(blocking=False):
        pass
    return all(server.renewals.acquire(timeout=PATIENCE) for _ in range(count))


async def test_lease_is_renewed_while_hundreds_of_turns_hang_and_one_blocks_the_loop(server):
    for number in range(300):
        server.add(f"db-{number}")
    everyone, renewed, stopped = asyncio.Barrier(300), asyncio.Queue(), []

    async with connect() as api, asyncio.timeout(2 * PATIENCE):

        @responder(NAME)
        async def work(turn):
            try:
                if await everyone.wait() == 0:
                    await settle()
                    renewed.put_nowait(wait_for_renewals(server, 3))
                await client.CoreV1Api(api).read_namespaced_pod(turn.pod.name, "default")
            finally:
                await asyncio.sleep(0)
                stopped.append(server.lease["spec"]["holderIdentity"])

        async with running(Replica(api, [work], None, "db/failover", None).run()):
            assert await renewed.get()
    assert len(stopped) == 300
    assert all(stopped), "the Lease was released before the handlers had stopped"
    assert server.lease["spec"]["holderIdentity"] == ""


@pytest.mark.parametrize("cause", ["taken over", "event loop hangs"])
async def test_leader_stops_its_work_when_the_lease_thread_gives_up(server, monkeypatch, cause):
    stopped, resigned = asyncio.Event(), threading.Event()

    async def lead():
        try:
            while cause == "taken over":
                server.store_lease({"holderIdentity": "another replica"})
                await asyncio.sleep(0.001)
            assert resigned.wait(PATIENCE)
            await asyncio.Event().wait()
        finally:
            stopped.set()

    if cause == "event loop hangs":
        monkeypatch.setattr(_lease_thread, "_BLOCKED_SECONDS", 0.05)
        monkeypatch.setattr(_lease_thread._log, "error", lambda *_: resigned.set())
    async with asyncio.timeout(2 * PATIENCE):
        with pytest.raises(LeaseLostError, match="db/failover"):
            await _lease_thread.run_as_leader(lead, None, "db/failover", None)
        await stopped.wait()
