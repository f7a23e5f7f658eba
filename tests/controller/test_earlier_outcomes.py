"""A request never shows an earlier Eviction's outcome while a new one is starting."""

import copy
from datetime import timedelta

import pytest
from msgspec.structs import replace

from controller.eviction.plan import ReconcileKind
from controller.eviction.planning.deferral import defer_interim_status
from controller.eviction.planning.extensions import PlanningOptions
from drain.objects.key import Key
from rules.model.api import RESPONDERS_ANNOTATION
from rules.model.lifecycle.states import HEARTBEAT_DEADLINE
from tests.builders.served_objects import NAMESPACE, target_of
from tests.controller.program import reasons
from tests.fakes.api_store import Store
from tests.fakes.extended_controller import Extended
from tests.fakes.minimal_controller import Item

SECOND, HOUR = timedelta(seconds=1), timedelta(hours=1)
OTHER = "vpa.example.com/resize"


class Scene:
    """A pod with a responder, and its first request."""

    def __init__(self, **options):
        self.store = Store()
        self.controller = Extended(self.store, PlanningOptions(**options))
        self.store.create_pod("web", [("db.acme.io/failover", 1000)])
        self.first = self.request()
        self.controller.settle()

    def request(self, requester="ops.acme.io/drain"):
        return self.store.create_request(target_of(self.store.pods["web"]), requester, "Eviction")

    def renew(self):
        self.store.flip_request(self.first, "Withdrawn")
        self.store.flip_request(self.first, "Eviction")
        return self.first

    def wait(self, span):
        self.store.now += span
        self.controller.settle()

    def sync(self, name, **options):
        self.controller.sync(Item(ReconcileKind.REQUEST, name), **options)

    def sync_with_evictions(self, name, evictions):
        """Sync a request with an Eviction cache that is behind."""
        stale = replace(self.controller.snapshot(), evictions=evictions)
        for write in self.controller.plan(Item(ReconcileKind.REQUEST, name), stale).writes:
            self.store.apply(write)

    def outcome(self, name):
        """The request's true conditions, or None if its generation has no status yet."""
        request = self.store.requests[name]
        observed = request.get("status", {}).get("observedGeneration")
        return reasons(request) if observed == request["metadata"]["generation"] else None


def canceled():
    scene = Scene()
    scene.store.flip_request(scene.first, "Withdrawn")
    scene.wait(SECOND)
    return scene


def past_the_clusters_deadline():
    scene = Scene(deadline=10 * SECOND)
    scene.wait(10 * SECOND)
    return scene


FAILURES = pytest.mark.parametrize("fail", [canceled, past_the_clusters_deadline])
RETRIES = pytest.mark.parametrize(
    "retry",
    [Scene.request, Scene.renew, lambda scene: scene.request(OTHER)],
    ids=["new request", "renewed intent", "second requester"],
)


@FAILURES
@RETRIES
@pytest.mark.parametrize("crash_after", [0, 1, None])
def test_first_status_of_a_retry_is_that_of_the_new_eviction(fail, retry, crash_after):
    scene = fail()
    scene.store.now += SECOND
    name = retry(scene)
    scene.sync(name, crash_after=crash_after)
    assert not scene.outcome(name)
    scene.controller.settle()
    assert (scene.outcome(name), len(scene.store.evictions)) == (set(), 2)


@FAILURES
@RETRIES
@pytest.mark.parametrize("has_status", [False, True], ids=["stale cache", "new leader"])
def test_cache_without_the_new_eviction_brings_no_earlier_outcome_back(fail, retry, has_status):
    scene = fail()
    earlier = scene.controller.snapshot().evictions
    scene.store.now += SECOND
    name = retry(scene)
    scene.sync(name)
    if has_status:
        scene.controller.settle()
    scene.sync_with_evictions(name, earlier)
    assert not scene.outcome(name)
    scene.controller.settle()
    assert (scene.outcome(name), len(scene.store.evictions)) == (set(), 2)


@RETRIES
def test_retry_whose_eviction_fails_at_once_starts_only_one(retry):
    """The controller syncs Evictions before requests, so no request sees this one in progress."""
    scene = canceled()
    scene.store.now += SECOND
    name = retry(scene)
    scene.store.set_deadline(name, scene.store.now)
    scene.sync(name)
    scene.controller.sync(Item(ReconcileKind.EVICTION, "pod-2-web"))
    scene.sync(name)
    assert (scene.outcome(name), len(scene.store.evictions)) == ({"DeadlineExceeded"}, 2)


def test_first_status_of_a_retry_is_not_deferred():
    scene = canceled()
    name = scene.request()
    key, seen = Key(NAMESPACE, name), scene.controller.snapshot()
    planned = scene.controller.plan(Item(ReconcileKind.REQUEST, name))
    assert len(planned.writes) == 2
    assert (
        defer_interim_status(ReconcileKind.REQUEST, planned, key, seen, scene.store.now) == planned
    )


def exhaust_responders(scene):
    """Let the responder and the evictor time out, and sync only the Eviction."""
    for _ in range(3):
        scene.store.now += HEARTBEAT_DEADLINE
        scene.controller.sync(Item(ReconcileKind.EVICTION, "pod-1-web"))
    assert reasons(scene.store.evictions["pod-1-web"]) == {"NoFurtherResponder"}


def test_request_does_not_fail_while_its_eviction_is_retried_at_once():
    scene = Scene()
    exhaust_responders(scene)
    scene.sync(scene.first)
    assert (scene.outcome(scene.first), len(scene.store.evictions)) == (set(), 2)


def test_only_the_requests_of_a_failed_eviction_show_its_outcome_during_the_retry_delay():
    scene = Scene(damping=HOUR)
    exhaust_responders(scene)
    late = scene.request(OTHER)
    scene.wait(SECOND)
    assert (scene.outcome(scene.first), scene.outcome(late)) == ({"NoFurtherResponder"}, None)
    scene.wait(HOUR)
    assert (scene.outcome(scene.first), scene.outcome(late)) == (set(), set())


@pytest.mark.parametrize("is_repaired", [False, True])
def test_invalid_eviction_ends_a_new_request_only_while_the_pod_is_still_invalid(is_repaired):
    scene = canceled()
    valid = copy.deepcopy(scene.store.pods["web"])
    scene.store.pods["web"]["spec"]["evictionResponders"] = []
    scene.store.pods["web"]["metadata"]["annotations"] = {RESPONDERS_ANNOTATION: "["}
    invalid = scene.request()
    scene.wait(SECOND)
    assert scene.outcome(invalid) == {"EvictionInvalid"}
    if is_repaired:
        scene.store.pods["web"] = valid
    name = scene.request(OTHER)
    scene.wait(SECOND)
    assert scene.outcome(name) == (set() if is_repaired else {"EvictionInvalid"})
