"""The cause of an unready or a missing replacement, and how often it is read."""

import json

import pytest

from cluster.client import Page
from cluster.failures import Forbidden, ServerFailure
from cluster.key import Key
from controller._add_ons.hold_records import causes
from controller._add_ons.hold_records.causes import ReplacementCauses
from rules.api import OwnerReference

KEY = Key("shop", "web-2")
INITIALIZED = {"name": "setup", "ready": True, "state": {"terminated": {"reason": "Completed"}}}


class Scene:
    """An API server with one pod and its Warning Events, the newest first."""

    def __init__(self):
        self.seconds, self.reads, self.status, self.warnings = 0, [], {}, []
        self.pod_failure = self.event_failure = self.causes = None

    async def get(self, *_):
        self.reads.append(self.seconds)
        if self.pod_failure:
            raise self.pod_failure
        return {"status": self.status}

    async def encoded_pages(self, *_, fields):
        assert fields.startswith("involvedObject.uid=1,type=Warning")
        if self.event_failure:
            raise self.event_failure
        events = (
            {"message": message, "lastTimestamp": f"2026-07-01T12:00:{59 - age}Z"}
            for age, message in enumerate(self.warnings)
        )
        yield Page([json.dumps(each).encode() for each in events][::-1], "1")

    async def cause_after(self, seconds):
        """Ask once a second."""
        for _ in range(seconds):
            await self.causes.of_unready_pod(KEY, "1")
            self.seconds += 1
        return await self.causes.of_unready_pod(KEY, "1")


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


CAUSES = {
    "0/3 nodes are available": condition("PodScheduled", "0/3 nodes are available"),
    "readiness gate lb is unmet": condition("Ready", "readiness gate lb is unmet"),
    "Pod was rejected": {"phase": "Failed", "message": "Pod was rejected"},
    "ErrImagePull: not found": container(
        waiting={"reason": "ErrImagePull", "message": "not found"}
    ),
    "CrashLoopBackOff: back-off": init_container(
        waiting={"reason": "CrashLoopBackOff", "message": "back-off"}
    ),
    "ContainerCreating: last warning: new": container(waiting={"reason": "ContainerCreating"}),
    "container app is running, but not ready: last warning: new": container(running={}),
    "container app has exited (OOMKilled): last warning: new": container(
        terminated={"reason": "OOMKilled"}
    ),
    "init container setup is running, but not ready: last warning: new": init_container(running={}),
    "last warning: new": {},
    r"\x1b[2J": {"message": "\x1b[2J"},
    "x" * 392 + "…": {"message": "x" * 5000},
}


@pytest.mark.parametrize("cause", CAUSES, ids=lambda cause: cause[:30])
async def test_cause_is_the_message_in_the_status_or_else_the_last_warning(scene, cause):
    scene.status, scene.warnings = CAUSES[cause], ["new", "old"]
    assert await scene.cause_after(5) == f"web-2: {cause}"


async def test_cause_of_a_missing_pod_is_the_last_warning_of_its_owner(scene):
    owner, scene.warnings = OwnerReference(kind="StatefulSet", name="db", uid="1"), ["quota"]
    assert await scene.causes.of_missing_pod("shop", owner) == ""
    scene.seconds += 5
    assert await scene.causes.of_missing_pod("shop", owner) == "StatefulSet db: last warning: quota"


async def test_pod_is_read_ever_more_rarely_until_it_changes(scene):
    await scene.cause_after(100)
    assert scene.reads == [5, 15, 35, 75]
    scene.status = {"message": "changed"}
    scene.causes.on_pod_event(b'{"metadata": {"uid": "1"}}')
    assert await scene.cause_after(5) == "web-2: changed"


async def test_events_that_cannot_be_read_are_mentioned_and_an_error_keeps_the_cause(scene):
    scene.status = container(waiting={"reason": "ContainerCreating"})
    scene.event_failure = Forbidden("forbidden", permission="list events")
    cause = await scene.cause_after(5)
    assert cause.startswith("web-2: ContainerCreating: cannot read its Events: ")
    assert "list events" in cause
    scene.pod_failure = ServerFailure("timeout")
    assert await scene.cause_after(60) == cause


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
