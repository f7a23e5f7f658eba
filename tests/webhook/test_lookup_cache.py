"""How long the webhook uses a cached permission or pod, and for which lookups."""

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from typing import Any, Final

import pytest

from cluster.admission.facts import CachingStateFinder
from rules.model.api import Pod
from rules.model.facts import (
    EvictPermissionLookup,
    EvictPermissionResult,
    LivePod,
    Lookup,
    NamedPod,
    PodLookup,
    PodsByNameAndUid,
    PodToEvict,
    PodToEvictLookup,
    TargetLookup,
    requester_permission,
    responder_permission,
)
from rules.model.request import User
from tests.builders.served_objects import uid
from tests.fakes import virtual_time
from tests.fakes.guard_lookups import FakeCluster
from webhook.metrics import WebhookMetrics

JANE: Final = User("jane")
FAILOVER: Final = "db.acme.io/failover"
RESPOND: Final = responder_permission(FAILOVER, "db")
WEB, DB = LivePod(uid(1)), LivePod(uid(2))
TARGET: Final = TargetLookup("db", "web-0", WEB.uid)
MISMATCH: Final = TargetLookup("db", "web-0", DB.uid)


class Lookups:
    """Looks up as the webhook does, first in the cache. Time is virtual."""

    def __init__(self, run: Callable[[Awaitable[Any]], Any]) -> None:
        self.run = run
        self.cluster: Any = FakeCluster()
        self.cluster.pods = {"web-0": WEB, "db-0": DB}
        self.finder = CachingStateFinder(self.cluster, WebhookMetrics())

    def find(self, lookup: Lookup, *, required: bool = True, user: User = JANE) -> Any:
        lookups = {lookup: required}
        facts = self.finder.recall(user, lookups) or self.run(self.finder.find(user, lookups))
        return facts.answers[lookup]

    def advance(self, seconds: float) -> None:
        self.run(asyncio.sleep(seconds))


@pytest.fixture
def lookups() -> Iterator[Lookups]:
    with virtual_time.running("cluster") as runner:
        yield Lookups(runner.run)


@pytest.mark.parametrize("name", [FAILOVER, "db.acme.io/*"])
def test_revocation_takes_effect_after_60_seconds_although_the_grant_is_in_use(lookups, name):
    lookups.cluster.granted = {name}
    assert lookups.find(RESPOND) is True
    lookups.cluster.granted = set()
    for _ in range(59):
        lookups.advance(1)
        assert lookups.find(RESPOND) is True
    lookups.advance(1)
    assert lookups.find(RESPOND) is False


@pytest.mark.parametrize("name", [FAILOVER, "db.acme.io/*"])
def test_new_permission_takes_effect_after_10_seconds_although_the_client_retries(lookups, name):
    assert lookups.find(RESPOND) is False
    lookups.cluster.granted = {name}
    for _ in range(9):
        lookups.advance(1)
        assert lookups.find(RESPOND) is False
    lookups.advance(1)
    assert lookups.find(RESPOND) is True


@pytest.mark.parametrize(
    ("user", "permission"),
    [
        pytest.param(User("john"), RESPOND, id="user"),
        pytest.param(JANE, responder_permission(FAILOVER, "shop"), id="namespace"),
        pytest.param(JANE, responder_permission(FAILOVER, ""), id="all namespaces"),
        pytest.param(JANE, responder_permission("db.acme.io/backup", "db"), id="name"),
        pytest.param(JANE, RESPOND._replace(verb="request"), id="verb"),
        pytest.param(JANE, requester_permission(FAILOVER, "db"), id="requester"),
    ],
)
def test_cached_grant_covers_no_other_user_or_permission(lookups, user, permission):
    lookups.cluster.granted = {FAILOVER}
    assert lookups.find(RESPOND) is True
    lookups.cluster.granted = set()
    assert lookups.find(permission, user=user) is False


def test_cached_denial_of_the_domain_does_not_deny_a_granted_name(lookups):
    lookups.cluster.granted = {FAILOVER}
    assert lookups.find(responder_permission("db.acme.io/backup", "db")) is False
    assert lookups.find(RESPOND) is True


def test_cached_pod_does_not_hide_a_wrong_uid_from_a_guard_that_warns(lookups):
    assert lookups.find(TARGET, required=False) == PodsByNameAndUid(WEB, NamedPod("web-0", WEB))
    assert lookups.find(MISMATCH, required=False) == PodsByNameAndUid(WEB, NamedPod("db-0", DB))


def test_cached_permission_to_evict_one_pod_does_not_cover_another_pods_uid(lookups):
    lookups.cluster.granted = {"web-0"}
    own, other = EvictPermissionLookup(TARGET), EvictPermissionLookup(MISMATCH)
    assert lookups.find(own, required=False) == EvictPermissionResult("web-0", is_granted=True)
    assert lookups.find(other, required=False) == EvictPermissionResult("db-0", is_granted=False)


@pytest.mark.parametrize("is_granted", [False, True])
def test_guard_that_warns_gets_the_same_permission_to_evict_from_the_cache(lookups, is_granted):
    lookups.cluster.granted = {"web-0"} if is_granted else set()
    lookups.find(TARGET, required=False)
    for _ in range(2):
        found = lookups.find(EvictPermissionLookup(TARGET), required=False)
        assert found == EvictPermissionResult("web-0", is_granted)
    assert (lookups.cluster.lookups, lookups.cluster.reviews) == (["web-0"], ["create web-0"])


def test_guard_that_warns_sees_a_deleted_pod_after_5_seconds(lookups):
    lookups.find(TARGET, required=False)
    lookups.cluster.pods = {}
    lookups.advance(4)
    assert lookups.find(TARGET, required=False).named == WEB
    lookups.advance(1)
    assert lookups.find(TARGET, required=False) == PodsByNameAndUid()


def test_guard_that_denies_checks_the_permission_for_the_pod_that_has_the_uid_now(lookups):
    lookups.cluster.granted = {"web-0"}
    assert lookups.find(EvictPermissionLookup(TARGET)).is_granted
    lookups.cluster.pods = {"db-0": WEB}
    assert lookups.find(EvictPermissionLookup(TARGET)) == EvictPermissionResult(
        "db-0", is_granted=False
    )


@pytest.mark.parametrize("order", [1, -1], ids=["permission first", "target first"])
@pytest.mark.parametrize("is_target_required", [False, True])
def test_pod_is_read_again_if_any_guard_that_needs_it_denies(lookups, order, is_target_required):
    lookups.find(TARGET, required=False)
    lookups.cluster.pods = {}
    needed = [(EvictPermissionLookup(TARGET), not is_target_required), (TARGET, is_target_required)]
    facts = lookups.run(lookups.finder.find(JANE, dict(needed[::order])))
    assert facts.target_pods(TARGET) == PodsByNameAndUid()


def test_pod_that_is_found_by_its_uid_is_never_taken_from_the_cache(lookups):
    lookups.cluster.pods["db-0"] = LivePod(uid(3))
    lookups.find(PodLookup("db", "db-0"), required=False)
    lookups.cluster.pods["db-0"] = DB
    assert lookups.find(MISMATCH) == PodsByNameAndUid(WEB, NamedPod("db-0", DB))


@pytest.mark.parametrize("pods", [{}, {"db-0": LivePod(uid(3))}], ids=["deleted", "replaced"])
def test_pod_that_goes_right_after_the_list_is_not_found(lookups, pods):
    async def list_pods(_namespace):
        lookups.cluster.pods = pods
        return {DB.uid: "db-0"}

    lookups.cluster.list_pods = list_pods
    assert lookups.find(MISMATCH) == PodsByNameAndUid(WEB)


def test_slow_read_of_a_pod_does_not_replace_a_later_one_in_the_cache(lookups):
    answers, lookup = [(2, WEB), (1, None)], PodLookup("db", "web-0")

    async def find_pod(_lookup):
        seconds, pod = answers.pop(0)
        return await asyncio.sleep(seconds, pod)

    async def read_twice():
        return await asyncio.gather(*(lookups.finder.find(JANE, {lookup: True}) for _ in range(2)))

    lookups.cluster.find_pod = find_pod
    assert [facts.pod(lookup) for facts in lookups.run(read_twice())] == [WEB, None]
    assert lookups.find(lookup, required=False) is None


def test_gate_sees_a_changed_pod_after_2_seconds(lookups):
    answers = [PodToEvict(WEB, Pod()), None]

    async def find_evictee(_lookup):
        return answers.pop(0)

    lookups.cluster.find_evictee = find_evictee
    for is_found in (True, True, False):
        assert (lookups.find(PodToEvictLookup("db", "web-0")) is not None) == is_found
        lookups.advance(1)


def test_pod_that_is_created_right_before_the_list_has_both_the_name_and_the_uid(lookups):
    async def list_pods(_namespace):
        lookups.cluster.pods = {"web-0": WEB}
        return {WEB.uid: "web-0"}

    lookups.cluster.pods, lookups.cluster.list_pods = {}, list_pods
    assert lookups.find(TARGET) == PodsByNameAndUid(WEB, NamedPod("web-0", WEB))
