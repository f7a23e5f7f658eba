"""What is sent for a planned write."""

from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any, Final

import pytest
from structlog.testing import capture_logs

from cluster.connection.server_time import ServerTime
from cluster.failures import ClusterFailure, Conflict, NotFound, Rejected
from controller.eviction.planning.writes import (
    EVICTION_REQUESTS,
    EVICTIONS,
    Write,
    request_status_write,
)
from controller.eviction.verification import CacheUpdater
from controller.eviction.writer import InvalidWriteError, Writer
from controller.metrics import Metrics
from drain.objects.key import Key
from rules.model.api import EVICTOR, Eviction, EvictionRequest
from rules.model.decode import decode_model
from rules.model.request import Operation, Request
from tests.builders import served_objects

_KEY: Final = Key("db", "pod-1-web-0")
_NOON: Final = "2026-07-01T12:00:00Z"
_BEFORE_NOON: Final = "2026-07-01T11:55:00Z"
_UID: Final = "11111111-2222-3333-4444-555555555555"
_EVICTION: Final = {
    "apiVersion": "lifecycle.k8s.io/v1alpha1",
    "kind": "Eviction",
    "metadata": {"name": _KEY.name, "namespace": _KEY.namespace},
    "spec": {"target": {"pod": {"name": "web-0", "uid": _UID}}},
}


_NEWER: Final = {**_EVICTION, "metadata": {"name": _KEY.name, "resourceVersion": "8"}}


class _Cluster:
    def __init__(self, *failures: ClusterFailure, is_there: bool = True) -> None:
        """``failures`` answer the first writes. ``is_there`` says whether the object exists."""
        self.sent: list[Mapping[str, Any]] = []
        self.time = ServerTime()
        self._is_there = is_there
        self._failures = list(failures)

    async def apply(self, _: Any, __: Any, document: Mapping[str, Any], **___: Any) -> Any:
        self.sent.append(document)
        if self._failures:
            raise self._failures.pop(0)
        return document

    async def get(self, *_: Any) -> Any:
        if not self._is_there:
            raise NotFound("no such object")
        return _NEWER


@pytest.mark.parametrize(
    ("subresource", "exists", "uid"),
    [("", True, "u"), ("", False, None), ("status", True, None)],
)
async def test_update_carries_the_uid_so_it_cannot_recreate_the_object(
    subresource: str, *, exists: bool, uid: str | None
) -> None:
    cluster = _Cluster()
    await _apply(cluster, subresource, exists=exists)
    (sent,) = cluster.sent
    assert sent["metadata"].get("uid") == uid
    assert sent["metadata"]["name"] == _KEY.name
    assert "uid" not in _EVICTION["metadata"]


@pytest.mark.parametrize("second", [Conflict("modified"), Rejected("invalid")])
async def test_rejected_write_is_retried_with_the_cached_resource_version(
    second: ClusterFailure,
) -> None:
    cluster = _Cluster(Rejected("invalid"), second)
    with pytest.raises(type(second)):
        await _apply(cluster, "", exists=True)
    first, again = cluster.sent
    assert "resourceVersion" not in first["metadata"]
    assert again == {**first, "metadata": {**first["metadata"], "resourceVersion": "7"}}


async def test_eviction_status_write_carries_the_cached_resource_version() -> None:
    cluster = _Cluster(Rejected("invalid"))
    with pytest.raises(Rejected):
        await _apply(cluster, "status", exists=True)
    (sent,) = cluster.sent
    assert sent["metadata"]["resourceVersion"] == "7"


async def test_request_status_write_cannot_reach_a_successor_with_the_same_name() -> None:
    """The gate reuses names. A successor that got this observedGeneration could never lower it."""
    cluster, learned = _Cluster(Conflict("modified")), []
    writer = Writer(cluster, Metrics(), {EVICTION_REQUESTS: learned.append}, lambda: True)
    document = served_objects.request(
        _KEY.name, _EVICTION["spec"]["target"], 1, _NOON, "a.io/b", "Eviction"
    )
    document["metadata"] |= {"generation": 2, "resourceVersion": "7"}
    stored = decode_model(EvictionRequest, document)
    judged = Request(
        operation=Operation.UPDATE,
        now=datetime.fromisoformat(_NOON),
        object=stored,
        old_object=stored,
        subresource="status",
    )
    with pytest.raises(Conflict):
        await writer.apply(request_status_write(_KEY, (), generation=2), judged, "me")
    (sent,) = cluster.sent
    assert sent["metadata"]["resourceVersion"] == "7"
    assert learned == [_NEWER]


async def test_conflict_refreshes_the_cached_object() -> None:
    cluster = _Cluster(Conflict("modified"))
    learned: list[Mapping[str, Any]] = []
    with pytest.raises(Conflict):
        await _apply(cluster, "status", exists=True, learn=learned.append)
    assert learned == [_NEWER]


async def test_rejected_creation_is_not_retried() -> None:
    cluster = _Cluster(Rejected("invalid"), is_there=False)
    with pytest.raises(Rejected):
        await _apply(cluster, "", exists=False)
    assert len(cluster.sent) == 1


async def test_rejection_after_a_clock_jump_is_treated_as_a_conflict() -> None:
    cluster = _Cluster()
    refuse = cluster.apply

    async def jump(*given: Any, **more: Any) -> Any:
        await refuse(*given, **more)
        cluster.time.jumps += 1
        raise Rejected("status.responders[0].startTime: must be the present time")

    cluster.apply = jump  # type: ignore[method-assign]
    with pytest.raises(Conflict):
        await _apply(cluster, "status", exists=True)


async def test_a_creation_under_a_name_that_was_taken_meanwhile_is_a_conflict() -> None:
    """The item is then reconciled again at once, with the refreshed object."""
    cluster, learned = _Cluster(Rejected("field is immutable")), []
    with pytest.raises(Conflict):
        await _apply(cluster, "", exists=False, learn=learned.append)
    assert learned == [_NEWER]


async def test_status_update_waits_for_a_clock_that_was_set_back_after_an_interruption() -> None:
    """Each update checks again that the interrupted responder was silent for long enough."""
    cluster, metrics = _Cluster(), Metrics()
    with pytest.raises(Rejected, match=f"clock was set back.* before {_NOON}"):
        await _add_requester(cluster, metrics, "a.io/c", now=_BEFORE_NOON)
    assert (cluster.sent, _refused_writes(metrics)) == ([], 0)
    await _add_requester(cluster, metrics, "a.io/c", now=_NOON)
    assert len(cluster.sent) == 1


@pytest.mark.parametrize("now", [_NOON, _BEFORE_NOON])
async def test_write_that_is_invalid_at_any_time_is_counted_as_a_bug(now: str) -> None:
    cluster, metrics = _Cluster(), Metrics()
    with capture_logs() as logs, pytest.raises(InvalidWriteError):
        await _add_requester(cluster, metrics, "not a name", now=now)
    assert [line["log_level"] for line in logs] == ["error"]
    assert (cluster.sent, _refused_writes(metrics)) == ([], 1)


async def _add_requester(cluster: Any, metrics: Metrics, name: str, *, now: str) -> None:
    """Update an Eviction whose first responder was interrupted at noon."""
    status = {
        "observedGeneration": 1,
        "requesters": [{"name": "a.io/b", "intent": "Eviction"}],
        "targetResponders": [
            {"name": "a.io/silent", "priority": 1000, "state": "Interrupted"},
            {"name": EVICTOR, "priority": 100, "state": "Active"},
        ],
        "responders": [
            {"name": "a.io/silent", "startTime": "2026-07-01T11:40:00Z"},
            {"name": EVICTOR, "startTime": _NOON},
        ],
    }
    requesters = [*status["requesters"], {"name": name, "intent": "Eviction"}]
    updated = {**_EVICTION, "status": {**status, "requesters": requesters}}
    judged = Request(
        operation=Operation.UPDATE,
        now=datetime.fromisoformat(now),
        object=decode_model(Eviction, updated),
        old_object=decode_model(Eviction, {**_EVICTION, "status": status}),
        subresource="status",
    )
    write = Write(resource=EVICTIONS, subresource="status", key=_KEY, apply=updated)
    writer = Writer(cluster, metrics, {EVICTIONS: lambda _: None}, lambda: True)
    await writer.apply(write, judged, "me")


def _refused_writes(metrics: Metrics) -> float:
    (counter,) = metrics.refused_writes.collect()
    return counter.samples[0].value


async def _apply(
    cluster: Any, subresource: str, *, exists: bool, learn: CacheUpdater = lambda _: None
) -> None:
    writer = Writer(cluster, Metrics(), {"evictions": learn}, lambda: True)
    write = Write(resource=EVICTIONS, subresource=subresource, key=_KEY, apply=_EVICTION)
    metadata = {**_EVICTION["metadata"], "uid": "u", "resourceVersion": "7"}  # type: ignore[dict-item]
    stored = decode_model(Eviction, {**_EVICTION, "metadata": metadata})
    judged = Request(
        operation=Operation.UPDATE if exists else Operation.CREATE,
        now=datetime(2026, 7, 1, tzinfo=UTC),
        object=decode_model(Eviction, _EVICTION) if not exists else stored,
        old_object=stored if exists else None,
        subresource=subresource,
    )
    await writer.apply(write, judged, "me")
