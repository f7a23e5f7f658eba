"""Which failures of the controller reach a pod's Events and EvictionRequests, and for how long."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from cluster.caches.store import build_cache_entry
from cluster.failures import (
    Conflict,
    Forbidden,
    NotFound,
    Rejected,
    ServerFailure,
    TooManyRequests,
    TooManyRequestsCause,
    Unreachable,
)
from controller import failure_reports
from controller.eviction.caches import InformerCaches, read_pod, request_cache_entry
from controller.eviction.routing import WorkItem
from controller.failure_reports import FailureReporter
from drain.objects.key import Key
from rules.model.api import PodReference
from rules.model.lifecycle.controller_failure import controller_failure
from tests.builders import served_objects
from tests.builders.served_objects import NAMESPACE
from tests.fakes.api_store import START
from webhook.gate.writes.request_plan import request_document

POD = served_objects.pod("web", 1)
UID = POD["metadata"]["uid"]
ITEM = WorkItem("request", Key(NAMESPACE, "drain-web"), UID)


class Scene:
    """A pod with one request. This is the reporter's context, and its API server."""

    def __init__(self):
        self.seconds, self.writes = 0.0, 0
        self.events, self.queue = [], set()
        self.view = InformerCaches()
        self.view.pods.put(build_cache_entry(POD, read_pod(POD)))
        self.cluster = SimpleNamespace(time=SimpleNamespace(now=lambda: START), apply=self.apply)
        self.writer = SimpleNamespace(write_as_leader=lambda *_: nullcontext())
        self.learn = {"evictionrequests": self.store}
        self.request = request_document(NAMESPACE, PodReference("web", UID), "jane", START, "")
        self.reporter = FailureReporter(self, lambda _: [UID])
        self.store(self.request)

    def store(self, request):
        self.request = request
        for change in self.view.requests.put(
            build_cache_entry(request, request_cache_entry(request))
        ):
            self.reporter.request_changed(change)

    async def apply(self, _resource, _key, document, **_):
        self.writes += 1
        return self.request | {"status": document["status"]}

    def record(self, event, regarding):
        self.events += [(each["name"], event.message) for each in regarding]

    def enqueue(self, item, _):
        self.queue.add(item)

    async def shown(self):
        while self.queue:
            item = self.queue.pop()
            await self.reporter.handlers[item.work](item)
        return controller_failure(entry.value for entry in self.view.requests)

    async def after(self, failure, seconds=0, item=ITEM):
        self.seconds += seconds
        self.reporter.note_result(item, failure)
        return await self.shown()


@pytest.fixture
def scene(monkeypatch):
    scene = Scene()
    monkeypatch.setattr(failure_reports, "monotonic", lambda: scene.seconds)
    return scene


@pytest.mark.parametrize("item", [ITEM, WorkItem("slots", Key(NAMESPACE, "slots"), "")])
@pytest.mark.parametrize("failure", [Rejected("no quota"), Forbidden("no", "create evictions")])
async def test_rejection_is_shown_at_once_and_until_the_item_succeeds(scene, failure, item):
    assert await scene.after(failure, item=item) == failure.explanation
    ((pod, message),) = scene.events
    assert (pod, message.endswith(failure.explanation)) == ("web", True)
    assert await scene.after(None, item=item) == ""


@pytest.mark.parametrize(
    ("failure", "is_shown"),
    [
        (ServerFailure("failed calling webhook"), True),
        (NotFound("no such resource"), True),
        (TooManyRequests("not now", source=TooManyRequestsCause.ADMISSION), True),
        (TooManyRequests("overloaded"), False),
        (Conflict("changed"), False),
        (Unreachable("timeout"), False),
    ],
    ids=repr,
)
async def test_other_failure_is_shown_only_if_it_is_a_lasting_rejection(scene, failure, is_shown):
    assert await scene.after(failure) == ""
    assert await scene.after(failure, 15) == (failure.message if is_shown else "")


async def test_refusal_of_a_starting_api_server_is_not_shown(scene):
    assert await scene.after(Forbidden("no", "create evictions", refused_seconds=0.5)) == ""


async def test_repeated_rejection_is_written_once_and_a_changing_one_once_a_minute(scene):
    for _ in range(3):
        await scene.after(Rejected("no quota"), 300)
    assert scene.writes == 1
    assert await scene.after(Rejected("denied at 12:00:59"), 59) == "no quota"
    assert await scene.after(Rejected("denied at 12:01:00"), 1) == "denied at 12:01:00"


async def test_failure_stays_while_another_item_of_the_pod_fails(scene):
    other = ITEM._replace(work="eviction")
    await scene.after(Rejected("first"))
    await scene.after(Rejected("second"), item=other)
    assert await scene.after(None) == "second"


async def test_new_leader_removes_the_previous_leaders_condition(scene):
    await scene.after(Rejected("no quota"))
    scene.reporter = FailureReporter(scene, lambda _: [])
    await scene.reporter.run()
    assert await scene.shown() == ""


async def test_withdrawn_request_loses_the_condition(scene):
    await scene.after(Rejected("no quota"))
    scene.store(scene.request | {"spec": scene.request["spec"] | {"intent": "Withdrawn"}})
    assert await scene.shown() == ""
