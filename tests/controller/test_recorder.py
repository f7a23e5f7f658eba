"""Events are sent once, in the background. One that cannot be sent is dropped quietly."""

import asyncio
from datetime import timedelta
from typing import Any

import pytest
from prometheus_client import CollectorRegistry, Counter

from cluster import recorder as recorder_module
from cluster.event import Event, EventLevel, involved_objects
from cluster.failures import ClusterFailure, Forbidden, Unreachable
from cluster.recorder import MAX_MESSAGE, MAX_WAITING, REPEAT_SECONDS, EventRecorder
from cluster.resources import EVENTS, Resource
from rules.model.api import Eviction
from rules.model.decode import decode_model
from tests.builders import served_objects
from tests.builders.served_objects import Document
from tests.fakes.api_store import START

REFUSED = Event("EvictionRefused", "The disruption budget b needs 1", is_warning=True)
QUIET = Event("EvictionSucceeded", "PodDeleted", EventLevel.ALL)


def eviction(number: int = 7) -> Eviction:
    target = served_objects.target_of(served_objects.pod("web", 1))
    return decode_model(
        Eviction, served_objects.eviction("pod-1-web", target, number, "2026-07-01T12:00:00Z")
    )


class Cluster:
    """Takes Events, or fails."""

    def __init__(self, failure: ClusterFailure | None = None) -> None:
        self.failure = failure
        self.created: list[Document] = []

    async def create(self, resource: Resource, namespace: str, document: Document) -> Document:
        assert (resource, namespace) == (EVENTS, document["metadata"]["namespace"])
        if self.failure:
            raise self.failure
        self.created.append(document)
        return document


class Bench:
    """A recorder, its cluster, and a frozen monotonic clock."""

    def __init__(self, level: EventLevel, failure: ClusterFailure | None = None) -> None:
        self.cluster = Cluster(failure)
        self.counter = Counter("events", "", ("result",), registry=CollectorRegistry())
        cluster: Any = self.cluster
        self.recorder = EventRecorder(cluster, level, self.counter, "usher-controller")
        self.seconds = 1000.0

    async def send(self) -> list[Document]:
        """Everything that was recorded so far."""
        task = asyncio.create_task(self.recorder.run())
        for _ in range(self.recorder._waiting.qsize() + 1):
            await asyncio.sleep(0)
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
        return self.cluster.created

    def count(self, result: str) -> float:
        value: float = self.counter.labels(result)._value.get()
        return value


@pytest.fixture
def bench(monkeypatch: pytest.MonkeyPatch) -> Bench:
    bench = Bench(EventLevel.NOTABLE)
    monkeypatch.setattr(recorder_module, "monotonic", lambda: bench.seconds)
    return bench


async def test_an_event_is_recorded_for_the_eviction_and_its_pod(bench: Bench) -> None:
    bench.recorder.record(REFUSED, involved_objects(eviction()))
    first, second = await bench.send()
    assert [e["involvedObject"]["kind"] for e in (first, second)] == ["Eviction", "Pod"]
    assert second["involvedObject"]["uid"] == served_objects.uid(1)
    assert (first["type"], first["reason"], first["count"]) == ("Warning", "EvictionRefused", 1)
    assert first["message"] == REFUSED.message
    assert first["metadata"]["name"] != second["metadata"]["name"]
    assert bench.count("ok") == 2


async def test_names_of_an_objects_events_sort_by_time(
    bench: Bench, monkeypatch: pytest.MonkeyPatch
) -> None:
    times = (START + timedelta(milliseconds=100 * number) for number in range(20))
    monkeypatch.setattr(recorder_module.clock, "now", lambda: next(times))
    for number in range(20):
        event = Event("EvictionHeld", str(number), EventLevel.NOTABLE)
        bench.recorder.record(event, list(involved_objects(eviction()))[:1])
    names = [each["metadata"]["name"] for each in await bench.send()]
    assert (len(names), names) == (20, sorted(names))


async def test_control_characters_in_a_message_are_escaped(bench: Bench) -> None:
    event = Event("EvictionHeld", "\u202e4h \x1b[0m ä", EventLevel.NOTABLE)
    bench.recorder.record(event, involved_objects(eviction()))
    first, _ = await bench.send()
    assert first["message"] == r"\u202e4h \x1b[0m ä"


async def test_repeated_events_are_aggregated_and_sent_later(bench: Bench) -> None:
    for _ in range(5):
        bench.recorder.record(REFUSED, involved_objects(eviction()))
    assert len(await bench.send()) == 2
    bench.seconds += REPEAT_SECONDS
    bench.recorder.record(REFUSED, involved_objects(eviction()))
    *_, last = await bench.send()
    assert last["count"] == 5
    bench.seconds += REPEAT_SECONDS
    bench.recorder.record(REFUSED, involved_objects(eviction()))
    *_, last = await bench.send()
    assert last["count"] == 1


async def test_same_event_is_recorded_for_each_eviction_but_once_for_the_pod(bench: Bench) -> None:
    bench.recorder.record(REFUSED, involved_objects(eviction(7)))
    bench.recorder.record(REFUSED, involved_objects(eviction(8)))
    kinds = [event["involvedObject"]["kind"] for event in await bench.send()]
    assert kinds == ["Eviction", "Pod", "Eviction"]


@pytest.mark.parametrize(
    ("level", "types"),
    [(EventLevel.NONE, []), (EventLevel.NOTABLE, ["Warning"]), (EventLevel.ALL, None)],
)
async def test_event_level_filters_the_recorded_events(
    level: EventLevel, types: list[str] | None
) -> None:
    bench = Bench(level)
    bench.recorder.record(QUIET, involved_objects(eviction()))
    bench.recorder.record(REFUSED, involved_objects(eviction()))
    wanted = ["Normal", "Warning"] if types is None else types
    assert [e["type"] for e in await bench.send()][::2] == wanted


async def test_long_message_is_truncated(bench: Bench) -> None:
    bench.recorder.record(Event("EvictionRefused", "x" * 5000), involved_objects(eviction()))
    assert [len(event["message"]) for event in await bench.send()] == [MAX_MESSAGE] * 2


async def test_events_are_dropped_when_the_queue_is_full(bench: Bench) -> None:
    for number in range(MAX_WAITING // 2 + 5):
        bench.recorder.record(Event("EvictionRefused", str(number)), involved_objects(eviction()))
    assert bench.count("dropped") == 10


@pytest.mark.parametrize("failure", [Unreachable("no"), Forbidden("no", "create events")])
async def test_event_that_cannot_be_sent_is_counted_as_lost(failure: ClusterFailure) -> None:
    bench = Bench(EventLevel.NOTABLE, failure)
    bench.recorder.record(REFUSED, involved_objects(eviction()))
    assert await bench.send() == []
    assert bench.count("lost") == 2


async def test_events_of_cluster_scoped_objects_go_to_the_default_namespace() -> None:
    bench = Bench(EventLevel.NOTABLE)
    node = {"apiVersion": "v1", "kind": "Node", "namespace": "", "name": "n", "uid": "u"}
    bench.recorder.record(REFUSED, [node])
    bench.recorder.record(QUIET, [node])
    (event,) = await bench.send()
    assert event["metadata"]["namespace"] == "default"
    assert event["involvedObject"] == node


async def test_event_about_a_copy_does_not_suppress_the_originals(bench: Bench) -> None:
    _, pod = involved_objects(eviction())
    bench.recorder.record(REFUSED, [{**pod, "namespace": "copy"}, pod])
    sent = await bench.send()
    assert [each["metadata"]["namespace"] for each in sent] == ["copy", pod["namespace"]]
