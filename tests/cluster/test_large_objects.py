"""The client lists and watches objects of any legal size, and keeps a connection for the Lease."""

import asyncio
import json
from contextlib import aclosing, asynccontextmanager

import pytest
import yaml
from aiohttp import web
from aiohttp.test_utils import TestServer

from cluster.caches.store import decode_metadata
from cluster.client import PAGE_SIZE, Cluster
from cluster.connection import pool
from cluster.connection.kubeconfig import find_kubeconfig
from cluster.failures import ServerFailure
from cluster.leases.leader_election import ElectionTimings, LeaderElector
from cluster.resources import PODS
from cluster.responses import paging, watch
from cluster.responses.decoding import without_deep_values
from cluster.responses.listing import ListQuery, as_document, as_json
from drain.objects.key import Key
from rules.model.decode import load
from tests.patience import PATIENCE

PAGE_BYTES = 100_000


@pytest.fixture
def connect(tmp_path):
    @asynccontextmanager
    async def connected(handler):
        application = web.Application()
        application.router.add_route("*", "/{path:.*}", handler)
        async with TestServer(application) as server:
            config = {
                "current-context": "c",
                "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}],
                "clusters": [{"name": "c", "cluster": {"server": str(server.make_url(""))}}],
                "users": [{"name": "u", "user": {"token": "secret"}}],
            }
            (tmp_path / "config").write_text(yaml.safe_dump(config))
            async with Cluster(find_kubeconfig(tmp_path / "config", "", {}), "test") as cluster:
                yield cluster

    return connected


def sending(body):
    async def handler(_):
        return web.Response(body=body)

    return handler


class Pods:
    """Lists pods with annotations of these sizes. Its watch cache ignores the limit."""

    def __init__(self, sizes):
        self._pods = [
            {"metadata": {"name": str(number), "annotations": {"a": "x" * size}}}
            for number, size in enumerate(sizes)
        ]
        self.limits = []

    async def handle(self, request):
        query = request.query
        self.limits.append(int(query["limit"]))
        first = int(query.get("continue", 0))
        end = len(self._pods) if "resourceVersion" in query else first + self.limits[-1]
        metadata = {"continue": str(end)} if end < len(self._pods) else {}
        return web.json_response({"metadata": metadata, "items": self._pods[first:end]})


@pytest.mark.parametrize("is_cache_enough", [False, True])
async def test_pages_shrink_for_large_objects_and_grow_again(connect, monkeypatch, is_cache_enough):
    monkeypatch.setattr(paging, "MAX_PAGE_BYTES", PAGE_BYTES)
    sizes = [0] * 600 + [10_000] * 50 + [3 * PAGE_BYTES] + [0] * 2000
    server = Pods(sizes)
    async with connect(server.handle) as cluster:
        listing = cluster._list_pages(ListQuery(PODS, is_cache_enough=is_cache_enough))
        pages = [page.items async for page in listing]
    names = [decode_metadata(item).name for page in pages for item in page]
    assert names == [str(number) for number in range(len(sizes))]
    assert all(len(page) == 1 or sum(map(len, page)) <= PAGE_BYTES for page in pages)
    assert server.limits[-1] == PAGE_SIZE
    assert len(server.limits) < 50


async def test_ordinary_objects_need_no_extra_request(connect):
    server = Pods([5000] * 2 * PAGE_SIZE)
    async with connect(server.handle) as cluster:
        assert len(await cluster.list(PODS, as_json)) == PAGE_SIZE * 2
    assert server.limits == [PAGE_SIZE] * 2


async def watched_names(cluster):
    async with aclosing(cluster.watch(PODS, "1", opened=lambda: None)) as events:
        return [decode_metadata(event.object).name async for event in events]


def event(value):
    return b'{"type":"ADDED","object":{"metadata":{"name":"a"},"spec":%b}}\n' % value


async def test_watch_reads_the_largest_object_when_every_character_is_escaped(connect):
    largest = event(b'"%b"' % (rb"\u003c" * 3 * 2**20))
    async with connect(sending(largest + event(b"{}"))) as cluster:
        assert await watched_names(cluster) == ["a", "a"]


async def test_longer_event_is_a_server_failure_which_causes_a_list(connect, monkeypatch):
    monkeypatch.setattr(watch, "_MAX_EVENT_BYTES", 1000)
    async with connect(sending(event(b'"%b"' % (b"x" * 1000)))) as cluster:
        with pytest.raises(ServerFailure, match="exceeds 1000 bytes"):
            await watched_names(cluster)


DEEP = b'{"f:a":' * 10_000 + b"{}" + b"}" * 10_000


async def test_deeply_nested_object_fails_neither_its_page_nor_its_watch(connect):
    page = b'{"items":[{"metadata":{"name":"a"},"spec":%b},{"metadata":{"name":"b"}}]}' % DEEP
    async with connect(sending(page)) as cluster:
        listed = await cluster.list(PODS, as_document)
    assert [each["metadata"]["name"] for each in listed] == ["a", "b"]
    async with connect(sending(event(DEEP))) as cluster:
        assert await watched_names(cluster) == ["a"]


def test_cutting_deep_values_ignores_brackets_in_strings():
    text = '\\"' + "{[" * 200
    document = load(without_deep_values(b"[%b,%b,7]" % (json.dumps(text).encode(), DEEP)))
    assert (document[0], document[2]) == (text, 7)


async def test_lease_is_renewed_while_all_other_connections_are_busy(connect, monkeypatch):
    monkeypatch.setattr(pool, "_MAX_CONNECTIONS", 1)
    is_busy, may_answer = asyncio.Event(), asyncio.Event()

    async def handle(request):
        if "leases" not in request.path:
            is_busy.set()
            await may_answer.wait()
        return web.json_response({"metadata": {"resourceVersion": "1"}})

    async with connect(handle) as cluster, asyncio.timeout(PATIENCE):
        timings = ElectionTimings(duration=2 * PATIENCE, renew=PATIENCE)
        elector = LeaderElector(cluster, Key("a", "lease"), "me", timings, lambda _: None)
        await elector.acquire()
        slow = asyncio.create_task(cluster.get(PODS, Key("a", "slow")))
        await is_busy.wait()
        is_renewed = await elector.try_renew()
        may_answer.set()
        await slow
    assert is_renewed
