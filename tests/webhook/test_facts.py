"""Lookups are shared between callers, retried where that helps, and cached in little memory."""

import asyncio
import tracemalloc
from collections.abc import Callable, Mapping
from typing import Any

import pytest

from cluster import backoff
from cluster.admission.facts import MAX_CACHED, CachingStateFinder, ClusterLookupError
from cluster.admission.lookups import LookupClient
from cluster.failures import ClusterFailure, Forbidden, ServerFailure, TooManyRequests, Unreachable
from cluster.responses.missing_permissions import AuthorizerFailure
from rules.model.facts import (
    EvictPermissionLookup,
    EvictPermissionResult,
    LivePod,
    Lookup,
    LookupResult,
    NamedPod,
    NamespaceLabels,
    Permission,
    PodLookup,
    PodsByNameAndUid,
    PoliciesLookup,
    TargetLookup,
    responder_permission,
)
from rules.model.request import User
from tests.builders.reviews import POD_UID
from tests.fakes.virtual_time import patch_sleep
from webhook.metrics import WebhookMetrics

RESPOND = responder_permission("db.acme.io/failover", "db")
MISNAMED_TARGET = TargetLookup("db", "ghost", POD_UID)
JANE = User("jane")


class Cluster:
    """Has some pods, and fails as often as a test says."""

    def __init__(self, *failures: Exception, is_granted: bool = True, **pods: str) -> None:
        self.is_granted = is_granted
        self.failures = list(failures)
        self.pods = {LivePod(uid): name.replace("_", "-") for name, uid in pods.items()}
        self.asked: list[str] = []
        self.listing = asyncio.Event()
        self.listing.set()

    async def _come(self, what: str) -> None:
        self.asked.append(what)
        if self.failures:
            raise self.failures.pop(0)

    async def has_permission(self, user: User, permission: Permission, name: str) -> bool:  # noqa: ARG002
        await self._come(name)
        return self.is_granted

    async def find_pod(self, lookup: PodLookup) -> LivePod | None:
        await self._come(lookup.name)
        return next((pod for pod, name in self.pods.items() if name == lookup.name), None)

    async def list_pods(self, namespace: str) -> Mapping[str, str]:
        await self._come(f"list {namespace}")
        await self.listing.wait()
        return {pod.uid: name for pod, name in self.pods.items()}

    async def list_policies(self, namespace: str) -> list[Any]:
        raise AssertionError(namespace)

    find_labels = has_native_responders = list_policies  # type: ignore[assignment]


def finder(cluster: Cluster) -> CachingStateFinder:
    return CachingStateFinder(cluster, WebhookMetrics())  # type: ignore[arg-type]


async def found(cluster: Cluster, question: Lookup, seconds: float = 4.5) -> LookupResult:
    return (await finder(cluster).find(JANE, {question: True}, seconds)).answers[question]


# --- which pod has this UID? --------------------------------------------------------------------


async def test_pod_with_matching_name_and_uid_needs_one_lookup() -> None:
    cluster = Cluster(ghost=POD_UID)
    assert await found(cluster, MISNAMED_TARGET) == PodsByNameAndUid(
        LivePod(POD_UID), NamedPod("ghost", LivePod(POD_UID))
    )
    assert cluster.asked == ["ghost"]


async def test_a_pod_is_found_by_its_uid_under_any_name() -> None:
    cluster = Cluster(db_0=POD_UID)
    assert await found(cluster, MISNAMED_TARGET) == PodsByNameAndUid(
        None, NamedPod("db-0", LivePod(POD_UID))
    )
    assert cluster.asked == ["ghost", "list db", "db-0"]


async def test_lookup_returns_both_pods_if_the_name_and_the_uid_belong_to_different_pods() -> None:
    cluster = Cluster(ghost="another", db_0=POD_UID)
    pair = PodsByNameAndUid(LivePod("another"), NamedPod("db-0", LivePod(POD_UID)))
    assert await found(cluster, MISNAMED_TARGET) == pair


async def test_invalid_name_or_namespace_causes_no_lookup() -> None:
    cluster = Cluster()
    for lookup in (TargetLookup("db", "..", "x"), TargetLookup("../..", "x", POD_UID)):
        assert await found(cluster, lookup) == PodsByNameAndUid()
    assert await found(cluster, PoliciesLookup("../..")) == ()
    assert await found(cluster, NamespaceLabels("../..")) == {}
    assert cluster.asked == []


async def test_evict_permission_is_checked_for_the_pod_with_the_uid() -> None:
    cluster = Cluster(db_0=POD_UID)
    assert await found(cluster, EvictPermissionLookup(MISNAMED_TARGET)) == EvictPermissionResult(
        "db-0", is_granted=True
    )
    assert cluster.asked[-1] == "db-0"
    gone = Cluster()
    assert await found(gone, EvictPermissionLookup(MISNAMED_TARGET)) == EvictPermissionResult(
        "ghost", is_granted=True
    )


async def test_lookups_that_arrive_during_a_list_share_the_next_list() -> None:
    cluster = Cluster()
    facts = finder(cluster)
    cluster.listing.clear()
    first = asyncio.create_task(facts.find(JANE, {MISNAMED_TARGET: True}))
    await _until(lambda: "list db" in cluster.asked)
    rest = [asyncio.create_task(facts.find(JANE, {MISNAMED_TARGET: True})) for _ in range(50)]
    await _until(lambda: cluster.asked.count("ghost") == 51)
    cluster.pods[LivePod(POD_UID)] = "db-0"  # the list that is under way may be without it
    cluster.listing.set()
    await first
    for each in rest:
        target = (await each).answers[MISNAMED_TARGET]
        assert target == PodsByNameAndUid(None, NamedPod("db-0", LivePod(POD_UID)))
    assert cluster.asked.count("list db") == 2


async def _until(condition: Callable[[], bool]) -> None:
    while not condition():  # noqa: ASYNC110 - it is about the order of steps
        await asyncio.sleep(0)
    await asyncio.sleep(0)


# --- retries ------------------------------------------------------------------------------------

TRANSIENT: list[ClusterFailure] = [
    TooManyRequests("too many requests", retry_after=1),
    Unreachable("connection reset by peer"),
    ServerFailure("etcd leader changed"),
]


@pytest.fixture
def pauses(monkeypatch: pytest.MonkeyPatch) -> list[float]:
    """The waits before further tries, which take no time."""
    told: list[float] = []

    async def skip(seconds: float) -> None:
        told.append(seconds)

    patch_sleep(monkeypatch, backoff, skip)
    return told


@pytest.mark.parametrize("failure", TRANSIENT, ids=lambda failure: type(failure).__name__)
async def test_transient_failure_is_retried(failure: ClusterFailure, pauses: list[float]) -> None:
    cluster = Cluster(failure)
    assert await found(cluster, RESPOND) is True
    assert cluster.asked == ["db.acme.io/failover"] * 2
    (pause,) = pauses
    told = failure.retry_after if isinstance(failure, TooManyRequests) else None
    assert (told or 0) < pause <= (told or 0) + 0.1


async def test_retry_delays_grow(pauses: list[float]) -> None:
    cluster = Cluster(*[Unreachable("refused")] * 4)
    assert await found(cluster, PodLookup("db", "db-0"), 30) is None
    assert pauses == sorted(pauses)
    assert pauses[-1] >= 0.4


async def test_no_retry_if_retry_after_exceeds_the_callers_timeout() -> None:
    cluster = Cluster(TooManyRequests("too many requests", retry_after=5))
    with pytest.raises(ClusterLookupError, match="too many requests"):
        await found(cluster, RESPOND, seconds=4.5)
    assert len(cluster.asked) == 1


@pytest.mark.parametrize("failure", [Forbidden("no", "get pods"), ConnectionError("ours")])
async def test_permanent_failure_is_not_retried(failure: Exception, pauses: list[float]) -> None:
    cluster = Cluster(failure)
    with pytest.raises(ClusterLookupError):
        await found(cluster, RESPOND)
    assert pauses == []


# --- caching ------------------------------------------------------------------------------------


async def test_cache_does_not_retain_large_group_names() -> None:
    facts, groups = finder(Cluster()), 2_000_000
    tracemalloc.start()
    try:
        for number in range(10):
            user = User(f"user-{number}", ("g" * groups,))
            await facts.find(user, {RESPOND: True})
            assert facts.recall(user, {RESPOND: True}) is not None
        del user
        size, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert size < groups / 4


@pytest.mark.slow
async def test_full_cache_stays_under_8_megabytes() -> None:
    facts = finder(Cluster())
    tracemalloc.start()
    try:
        for number in range(MAX_CACHED):
            await facts.find(User(f"user-{number}", ("group",) * 200), {RESPOND: True})
        size, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert size < 8_000_000


async def test_cache_key_includes_groups_uid_and_extra() -> None:
    cluster = Cluster()
    facts = finder(cluster)
    users = [
        User("jane"),
        User("jane", ("devs",)),
        User("jane", uid="1"),
        User("jane", extra=(("scopes", ("a",)),)),
    ]
    for user in users:
        assert facts.recall(user, {RESPOND: True}) is None
        await facts.find(user, {RESPOND: True})
    assert len(cluster.asked) == len(users)


# --- what an API server's answers mean ----------------------------------------------------------


class Reviewer:
    """An API server whose answer to a SubjectAccessReview has that status."""

    def __init__(self, **status: object) -> None:
        self.status = status

    async def create(self, *_: object) -> dict[str, object]:
        return {"status": self.status}


async def permits(**status: object) -> bool:
    facts = LookupClient(Reviewer(**status))  # type: ignore[arg-type]
    return await facts.has_permission(JANE, RESPOND, "db.acme.io/failover")


async def test_authorizer_evaluation_error_is_a_failure_not_a_denial() -> None:
    with pytest.raises(ServerFailure, match="webhook authorizer timed out"):
        await permits(allowed=False, evaluationError="webhook authorizer timed out")
    assert await permits(allowed=True, evaluationError="webhook authorizer timed out")
    # As RBAC answers where a binding has no role.
    assert not await permits(allowed=False, reason='RBAC: role "x" not found')


async def test_authorizer_failure_is_retried_and_not_cached(
    pauses: list[float],
) -> None:
    cluster = Cluster(*[ServerFailure("no authorizer could tell")] * 2)
    facts = finder(cluster)
    assert facts.recall(JANE, {RESPOND: True}) is None
    assert (await facts.find(JANE, {RESPOND: True}, 30)).permits(RESPOND)
    assert len(pauses) == 2


class HalfBrokenReviewer:
    """RBAC grants one name. The authorizer that is asked about all other names is down."""

    def __init__(self, granted):
        self._granted = granted

    async def create(self, _resource, _namespace, review):
        if review["spec"]["resourceAttributes"]["name"] == self._granted:
            return {"status": {"allowed": True}}
        return {"status": {"allowed": False, "evaluationError": "webhook authorizer is down"}}


async def test_grant_for_the_domain_counts_while_another_authorizer_is_down(pauses):
    assert await found(LookupClient(HalfBrokenReviewer("db.acme.io/*")), RESPOND) is True
    assert pauses == []


async def test_lookup_fails_without_a_grant_while_another_authorizer_is_down():
    with pytest.raises(ClusterLookupError, match="authorizer is down"):
        await found(LookupClient(HalfBrokenReviewer("web.acme.io/*")), RESPOND, seconds=0)


async def test_denial_of_the_domain_does_not_hide_a_failed_review_of_the_name():
    cluster = Cluster(AuthorizerFailure("authorizer is down"), is_granted=False)
    with pytest.raises(ClusterLookupError, match="authorizer is down"):
        await found(cluster, RESPOND, seconds=0)


async def test_refusal_of_a_starting_api_server_is_retried(pauses):
    assert await found(Cluster(Forbidden("no", "create", refused_seconds=0)), RESPOND) is True
    assert len(pauses) == 1
