"""The cause of an unready or a missing replacement, and how often it is read."""

import json
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import pytest

from cluster.failures import Forbidden, ServerFailure
from controller.workloads import causes
from controller.workloads.causes import ReplacementCauses
from drain.objects.key import Key
from rules.model.api import OwnerReference
from tests.fakes.lists import FakeLists, Listed

KEY = Key("shop", "web-2")
WORKLOAD = Key("shop", "StatefulSet/db")
OWNER = OwnerReference(kind="StatefulSet", name="db", uid="1")
INITIALIZED = {"name": "setup", "ready": True, "state": {"terminated": {"reason": "Completed"}}}


def at(seconds):
    return datetime(2026, 7, 1, 12, tzinfo=UTC) + timedelta(seconds=seconds)


class Scene(FakeLists):
    """An API server with one pod and its Warning Events, the newest first."""

    def __init__(self):
        self.seconds, self.reads, self.status, self.warnings = 0, [], {}, []
        self.pod_failure = self.event_failure = self.causes = self.limit = None
        self.event_lists = []
        self.time = SimpleNamespace(now=lambda: at(self.seconds))

    @property
    def pod(self):
        metadata = {"namespace": "shop", "uid": "1", "creationTimestamp": at(0).isoformat()}
        return {"metadata": metadata, "status": self.status}

    def report(self, status):
        self.status = status
        self.causes.on_pod_event(json.dumps(self.pod).encode())

    async def get(self, *_):
        self.reads.append(self.seconds)
        if self.pod_failure:
            raise self.pod_failure
        return self.pod

    async def answer_list(self, query):
        assert query.fields.startswith("involvedObject.uid=1,type=Warning")
        self.event_lists.append(self.seconds)
        if self.event_failure:
            raise self.event_failure
        events = (
            {"message": message, "lastTimestamp": f"2026-07-01T12:00:{59 - age}Z"}
            for age, message in enumerate(self.warnings)
        )
        return Listed(reversed(list(events)))

    async def cause_after(self, seconds):
        """Ask once a second."""
        for _ in range(seconds):
            await self.causes.of_unready_pod(KEY, "1", self.limit)
            self.seconds += 1
        return await self.causes.of_unready_pod(KEY, "1", self.limit)

    async def cause_of_missing_pod_after(self, seconds):
        for _ in range(seconds):
            await self.causes.of_missing_pod(WORKLOAD, OWNER, self.limit)
            self.seconds += 1
        return await self.causes.of_missing_pod(WORKLOAD, OWNER, self.limit)


@pytest.fixture
def scene(monkeypatch):
    scene = Scene()
    monkeypatch.setattr(causes, "monotonic", lambda: scene.seconds)
    scene.causes = ReplacementCauses(scene)
    return scene


def container(*, after=INITIALIZED, **state):
    return {
        "initContainerStatuses": [after],
        "containerStatuses": [{"name": "app", "state": state}],
    }


def init_container(**state):
    return container(after={"name": "setup", "state": state}, waiting={"reason": "PodInitializing"})


def condition(kind, message):
    return {"conditions": [{"type": kind, "status": "False", "message": message}]}


ERRORS = {
    "0/3 nodes are available": condition("PodScheduled", "0/3 nodes are available"),
    "Pod was rejected": {"phase": "Failed", "message": "Pod was rejected"},
    "ErrImagePull: not found": container(
        waiting={"reason": "ErrImagePull", "message": "not found"}
    ),
    "CrashLoopBackOff: back-off": init_container(
        waiting={"reason": "CrashLoopBackOff", "message": "back-off"}
    ),
    "InvalidImageName: beside a sidecar": container(
        after={"name": "proxy", "state": {"running": {}}},
        waiting={"reason": "InvalidImageName", "message": "beside a sidecar"},
    ),
    r"\x1b[2J": {"message": "\x1b[2J"},
    f"{'x' * 192}…{'x' * 190} not found": {"message": "x" * 5000 + " not found"},
}
USUAL_STEPS = {
    "readiness gate lb is unmet": condition("Ready", "readiness gate lb is unmet"),
    "ContainerCreating: last warning: new": container(waiting={"reason": "ContainerCreating"}),
    "container app is running, but not ready: last warning: new": container(running={}),
    "init container setup is running, but not ready: last warning: new": init_container(running={}),
    "last warning: new": {},
}


@pytest.mark.parametrize("cause", ERRORS, ids=lambda cause: cause[:30])
async def test_error_in_the_status_appears_at_once_and_costs_no_request(scene, cause):
    scene.causes.expect_replacements("shop")
    scene.report({})
    assert await scene.cause_after(1) == ""
    scene.report(ERRORS[cause])
    assert await scene.cause_after(0) == f"web-2: {cause}"
    assert await scene.cause_after(300) == f"web-2: {cause}"
    assert scene.reads == scene.event_lists == []


@pytest.mark.parametrize("cause", USUAL_STEPS, ids=lambda cause: cause[:30])
async def test_usual_step_is_a_cause_only_after_a_minute(scene, cause):
    scene.status, scene.warnings = USUAL_STEPS[cause], ["new", "old"]
    assert await scene.cause_after(59) == ""
    assert not scene.event_lists
    assert await scene.cause_after(1) == f"web-2: {cause}"


async def test_crashing_container_keeps_a_cause_while_it_runs_again(scene):
    scene.status = container(running={})
    scene.status["containerStatuses"][-1]["restartCount"] = 1
    assert await scene.cause_after(0) == "web-2: container app has restarted, and is not ready"
    assert not scene.event_lists


async def test_error_without_a_message_gets_the_last_warning_after_a_minute(scene):
    scene.status, scene.warnings = container(terminated={"reason": "OOMKilled"}), ["new"]
    error = "web-2: container app has exited (OOMKilled)"
    assert await scene.cause_after(0) == error
    assert await scene.cause_after(60) == f"{error}: last warning: new"


@pytest.mark.parametrize("ask", [Scene.cause_after, Scene.cause_of_missing_pod_after])
@pytest.mark.parametrize(("limit", "first_list"), [(600, 60), (120, 60), (60, 15), (20, 5)])
async def test_events_are_listed_earlier_if_the_limit_is_near(scene, ask, limit, first_list):
    scene.limit, scene.warnings = at(limit), ["no volume"]
    assert (await ask(scene, first_list)).endswith(": last warning: no volume")
    assert scene.event_lists == [first_list]


async def test_wait_for_a_node_does_not_count_as_part_of_the_start(scene):
    scene.status = condition("PodScheduled", "0/3 nodes are available")
    await scene.cause_after(180)
    bound = {"type": "PodScheduled", "status": "True", "lastTransitionTime": at(180).isoformat()}
    scene.report({"conditions": [bound], **container(running={})})
    assert await scene.cause_after(59) == ""
    assert await scene.cause_after(1) == "web-2: container app is running, but not ready"


async def test_pod_that_broke_before_the_drain_is_read_once_and_is_overdue(scene):
    scene.report(container(running={}))
    scene.seconds = 3600
    assert await scene.cause_after(10) == "web-2: container app is running, but not ready"
    assert (scene.reads, scene.event_lists) == ([3600], [3605])


async def test_each_missing_pod_gets_a_minute_and_then_the_last_warning_of_its_owner(scene):
    scene.warnings = ["quota"]
    assert await scene.cause_of_missing_pod_after(59) == ""
    scene.causes.note_no_missing_pod(WORKLOAD)
    assert await scene.cause_of_missing_pod_after(59) == ""
    assert await scene.cause_of_missing_pod_after(1) == "StatefulSet db: last warning: quota"


async def test_events_are_listed_ever_more_rarely_until_the_pod_takes_another_step(scene):
    await scene.cause_after(140)
    scene.report({})
    await scene.cause_after(10)
    scene.report(container(running={}))
    await scene.cause_after(5)
    assert scene.event_lists == [60, 70, 90, 130, 155]


async def test_events_that_cannot_be_read_are_mentioned_and_a_timeout_keeps_the_cause(scene):
    scene.status = container(waiting={"reason": "ContainerCreating"})
    scene.event_failure = Forbidden("forbidden", permission="list events")
    cause = await scene.cause_after(60)
    assert cause.startswith("web-2: ContainerCreating: cannot read its Events: ")
    assert "list events" in cause
    scene.event_failure = TimeoutError()
    assert await scene.cause_after(60) == cause


async def test_pod_that_cannot_be_read_is_tried_ever_more_rarely(scene):
    scene.status, scene.pod_failure = {"message": "rejected"}, ServerFailure("timeout")
    assert await scene.cause_after(60) == ""
    scene.pod_failure = None
    assert await scene.cause_after(10) == "web-2: rejected"
    assert scene.reads == [0, 10, 30, 70]


def test_error_of_a_surge_is_kept_per_workload_until_surge_clears_it(scene):
    web, cart = Key("shop", "Deployment/web"), Key("shop", "Deployment/cart")
    scene.causes.note_surge_error(web, "exceeded quota\x1b[2J")
    assert scene.causes.of_surge(web) == r"exceeded quota\x1b[2J"
    assert scene.causes.of_surge(cart) == ""
    scene.causes.note_surge_error(web, "")
    assert scene.causes.of_surge(web) == ""


def test_error_of_a_surge_that_reports_no_more_is_forgotten(scene):
    web = Key("shop", "Deployment/web")
    scene.causes.note_surge_error(web, "exceeded quota")
    scene.seconds += 30
    assert scene.causes.of_surge(web) == "exceeded quota"
    scene.seconds += 31
    assert scene.causes.of_surge(web) == ""
