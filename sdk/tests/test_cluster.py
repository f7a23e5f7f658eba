"""How the SDK handles the API server's responses."""

import asyncio
import json
from collections.abc import Iterator
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from http import HTTPStatus
from itertools import repeat
from typing import Any, Self
from unittest.mock import AsyncMock, MagicMock

import aiohttp
import pytest
from kubernetes_asyncio import client
from usher_responder import Turn, _follower, _turn, respond, responder
from usher_responder._client import ClusterEvictions
from usher_responder.evictions import ClusterError, MissingError, ServerTime
from usher_responder.protocol import Document
from usher_responder.testing import FakeEvictions

NAME = "db.acme.io/failover"


@responder(NAME)
async def work(turn: Turn) -> None:
    await turn.report("failed over")


@pytest.fixture(autouse=True)
def no_retry_delay(monkeypatch: pytest.MonkeyPatch) -> None:
    """No pause between attempts."""

    def pauses() -> Iterator[float]:
        return repeat(0.0)

    monkeypatch.setattr(_turn, "backoff_delays", pauses)
    monkeypatch.setattr(_follower, "backoff_delays", pauses)


def failure(status: HTTPStatus) -> Exception:
    return client.ApiException(status=status, reason=status.phrase)


class Api:
    """A fake of the library's API object, whose first requests raise these ``failures``."""

    def __init__(self, fake: FakeEvictions, *failures: Exception | None) -> None:
        self._fake = fake
        self._failures = list(failures)
        self.lists = 0

    def _fail(self) -> None:
        if self._failures and (failure := self._failures.pop(0)):
            raise failure

    async def get_namespaced_custom_object_with_http_info(self, *where: str, **_: Any) -> Any:
        self._fail()
        return await self._fake.get(where[2], where[4]), 200, {}

    async def patch_namespaced_custom_object_status_with_http_info(
        self, *_: str, body: bytes, **__: Any
    ) -> Any:
        self._fail()
        patch = json.loads(body)
        (report,) = patch["status"]["responders"]
        await self._fake.report(patch, report)
        return {}, 200, {}

    async def list_namespaced_custom_object_with_http_info(self, *_: str, **__: Any) -> Any:
        self.lists += 1
        if self.lists > 3:
            raise asyncio.CancelledError
        response = MagicMock(status=200, headers={})
        page = b'{"metadata": {"resourceVersion": "7"}, "items": []}'
        response.content.readany = AsyncMock(side_effect=[page, b""])
        return response

    async def list_namespaced_custom_object(self, *_: str, **__: Any) -> Any:
        raise AssertionError("the watch is replaced")


def cluster(api: Any) -> ClusterEvictions:
    return ClusterEvictions(api, "default")


@pytest.mark.parametrize(
    "problem",
    [
        failure(HTTPStatus.CONFLICT),
        failure(HTTPStatus.TOO_MANY_REQUESTS),
        failure(HTTPStatus.INTERNAL_SERVER_ERROR),
        failure(HTTPStatus.UNPROCESSABLE_ENTITY),
        TimeoutError(),
        ConnectionResetError(),
        aiohttp.ServerDisconnectedError(),
    ],
    ids=repr,
)
async def test_failed_report_is_retried_after_rereading_the_eviction(problem: Exception) -> None:
    fake = FakeEvictions()
    eviction = fake.add(work)
    api = Api(fake, None, problem, problem, problem)
    assert await Turn(cluster(api), NAME, eviction.document).run(work.work) == "completed"
    assert eviction.reports[-1]["message"] == "failed over"
    assert "completionTime" in eviction.reports[-1]


@pytest.mark.parametrize(
    ("status", "reason", "is_rejection"),
    [
        (400, "error decoding YAML", True),
        (403, "forbidden", True),
        (413, "too large", True),
        (422, "invalid", True),
        (500, 'admission webhook "a" denied the request', True),
        (500, "etcd is unavailable", False),
        (429, "too many requests", False),
        (409, "conflict", False),
    ],
)
async def test_only_a_rejection_replaces_the_message(
    status: int, reason: str, *, is_rejection: bool
) -> None:
    fake = FakeEvictions()
    eviction = fake.add(work)
    api = Api(fake, None, client.ApiException(status=status, reason=reason))
    await Turn(cluster(api), NAME, eviction.document).run(work.work)
    assert "completionTime" in eviction.reports[-1]
    assert (eviction.messages[-1] != "failed over") == is_rejection


async def test_no_report_is_sent_for_a_deleted_or_recreated_eviction() -> None:
    fake = FakeEvictions()
    eviction = fake.add(work)
    before = Turn(fake, NAME, eviction.document)
    eviction.document["metadata"]["uid"] = "another"
    await before.run(work.work)
    fake.delete(eviction)
    await before.run(work.work)
    assert eviction.reports == []


class OldWatch:
    """A watch whose resource version is too old for the API server."""

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None: ...

    def stream(self, *_: Any, **__: Any) -> Self:
        return self

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Document:
        raise failure(HTTPStatus.GONE)


async def test_expired_watch_causes_a_relist(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("usher_responder._client.watch.Watch", OldWatch)
    api = Api(FakeEvictions())
    with suppress(asyncio.CancelledError):
        await respond(work, evictions=cluster(api))
    assert api.lists == 4


async def test_not_found_raises_missing_error_and_other_failures_cluster_error() -> None:
    fake = FakeEvictions()
    with pytest.raises(MissingError):
        await cluster(Api(fake, failure(HTTPStatus.NOT_FOUND))).get("default", "gone")
    with pytest.raises(ClusterError, match="Conflict"):
        await cluster(Api(fake, failure(HTTPStatus.CONFLICT))).get("default", "gone")


def test_server_time_is_taken_from_the_date_header() -> None:
    time = ServerTime()
    time.learn("Wed, 01 Jul 2026 12:00:00 GMT")
    assert time.now() - datetime(2026, 7, 1, 12, tzinfo=UTC) < timedelta(minutes=1)
    time.learn(None)
    assert time.now() - datetime(2026, 7, 1, 12, tzinfo=UTC) < timedelta(minutes=1)
