"""The client's requests, and how it handles late or truncated responses."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import aclosing
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any, Final

import msgspec
import pytest
import yaml
from aiohttp import web

from cli.connection.clients import connect
from cluster import clock
from cluster.caches.store import decode_metadata
from cluster.client import Cluster
from cluster.connection import transport
from cluster.connection.kubeconfig import find_kubeconfig
from cluster.failures import (
    ClusterFailure,
    Forbidden,
    Gone,
    ServerFailure,
    Unreachable,
    WatchStalled,
)
from cluster.resources import EVICTIONS, PODS
from cluster.responses import watch as watch_module
from cluster.responses.listing import as_document
from drain.objects.key import Key
from tests.cluster.authority import HOST, Signed, server_context, serving

KEY: Final = Key("default", "pod-1-web")
Handler = Callable[[web.Request], Awaitable[web.StreamResponse]]


class Server:
    """An API server of one handler."""

    def __init__(self, folder: Path) -> None:
        self._file = folder / "kubeconfig"
        self.handler: Handler = self.echo
        self.requests: list[web.Request] = []

    async def echo(self, request: web.Request) -> web.Response:
        return web.json_response(await request.json() if request.can_read_body else {})

    async def handle(self, request: web.Request) -> web.StreamResponse:
        self.requests.append(request)
        return await self.handler(request)

    def kubeconfig(self, url: str) -> Path:
        cluster = {"server": url, "insecure-skip-tls-verify": True}
        content = {
            "apiVersion": "v1",
            "kind": "Config",
            "current-context": "c",
            "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}],
            "clusters": [{"name": "c", "cluster": cluster}],
            "users": [{"name": "u", "user": {"token": "secret"}}],
        }
        self._file.write_text(yaml.safe_dump(content))
        return self._file


@pytest.fixture
async def server(tmp_path: Path) -> AsyncIterator[Server]:
    server = Server(tmp_path)
    application = web.Application()
    application.router.add_route("*", "/{path:.*}", server.handle)
    async with serving(application, server_context(tmp_path, Signed.make("api"))) as port:
        server.kubeconfig(f"https://{HOST}:{port}")
        yield server


@pytest.fixture
async def cluster(server: Server) -> AsyncIterator[Cluster]:
    async with Cluster(find_kubeconfig(server._file, "", {}), "usher-test") as cluster:
        yield cluster


async def test_apply_sends_field_manager_credentials_and_body(
    server: Server, cluster: Cluster
) -> None:
    document = {"metadata": {"name": KEY.name}, "umlaut": "ü"}
    answer = await cluster.apply(EVICTIONS, KEY, document, subresource="status", manager="me")
    assert msgspec.json.decode(answer) == document
    (request,) = server.requests
    prefix = "/apis/lifecycle.k8s.io/v1alpha1/namespaces/default/evictions"
    assert request.path_qs == f"{prefix}/pod-1-web/status?fieldManager=me&force=true"
    assert request.headers["Authorization"] == "Bearer secret"
    assert request.headers["Content-Type"] == "application/apply-patch+yaml"
    assert request.headers["User-Agent"] == "usher-test"


async def test_continue_token_is_sent_back_unchanged(server: Server, cluster: Cluster) -> None:
    token = "a+b/c==&x=1"

    async def page(request: web.Request) -> web.Response:
        more = "" if "continue" in request.query else token
        return web.json_response({"metadata": {"resourceVersion": "5", "continue": more}})

    server.handler = page
    listing = cluster.list(PODS, as_document)
    assert await listing == ()
    assert (listing.version, len(server.requests)) == ("5", 2)
    assert server.requests[1].query["continue"] == token


async def test_a_credential_that_has_expired_is_read_again(
    server: Server, cluster: Cluster
) -> None:
    async def pick(request: web.Request) -> web.Response:
        status = 200 if request.headers["Authorization"] == "Bearer new" else 401
        return web.json_response({}, status=status)

    server.handler = pick
    server._file.write_text(server._file.read_text().replace("secret", "new"))
    assert await cluster.get(EVICTIONS, KEY) == {}


_PROTOBUF: Final = "application/vnd.kubernetes.protobuf"


@pytest.mark.parametrize(
    ("status", "content_type", "built_in"),
    [
        (404, _PROTOBUF, True),
        (200, _PROTOBUF, True),
        (406, _PROTOBUF, False),
        (406, "application/json", False),
        (404, "text/plain", False),  # nobody serves the group
        (200, "application/json", False),
    ],
)
async def test_built_in_resource_is_detected_by_its_protobuf_response(
    server: Server, cluster: Cluster, status: int, content_type: str, *, built_in: bool
) -> None:
    async def answer(_: web.Request) -> web.Response:
        return web.Response(status=status, content_type=content_type, body=b"k8s\x00")

    server.handler = answer
    assert await cluster.is_built_in(EVICTIONS) is built_in
    (request,) = server.requests
    assert request.path.endswith("/namespaces/default/evictions/usher-probe")
    assert request.headers["Accept"] == _PROTOBUF


async def test_built_in_check_raises_on_an_error_response(server: Server, cluster: Cluster) -> None:
    statuses = iter([403, 403, 401, 401, 401, 401, 500, 500])

    async def answer(request: web.Request) -> web.Response:
        status = next(statuses)
        if request.headers["Accept"] == _PROTOBUF:
            return web.Response(status=status, content_type=_PROTOBUF, body=b"k8s\x00")
        message = 'evictions "usher-probe" is forbidden: User "u" cannot get resource'
        return web.json_response({"message": message}, status=status)

    server.handler = answer
    for kind in (Forbidden, Forbidden, ServerFailure):
        with pytest.raises(kind, match="cannot get resource"):
            await cluster.is_built_in(EVICTIONS)


async def test_built_in_check_raises_a_transient_error_if_only_its_first_request_fails(
    server: Server, cluster: Cluster
) -> None:
    async def answer(request: web.Request) -> web.Response:
        status = 500 if request.headers["Accept"] == _PROTOBUF else 404
        return web.json_response({"message": "no"}, status=status)

    server.handler = answer
    with pytest.raises(ServerFailure, match="HTTP 500"):
        await cluster.is_built_in(EVICTIONS)


async def test_built_in_check_retries_with_reloaded_credentials(
    server: Server, cluster: Cluster
) -> None:
    async def pick(request: web.Request) -> web.Response:
        status = 404 if request.headers["Authorization"] == "Bearer new" else 401
        return web.Response(status=status, content_type=_PROTOBUF)

    server.handler = pick
    server._file.write_text(server._file.read_text().replace("secret", "new"))
    assert await cluster.is_built_in(EVICTIONS)


async def test_dry_run_sets_the_query_parameter(server: Server, cluster: Cluster) -> None:
    await cluster.create(EVICTIONS, "default", {}, dry_run=True)
    await cluster.create(EVICTIONS, "default", {})
    assert [request.query_string for request in server.requests] == ["dryRun=All", ""]


async def test_clock_skew_is_measured_from_the_date_header(
    server: Server, cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    dates = ["Wed, 01 Jul 2026 12:00:00 GMT", "", "nonsense"]
    ours = datetime(2026, 7, 1, 13, tzinfo=UTC)
    monkeypatch.setattr(clock, "now", lambda: ours)

    async def dated(_: web.Request) -> web.Response:
        return web.json_response({}, headers={"Date": dates.pop(0)})

    server.handler = dated
    assert cluster.is_clock_in_sync
    for _ in range(3):
        await cluster.get(EVICTIONS, KEY)
        assert abs(cluster.clock_ahead - timedelta(hours=1)) < timedelta(seconds=2)
        assert not cluster.is_clock_in_sync
    dates.append("Wed, 01 Jul 2026 13:00:29 GMT")
    await cluster.get(EVICTIONS, KEY)
    assert cluster.is_clock_in_sync


async def test_each_request_is_observed_once(server: Server) -> None:
    seen: list[tuple[str, str, str]] = []

    async def refuse(_: web.Request) -> web.Response:
        return web.json_response({}, status=401)

    async def lose(request: web.Request) -> web.Response:
        await cut_off(request)
        return web.Response()

    def observe(verb: str, resource: str, code: str, seconds: float) -> None:
        assert seconds >= 0
        seen.append((verb, resource, code))

    async with Cluster(
        find_kubeconfig(server._file, "", {}), "usher-test", observe=observe
    ) as cluster:
        await cluster.apply(EVICTIONS, KEY, {}, subresource="status", manager="me")
        server.handler = streaming(EVENT, EVENT)
        await watched(cluster)
        server.handler = refuse
        with pytest.raises(Forbidden):
            await cluster.get(PODS, KEY)
        server.handler = lose
        with pytest.raises(Unreachable):
            await cluster.create(PODS, "default", {})
    assert seen == [
        ("patch", "evictions/status", "200"),
        ("watch", "pods", "200"),
        ("get", "pods", "401"),  # and once more, with new credentials
        ("get", "pods", "401"),
        ("create", "pods", "<error>"),
    ]


# --- answers that are late, cut or missing ------------------------------------------------------


async def never(_: web.Request) -> web.StreamResponse:
    await asyncio.get_running_loop().create_future()
    raise AssertionError


def streaming(
    *lines: bytes, then: Callable[[web.Request], Awaitable[Any]] | None = None
) -> Handler:
    """Return a watch handler that sends ``lines``, and then ends or calls ``then``."""

    async def handler(request: web.Request) -> web.StreamResponse:
        response = web.StreamResponse()
        await response.prepare(request)
        for line in lines:
            await response.write(line)
        if then:
            await then(request)
        return response

    return handler


async def cut_off(request: web.Request) -> None:
    assert request.transport is not None
    request.transport.abort()


EVENT: Final = b'{"type":"ADDED","object":{"metadata":{"name":"a","resourceVersion":"7"}}}\n'


async def watched(cluster: Cluster) -> list[str]:
    async with aclosing(cluster.watch(PODS, "5", opened=lambda: None)) as events:
        return [decode_metadata(event.object).name async for event in events]


@pytest.fixture
def short_timeouts(monkeypatch: pytest.MonkeyPatch) -> None:
    """Shorten the timeouts."""
    monkeypatch.setattr(transport, "_TIMEOUT_SECONDS", 0.2)
    monkeypatch.setattr(watch_module, "_WATCH_TIMEOUT_SECONDS", 1.0)


async def test_request_timeout_raises_unreachable(
    short_timeouts: None, server: Server, cluster: Cluster
) -> None:
    server.handler = never
    with pytest.raises(Unreachable):
        await cluster.get(EVICTIONS, KEY)


async def test_truncated_response_raises_unreachable(server: Server, cluster: Cluster) -> None:
    server.handler = streaming(b'{"metadata":', then=cut_off)
    with pytest.raises(Unreachable):
        await cluster.get(EVICTIONS, KEY)


async def test_non_json_response_raises_server_failure(server: Server, cluster: Cluster) -> None:
    server.handler = streaming(b"<html>")
    with pytest.raises(ServerFailure):
        await cluster.get(EVICTIONS, KEY)


@pytest.mark.parametrize("events", [(), (EVENT,)], ids=["no event", "after an event"])
async def test_watch_that_outlasts_its_timeout_raises_watch_stalled(
    short_timeouts: None, server: Server, cluster: Cluster, events: tuple[bytes, ...]
) -> None:
    server.handler = streaming(*events, then=never)
    with pytest.raises(WatchStalled):
        await watched(cluster)


async def test_watch_closed_by_the_server_without_an_event_ends_normally(
    short_timeouts: None, server: Server, cluster: Cluster
) -> None:
    server.handler = streaming(then=lambda _: asyncio.sleep(0.4))
    assert await watched(cluster) == []


async def test_watch_without_response_headers_raises_unreachable(
    short_timeouts: None, server: Server, cluster: Cluster
) -> None:
    server.handler = never
    with pytest.raises(Unreachable):
        await watched(cluster)


async def test_watch_timeouts_are_jittered(server: Server, cluster: Cluster) -> None:
    server.handler = streaming(EVENT)
    for _ in range(20):
        await watched(cluster)
    asked = {int(request.query["timeoutSeconds"]) for request in server.requests}
    assert len(asked) > 1
    assert min(asked) >= 100
    assert max(asked) + 30 <= watch_module._WATCH_TIMEOUT_SECONDS


async def test_watch_yields_all_events_before_a_clean_end(server: Server, cluster: Cluster) -> None:
    server.handler = streaming(EVENT, EVENT)
    assert await watched(cluster) == ["a", "a"]


async def test_watch_that_is_cut_off_raises_unreachable(server: Server, cluster: Cluster) -> None:
    server.handler = streaming(EVENT, EVENT[:20], then=cut_off)
    with pytest.raises(Unreachable):
        await watched(cluster)


async def test_watch_that_ends_mid_line_raises_server_failure(
    server: Server, cluster: Cluster
) -> None:
    server.handler = streaming(EVENT[:20])
    with pytest.raises(ServerFailure):
        await watched(cluster)


TOO_OLD: Final = b'{"kind":"Status","code":410,"message":"too old"}'


async def test_watch_answered_with_410_raises_gone(server: Server, cluster: Cluster) -> None:
    async def answer(_: web.Request) -> web.Response:
        return web.Response(status=410, body=TOO_OLD, content_type="application/json")

    server.handler = answer
    with pytest.raises(Gone):
        await watched(cluster)


async def test_watch_error_event_with_410_raises_gone(server: Server, cluster: Cluster) -> None:
    server.handler = streaming(b'{"type":"ERROR","object":' + TOO_OLD + b"}\n")
    with pytest.raises(Gone):
        await watched(cluster)


async def test_list_sends_label_and_field_selectors(server: Server, cluster: Cluster) -> None:
    assert (
        await cluster.list(PODS, as_document, "db", "app=db", fields="spec.nodeName=node-1") == ()
    )
    query = dict(server.requests[0].query)
    assert query.pop("limit")
    assert query == {"labelSelector": "app=db", "fieldSelector": "spec.nodeName=node-1"}


async def test_forbidden_apply_names_the_missing_create_or_patch_permission(
    server: Server, cluster: Cluster
) -> None:
    words = 'forbidden: User "jane" cannot {} resource "evictions" in API group "lifecycle.k8s.io"'

    async def refuse(request: web.Request) -> web.Response:
        verb = "create" if len(server.requests) == 1 else "patch"
        return web.json_response({"message": words.format(verb)}, status=403)

    server.handler = refuse
    for verb in ("create", "patch"):
        with pytest.raises(Forbidden) as denied:
            await cluster.apply(EVICTIONS, KEY, {}, manager="me")
        assert denied.value.permission.startswith(f"{verb} evictions ")


@pytest.mark.parametrize(
    ("code", "body", "headers", "requests"),
    [
        (429, {}, {"Retry-After": "0"}, 11),
        (503, {}, {"Retry-After": "0"}, 11),
        (429, {}, {}, 1),
        (429, {"details": {"causes": [{"reason": "DisruptionBudget"}]}}, {"Retry-After": "0"}, 1),
        (429, {"message": 'admission webhook "a" denied the request'}, {"Retry-After": "0"}, 1),
        (503, {"message": 'admission webhook "a" denied the request'}, {"Retry-After": "0"}, 1),
    ],
)
async def test_commands_honor_retry_after(server: Server, code, body, headers, requests) -> None:
    async def busy(_: web.Request) -> web.Response:
        return web.json_response(body, status=code, headers=headers)

    server.handler = busy
    async with connect(find_kubeconfig(server._file, "", {}), "usher-test") as cluster:
        with pytest.raises(ClusterFailure):
            await cluster.evict(KEY, "uid")
    assert len(server.requests) == requests
