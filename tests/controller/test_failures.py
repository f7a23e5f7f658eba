"""How API errors are classified, and how the informer and the worker loop handle them."""

import asyncio
from collections.abc import AsyncGenerator, Callable
from typing import Any

import pytest
import structlog
from prometheus_client import CollectorRegistry, Counter

from cluster.caches import informer as informer_module
from cluster.caches.informer import Informer
from cluster.caches.store import Change, Store
from cluster.client import WatchEvent
from cluster.failures import (
    ClusterFailure,
    Conflict,
    Forbidden,
    Gone,
    NotFound,
    Rejected,
    ServerFailure,
    TooManyRequests,
    TooManyRequestsCause,
    Unauthenticated,
    Unreachable,
    WatchStalled,
)
from cluster.resources import EVICTIONS, PODS
from cluster.responses.decoding import RequestAttributes, failure_from_status
from cluster.responses.listing import ListQuery
from controller.eviction.loop import (
    PERMISSION_SECONDS,
    REJECTED_RETRY_SECONDS,
    WorkerLoop,
    retry_policy_for,
)
from controller.eviction.plan import EVICTOR
from controller.eviction.routing import WorkItem
from controller.eviction.verification import StaleCacheError
from controller.metrics import Metrics
from controller.work_queue import WorkQueue
from drain.objects.key import Key
from rules.model.decode import DecodeError, decode
from tests.builders.controller_parts import ignore
from tests.fakes.lists import FakeLists, Listed
from tests.fakes.steady_connection import SteadyConnection
from tests.patience import PATIENCE

FORBIDDEN = 'evictions "a" is forbidden: User "u" cannot patch resource "evictions/status"'
CALL = RequestAttributes("patch", EVICTIONS, "default", "status")


@pytest.mark.parametrize(
    ("code", "kind"),
    [
        (400, Rejected),
        (401, Unauthenticated),
        (403, Rejected),
        (404, NotFound),
        (409, Conflict),
        (410, Gone),
        (422, Rejected),
        (429, TooManyRequests),
        (500, ServerFailure),
        (503, ServerFailure),
        (0, ServerFailure),
    ],
)
def test_each_status_code_maps_to_its_failure_type(code: int, kind: type[ClusterFailure]) -> None:
    failure = failure_from_status(code, {"message": "so it is"}, None, CALL)
    assert type(failure) is kind
    assert str(failure) == "so it is"


@pytest.mark.parametrize("code", [400, 403, 429, 500])
def test_denial_of_several_lines_becomes_one_line(code: int) -> None:
    message = 'admission webhook "a" denied the request: \n\nblocked by\r\n\nban:\n\tno: <b>\n'
    failure = failure_from_status(code, {"message": message}, None, CALL)
    assert str(failure) == 'admission webhook "a" denied the request: blocked by ban: no: <b>'


def test_cause_of_several_lines_becomes_one_line() -> None:
    failure = failure_from_status(429, {"details": {"causes": [{"message": "a\n  b"}]}}, None, CALL)
    assert isinstance(failure, TooManyRequests)
    assert failure.causes == ["a b"]


def test_response_without_a_status_object_is_described_by_its_code() -> None:
    assert str(failure_from_status(502, ["?"], None, CALL)) == "HTTP 502"


def test_missing_permission_is_named_in_rbac_terms() -> None:
    failure = failure_from_status(403, {"message": FORBIDDEN}, None, CALL)
    assert isinstance(failure, Forbidden)
    wanted = 'patch evictions/status of API group "lifecycle.k8s.io" in namespace default'
    assert failure.permission == wanted
    reaction = retry_policy_for(failure)
    assert wanted in reaction.event
    assert reaction.at_least == PERMISSION_SECONDS


@pytest.mark.parametrize(
    "message",
    [
        FORBIDDEN,
        (
            'evictions.lifecycle.k8s.io is forbidden: User "u" cannot list resource "evictions" in '
            'API group "lifecycle.k8s.io" at the cluster scope'
        ),
        (
            'pods "db-0" is forbidden: User "system:serviceaccount:a:b" cannot create resource '
            '"pods/eviction" in API group "" in the namespace "c": RBAC: role "x" not found'
        ),
        'forbidden: User "u" cannot get path "/metrics"',
    ],
)
def test_authorizer_denial_is_a_missing_permission(message: str) -> None:
    failure = failure_from_status(403, {"message": message}, None, CALL)
    assert type(failure) is Forbidden
    assert "a Role has to grant it" in failure.explanation


@pytest.mark.parametrize(
    "message",
    [
        'admission webhook "validate.usher.dev" denied the request: no',
        'admission webhook "a.b.c" denied the request: this pod cannot be evicted now',
        'admission webhook "a.b" denied the request: pods "a" is forbidden: User "u" cannot move',
        (
            'evictions.lifecycle.k8s.io "pod-1-db-0" is forbidden: ValidatingAdmissionPolicy '
            "'freeze' with binding 'freeze' denied request: nothing cannot change before Monday"
        ),
        'pods "db-0" is forbidden: exceeded quota: q, used: count/evictions=10, limited: 10',
        (
            'evictions "a" is forbidden: cannot set blockOwnerDeletion if an ownerReference refers '
            "to a resource you can't set finalizers on: no RBAC policy matched"
        ),
    ],
)
def test_admission_denial_is_not_a_missing_permission(message: str) -> None:
    assert type(failure_from_status(403, {"message": message}, None, CALL)) is Rejected


def test_401_is_reported_as_bad_credentials() -> None:
    failure = failure_from_status(401, {"message": "Unauthorized"}, None, CALL)
    reaction = retry_policy_for(failure)
    assert "does not accept the credentials (401)" in reaction.event
    assert "missing" not in reaction.event
    assert reaction.at_least == PERMISSION_SECONDS


def test_terminating_namespace_is_not_retried() -> None:
    details = {"causes": [{"reason": "NamespaceTerminating"}]}
    assert not retry_policy_for(failure_from_status(403, {"details": details}, None, CALL)).retry


def test_retry_after_sets_the_minimum_retry_delay() -> None:
    details = {"retryAfterSeconds": 7, "causes": [{"message": "The disruption budget b needs 1"}]}
    failure = failure_from_status(429, {"details": details}, None, CALL)
    assert isinstance(failure, TooManyRequests)
    assert (failure.retry_after, failure.causes) == (7, ["The disruption budget b needs 1"])
    assert retry_policy_for(failure).at_least == 7
    assert retry_policy_for(failure_from_status(503, {}, 3.0, CALL)).at_least == 3


@pytest.mark.parametrize(
    ("status", "source"),
    [
        (
            {
                "message": "Cannot evict pod as it would violate the pod's disruption budget.",
                "details": {
                    "causes": [
                        {
                            "reason": "DisruptionBudget",
                            "message": "The disruption budget db needs 1 healthy pods",
                        }
                    ]
                },
            },
            TooManyRequestsCause.BUDGET,
        ),
        (
            {"message": 'admission webhook "a.b.c" denied the request: migration has begun'},
            TooManyRequestsCause.ADMISSION,
        ),
        (
            {"message": 'admission webhook "a.b.c" denied the request without explanation'},
            TooManyRequestsCause.ADMISSION,
        ),
        (
            {
                "message": "pods \"a\" is forbidden: ValidatingAdmissionPolicy 'freeze' with "
                "binding 'all' denied request: not before Monday"
            },
            TooManyRequestsCause.ADMISSION,
        ),
        ({"message": "Too many requests, please try again later."}, TooManyRequestsCause.SERVER),
        (
            {"message": "too many requests", "details": {"retryAfterSeconds": 1}},
            TooManyRequestsCause.SERVER,
        ),
        ({}, TooManyRequestsCause.SERVER),
    ],
)
def test_source_of_a_429_is_identified(
    status: dict[str, Any], source: TooManyRequestsCause
) -> None:
    failure = failure_from_status(429, status, None, CALL)
    assert isinstance(failure, TooManyRequests)
    assert failure.source is source


def test_rejected_write_is_retried_only_after_a_long_delay() -> None:
    reaction = retry_policy_for(Rejected("spec is wrong"))
    assert (reaction.level, reaction.at_least) == ("error", REJECTED_RETRY_SECONDS)


async def test_stale_cache_is_a_warning_only_after_eight_seconds_of_retries() -> None:
    async def handle(_: WorkItem) -> None:
        raise StaleCacheError("the API server contradicts it")

    loop = WorkerLoop(WorkQueue(), {EVICTOR: handle}, Metrics(), on_result=ignore)
    with structlog.testing.capture_logs() as logs:
        for _ in range(5):
            await loop._process_item(WorkItem(EVICTOR, Key("default", "a"), ""))
    lines = [(each["log_level"], each["retry_seconds"]) for each in logs]
    assert lines == [("info", 2)] * 4 + [("warning", 4)]


def test_conflict_and_connection_error_are_retried_soon() -> None:
    for failure in (Conflict(""), Unreachable("")):
        assert retry_policy_for(failure).retry
        assert retry_policy_for(failure).at_least == 0


# --- the informer -------------------------------------------------------------------------------


def thing(name: str, version: int, **more: Any) -> dict[str, Any]:
    metadata = {"name": name, "uid": name, "resourceVersion": str(version)}
    return {"metadata": metadata, **more}


class Script(SteadyConnection, FakeLists):
    """An API server that answers as told: each step is a list, a watch, or a failure."""

    page_size = 1

    def __init__(self, *steps: Any) -> None:
        self._steps = list(steps)
        self.asked: list[str] = []
        self.finished = asyncio.Event()

    async def _next(self, asked: str) -> Any:
        self.asked.append(asked)
        if not self._steps:
            self.finished.set()
            await asyncio.get_running_loop().create_future()
        step = self._steps.pop(0)
        if isinstance(step, ClusterFailure):
            raise step
        return step

    async def answer_list(self, _query: ListQuery) -> Listed:
        return await self._next("list")

    async def watch(
        self, _: Any, version: str, opened: Callable[[], None], **__: str
    ) -> AsyncGenerator[WatchEvent]:
        if not self._steps:
            opened()  # and nothing happens
        for event in await self._next(f"watch {version}"):
            if isinstance(event, ClusterFailure):
                raise event
            yield event


def read(encoded: Any) -> str:
    document = decode(dict, encoded)
    if "broken" in document:
        raise DecodeError("broken")
    return str(document["metadata"]["resourceVersion"])


def kinds(informer: Informer[str]) -> dict[str, float]:
    """How often reading has failed, by kind."""
    (family,) = informer._failures.collect()
    return {s.labels["kind"]: s.value for s in family.samples if s.name.endswith("_total")}


async def run_informer(
    script: Script, monkeypatch: pytest.MonkeyPatch, first_pause: float = 0.0
) -> tuple[list[str], Informer[str]]:
    """Run the script, and return the changes that the informer delivered."""
    monkeypatch.setattr(informer_module, "_FIRST_BACKOFF", first_pause)
    changes: list[str] = []

    def note(change: Change[str]) -> None:
        entry = change.new or change.old
        assert entry is not None
        kind = "+" if change.old is None else "-" if change.new is None else "~"
        changes.append(f"{kind}{entry.key.name}")

    cluster: Any = script
    counter = Counter("failures", "", ("resource", "kind"), registry=CollectorRegistry())
    informer = Informer(cluster, PODS, read, Store(), note, counter)
    task = asyncio.create_task(informer.run())
    finished = asyncio.create_task(script.finished.wait())
    async with asyncio.timeout(PATIENCE):
        # The informer never returns, so stop waiting if it fails.
        await asyncio.wait([task, finished], return_when=asyncio.FIRST_COMPLETED)
    assert not task.done(), task.exception()
    task.cancel()
    await asyncio.gather(task, return_exceptions=True)
    return changes, informer


async def test_informer_lists_then_resumes_watches_from_the_last_version(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    script = Script(
        Listed([thing("a", 1), thing("b", 2)], "5"),
        [WatchEvent("MODIFIED", thing("a", 6)), WatchEvent("BOOKMARK", thing("", 9))],
        [WatchEvent("DELETED", thing("b", 10)), WatchEvent("ADDED", thing("c", 11))],
    )
    changes, informer = await run_informer(script, monkeypatch)
    assert changes == ["+a", "+b", "~a", "-b", "+c"]
    assert script.asked == ["list", "watch 5", "watch 9", "watch 11"]
    assert informer.not_ready_reason is None


async def test_informer_relists_after_410_gone(monkeypatch: pytest.MonkeyPatch) -> None:
    script = Script(
        Listed([thing("a", 1), thing("b", 2)], "5"),
        [Gone("too old")],
        Listed([thing("a", 1), thing("c", 7)], "9"),
    )
    changes, _ = await run_informer(script, monkeypatch)
    assert changes == ["+a", "+b", "-b", "+c"]
    assert script.asked == ["list", "watch 5", "list", "watch 9"]


async def test_cache_is_kept_while_the_resource_is_not_served(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    script = Script(
        Listed([thing("a", 1)], "5"), [NotFound("no such resource")], NotFound("no such resource")
    )
    changes, informer = await run_informer(script, monkeypatch)
    assert changes == ["+a"]
    assert "waiting for pods to be served" in str(informer.not_ready_reason)


async def test_watch_resumes_after_a_broken_connection(monkeypatch: pytest.MonkeyPatch) -> None:
    script = Script(Listed([], "5"), [WatchEvent("ADDED", thing("a", 6)), Unreachable("gone")])
    _, informer = await run_informer(script, monkeypatch)
    assert script.asked == ["list", "watch 5", "watch 6"]
    # The informer is healthy again once the watch reopens, even without an event.
    assert (informer.not_ready_reason, informer.stale_reason) == (None, None)


@pytest.mark.parametrize(
    "watch", [[WatchStalled("for 150 s")], []], ids=["silent", "ended at once"]
)
async def test_informer_relists_after_a_watch_without_events(
    monkeypatch: pytest.MonkeyPatch, watch: list[Any]
) -> None:
    script = Script(
        Listed([thing("a", 1)], "5"), watch, Listed([thing("b", 7)], "9"), watch, Listed([], "11")
    )
    changes, informer = await run_informer(script, monkeypatch)
    assert changes == ["+a", "-a", "+b", "-b"]
    assert script.asked == ["list", "watch 5", "list", "watch 9", "list", "watch 11"]
    assert kinds(informer) == {"Silent": 2}


async def test_stall_after_an_event_is_logged_and_counted(monkeypatch: pytest.MonkeyPatch) -> None:
    stalled = [WatchEvent("ADDED", thing("a", 6)), WatchStalled("past its timeout")]
    script = Script(Listed([], "5"), stalled, Listed([thing("a", 6), thing("b", 7)], "9"))
    with structlog.testing.capture_logs() as logs:
        changes, informer = await run_informer(script, monkeypatch)
    assert changes == ["+a", "+b"]
    assert kinds(informer) == {"Silent": 1}
    warnings = [each["event"] for each in logs if each["log_level"] == "warning"]
    assert warnings == ["the watch of pods has stalled"]


async def pauses(script: Script, monkeypatch: pytest.MonkeyPatch) -> list[float]:
    """How long the informer has waited between its attempts."""
    waited: list[float] = []

    async def sleep(seconds: float) -> None:
        waited.append(seconds)

    monkeypatch.setattr(informer_module, "sleep", sleep)
    monkeypatch.setattr(informer_module, "jittered", lambda seconds: seconds)
    await run_informer(script, monkeypatch, first_pause=0.5)
    return waited


async def test_relists_back_off_while_watches_keep_ending(monkeypatch: pytest.MonkeyPatch) -> None:
    lists_only: list[Any] = [step for _ in range(9) for step in (Listed([], "5"), [])]
    assert await pauses(Script(*lists_only), monkeypatch) == [
        *(0.5, 1, 2, 4, 8, 16, 30, 30, 30),
    ]


async def test_relists_back_off_on_repeated_410_gone(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    forgetful: list[Any] = [step for _ in range(5) for step in (Listed([], "5"), [Gone("too old")])]
    assert await pauses(Script(*forgetful), monkeypatch) == [0.5, 1, 2, 4]


async def test_successful_watch_resets_the_backoff(monkeypatch: pytest.MonkeyPatch) -> None:
    bad: list[Any] = [Listed([], "5"), [WatchStalled("")], Listed([], "5"), [WatchStalled("")]]
    good: list[Any] = [Listed([], "5"), [WatchEvent("ADDED", thing("a", 6)), WatchStalled("")]]
    assert await pauses(Script(*bad, *good), monkeypatch) == [0.5, 1, 0.5]


async def test_undecodable_object_is_skipped(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    script = Script(Listed([thing("a", 1, broken=True), thing("b", 2)], "5"))
    changes, informer = await run_informer(script, monkeypatch)
    assert changes == ["+b"]
    assert informer.synced.is_set()


async def test_object_without_a_valid_name_causes_a_relist(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    nameless = {"metadata": {"name": 5, "resourceVersion": "6"}}
    lists = Listed([nameless], "5"), Listed([thing("a", 1)], "7")
    script = Script(*lists, [WatchEvent("ADDED", nameless)], Listed([thing("b", 8)], "9"))
    changes, informer = await run_informer(script, monkeypatch)
    assert changes == ["+a", "-a", "+b"]
    assert informer.not_ready_reason is None
