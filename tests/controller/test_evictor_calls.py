"""How the evictor handles the API server's responses to its eviction calls."""

from collections.abc import Iterable
from contextlib import nullcontext
from datetime import datetime, timedelta
from types import SimpleNamespace
from typing import Any, Final

import msgspec
import pytest
from msgspec.structs import replace
from structlog.testing import capture_logs

from cluster.caches.store import build_cache_entry
from cluster.event import Event, ObjectReference
from cluster.failures import (
    ClusterFailure,
    Conflict,
    Forbidden,
    NotFound,
    Rejected,
    ServerFailure,
    TooManyRequests,
    TooManyRequestsCause,
    Unauthenticated,
    Unreachable,
)
from cluster.resources import EVICTION_REQUESTS, Resource
from controller.eviction.caches import (
    InformerCaches,
    decode_pdb,
    read_eviction,
    read_pod,
    read_request,
)
from controller.eviction.plan import EVICTOR
from controller.eviction.planning.conditions import parse_requested_deadline
from controller.eviction.routing import ChangeRouter, WorkItem
from controller.metrics import Metrics
from drain.objects.key import Key
from rules.model.api import EVICTOR as EVICTOR_NAME
from rules.model.api import Condition
from rules.model.lifecycle.request_metadata import (
    DELETE_OPTIONS_ANNOTATION,
    GATE_REQUESTER,
    SKIP_REPLACEMENT_CHECK,
)
from rules.text.times import format_time
from tests.builders.controller_parts import add_on_context, build_evictor
from tests.builders.served_objects import NAMESPACE, Document
from tests.controller.evictor_scene import KEY, Scene
from tests.fakes.api_store import START

ITEM: Final = WorkItem(EVICTOR, KEY, "")
BUDGET: Final = TooManyRequests(
    "Cannot evict pod", None, ["The disruption budget web needs 3"], TooManyRequestsCause.BUDGET
)
EVACUATING: Final = TooManyRequests(
    "admission webhook denied: evacuation", None, [], TooManyRequestsCause.ADMISSION
)
THROTTLED: Final = TooManyRequests(
    "Too many requests, please try again later.", 1.0, [], TooManyRequestsCause.SERVER
)
DATABASE: Final = {"kind": "Cluster", "name": "db", "controller": True}
KINDS: Final = "imperative_eviction_responder_controller_failed_evictions_total"


class FakeWriter:
    """A fake writer that records reports, and answers eviction calls from a script."""

    write_as_leader = staticmethod(nullcontext)

    def __init__(self, *answers: ClusterFailure | None) -> None:
        self.answers = list(answers)
        self.reports: list[Document] = []

    async def evict(self, _pod: Any, _uid: str, options: Document, annotations: Document) -> None:
        self.options, self.annotations = options, annotations
        if answer := self.answers.pop(0):
            raise answer

    async def apply(self, write: Any, *_: Any) -> None:
        self.reports += write.apply["status"]["responders"]

    async def verify(self, *_: Any) -> None:
        pass


class Trial:
    """An active evictor."""

    def __init__(self, *answers: ClusterFailure | None, **entry: str) -> None:
        """``entry``: what the evictor has reported so far."""
        self.now = START
        scene, self.view, self.metrics = Scene(), InformerCaches(), Metrics()
        (reported,) = (
            each for each in scene.eviction["status"]["responders"] if each["name"] == EVICTOR_NAME
        )
        reported |= entry
        for document, store, read in (
            (scene.pod, self.view.pods, read_pod),
            (scene.eviction, self.view.evictions, read_eviction),
            (scene.request, self.view.requests, read_request),
        ):
            document["metadata"]["resourceVersion"] = "5"
            any_store: Any = store
            any_store.put(build_cache_entry(document, read(document)))
        self.hands: Any = FakeWriter(*answers)
        self.events: list[str] = []
        cluster = SimpleNamespace(get=self._get, time=SimpleNamespace(now=lambda: self.now))
        core = add_on_context(
            cluster, view=self.view, writer=self.hands, record=self._record, metrics=self.metrics
        )
        self.evictor = build_evictor(core, self.hands, cluster.time.now)

    async def _get(self, resource: Resource, key: Key) -> Document:
        """Confirm a cached request."""
        assert resource is EVICTION_REQUESTS
        return msgspec.to_builtins(self.view.requests.get(key).value)

    def watch(self) -> None:
        """Deliver the last report to the cache."""
        store = self.view.evictions
        entry = store.get(KEY)
        if entry is None or not self.hands.reports:
            return
        report = self.hands.reports[-1]
        changes = {
            "heartbeat_time": datetime.fromisoformat(report["heartbeatTime"]),
            "message": report["message"],
        }
        responders = tuple(
            replace(each, **changes) if each.name == EVICTOR_NAME else each
            for each in entry.value.status.responders
        )
        status = replace(entry.value.status, responders=responders)
        kept = replace(entry.value, status=status)
        store.put(entry._replace(version=entry.version + 1, kept=kept))

    def _record(self, event: Event, _: Iterable[ObjectReference]) -> None:
        self.events.append(event.reason)

    @property
    def failed(self) -> float:
        return self.metrics.registry.get_sample_value(KINDS) or 0.0


@pytest.mark.parametrize(
    "failure",
    [BUDGET, Forbidden("no", "create pods/eviction"), Rejected("no"), ServerFailure("two")],
)
async def test_refused_eviction_is_recorded_reported_and_counted_once(
    failure: ClusterFailure,
) -> None:
    trial = Trial(failure, failure)
    for _ in range(2):
        await trial.evictor.run(ITEM)
        (uid, attempts), *_ = trial.evictor._attempts.items()
        # Skip the backoff.
        trial.evictor._attempts[uid] = type(attempts)(
            attempts.count, None, attempts.answer, attempts.words
        )
    assert trial.events == ["EvictionRefused"] * 2
    assert "was refused" in trial.hands.reports[0]["message"]
    assert trial.failed == 1


@pytest.mark.parametrize(("failure", "routine"), [(BUDGET, 5), (Rejected("no"), 0)])
async def test_only_a_pdbs_first_refusals_are_no_warning(failure, routine) -> None:
    trial = Trial(*[failure] * 6)
    with capture_logs() as logs:
        for _ in range(6):
            await trial.evictor.run(ITEM)
            trial.now += timedelta(minutes=10)
    levels = [each["log_level"] for each in logs if "refuses to evict" in each["event"]]
    assert levels == ["info"] * routine + ["warning"] * (6 - routine)


async def test_evacuation_in_progress_is_not_a_failure() -> None:
    trial = Trial(EVACUATING)
    await trial.evictor.run(ITEM)
    assert trial.events == []
    assert trial.hands.reports[0]["message"].startswith("Not yet")
    assert trial.failed == 0


@pytest.mark.parametrize("failure", [THROTTLED, NotFound("gone"), Conflict("changed")])
async def test_throttling_not_found_and_conflict_are_retried_silently(
    failure: ClusterFailure,
) -> None:
    trial = Trial(failure)
    assert await trial.evictor.run(ITEM) is not None
    assert (trial.events, trial.hands.reports, trial.failed) == ([], [], 0)


@pytest.mark.parametrize("failure", [Unreachable("no answer"), Unauthenticated("401", "create")])
async def test_unreachable_api_server_or_401_is_raised_and_not_reported(
    failure: ClusterFailure,
) -> None:
    trial = Trial(failure)
    with pytest.raises(type(failure)):
        await trial.evictor.run(ITEM)
    assert (trial.events, trial.hands.reports, trial.failed) == ([], [], 0)


async def test_refused_eviction_is_retried_after_a_restart() -> None:
    """Repeated reports of the earlier attempt must not postpone the next one."""
    message = "Attempt 7 to evict the pod was refused: budget"
    trial = Trial(None, message=message, heartbeatTime=format_time(START))
    for _ in range(6):
        await trial.evictor.run(ITEM)
        trial.watch()
        trial.now += timedelta(minutes=3)
    assert trial.hands.answers == []


async def test_attempts_of_a_deleted_eviction_are_forgotten() -> None:
    trial = Trial(None)
    evict = trial.hands.evict

    async def evict_and_delete(*arguments: Any) -> None:
        await evict(*arguments)
        uid = trial.view.evictions.get(KEY)
        assert uid is not None
        trial.view.evictions.delete(Key(NAMESPACE, KEY.name), uid.uid, 9)
        trial.evictor.forget(uid.uid)

    trial.hands.evict = evict_and_delete
    await trial.evictor.run(ITEM)
    assert trial.evictor._attempts == {}


async def test_evictor_retries_once_without_backoff_each_time_the_pdb_allows_a_disruption() -> None:
    trial = Trial(BUDGET, BUDGET, None)

    async def allow(count: int, version: int) -> int:
        """Change the PDB while the clock stands still; return the number of calls so far."""
        metadata = {"name": "web", "namespace": NAMESPACE, "resourceVersion": str(version)}
        budget = {
            "metadata": metadata,
            "spec": {"selector": {}},
            "status": {"disruptionsAllowed": count},
        }
        (change,) = trial.view.budgets.put(build_cache_entry(budget, decode_pdb(budget)))
        (item,) = ChangeRouter(trial.view).route_pdb(change)
        for _ in range(3):
            await trial.evictor.run(item)
        return 3 - len(trial.hands.answers)

    assert [await allow(n, version) for version, n in enumerate([0, 1, 0, 1], 10)] == [1, 2, 2, 3]


def put_pod(trial: Trial, version: int, role: str, name: str = "") -> None:
    """Store the pod to evict, or another one of this name, as ready and with a role."""
    pod = Scene().pod
    pod["metadata"] |= {"resourceVersion": str(version), "labels": {"role": role}}
    pod["metadata"]["ownerReferences"] = [DATABASE]
    if name:
        pod["metadata"] |= {"name": name, "uid": name}
    pod["status"] = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
    trial.view.pods.put(build_cache_entry(pod, read_pod(pod)))


async def switching_over() -> Trial:
    """Return a trial whose pod has left the PDB that refused it. The PDB still counts the pod."""
    trial = Trial(BUDGET, None)
    put_pod(trial, 6, "primary")
    put_pod(trial, 7, "replica", "standby")
    put_pdb(trial, 8, {"matchLabels": {"role": "primary"}}, currentHealthy=1)
    await trial.evictor.run(ITEM)
    put_pod(trial, 9, "unhealthy")
    return trial


async def seconds_until_evicted(trial: Trial, longest: int) -> float | None:
    start = trial.now
    while trial.now - start <= timedelta(seconds=longest):
        delay = await trial.evictor.run(ITEM)
        if not trial.hands.answers:
            return (trial.now - start).total_seconds()
        trial.watch()
        trial.now += delay
    return None


async def test_pod_no_longer_selected_by_its_pdb_is_evicted_once_that_pdb_has_a_healthy_pod() -> (
    None
):
    trial = await switching_over()
    assert await seconds_until_evicted(trial, 70) is None
    assert "budget web has no healthy pod" in trial.hands.reports[-1]["message"]
    put_pod(trial, 10, "primary", "standby")
    assert await seconds_until_evicted(trial, 70) == 0


async def test_eviction_of_a_pod_no_longer_selected_by_its_pdb_is_delayed_two_minutes_at_most() -> (
    None
):
    assert await seconds_until_evicted(await switching_over(), 600) == 120


async def test_new_leader_also_delays_the_eviction_until_the_pods_former_pdb_is_healthy() -> None:
    trial = await switching_over()
    assert await seconds_until_evicted(trial, 70) is None
    trial.evictor.forget(trial.view.evictions.get(KEY).uid)
    assert await seconds_until_evicted(trial, 600) == 120


async def test_eviction_is_not_delayed_if_the_pods_pdb_was_deleted() -> None:
    trial = await switching_over()
    (pdb,) = trial.view.budgets
    trial.view.budgets.delete(pdb.key, pdb.uid, 10)
    assert await seconds_until_evicted(trial, 600) == 0


@pytest.mark.parametrize(
    ("owners", "desired", "standby", "seconds"),
    [
        pytest.param([DATABASE], 1, "replica", 120, id="no primary"),
        pytest.param([DATABASE], 1, "primary", 0, id="promoted"),
        pytest.param([DATABASE], 0, "replica", 0, id="the PDB needs no pod"),
        pytest.param([DATABASE | {"name": "other"}], 1, "replica", 0, id="another database"),
        pytest.param([], 1, "replica", 0, id="no owner"),
    ],
)
async def test_eviction_is_delayed_if_the_pod_left_its_owners_pdb_before_the_first_attempt(
    owners, desired, standby, seconds
) -> None:
    trial = Trial(None)
    put_pod(trial, 6, "unhealthy")
    put_pod(trial, 7, standby, "standby")
    put_pdb(trial, 8, {"matchLabels": {"role": "primary"}}, owners, desiredHealthy=desired)
    assert await seconds_until_evicted(trial, 600) == seconds


async def test_delete_options_of_the_request_are_sent() -> None:
    trial = Trial(None)
    (entry,) = trial.view.requests
    entry.value.metadata.annotations[DELETE_OPTIONS_ANNOTATION] = '{"gracePeriodSeconds":600}'
    await trial.evictor.run(ITEM)
    assert trial.hands.options == {"gracePeriodSeconds": 600}
    assert trial.hands.annotations == {}


async def test_request_that_skips_the_replacement_check_says_so_to_the_gate() -> None:
    trial = Trial(None)
    (entry,) = trial.view.requests
    entry.value.metadata.annotations[SKIP_REPLACEMENT_CHECK] = "true"
    await trial.evictor.run(ITEM)
    assert trial.hands.annotations == {SKIP_REPLACEMENT_CHECK: "true"}


def awaiting_retry() -> Trial:
    """Return a trial in which only the gate's caller may evict the pod."""
    trial = Trial()
    (entry,) = trial.view.requests
    request = replace(entry.value, spec=replace(entry.value.spec, requester=GATE_REQUESTER))
    trial.view.requests.put(entry._replace(version=6, kept=request))
    return trial


def put_pdb(
    trial: Trial,
    version: int,
    selector: Document | None = None,
    owners: Iterable[Document] = (),
    **status: Any,
) -> None:
    metadata = {"name": "web", "namespace": NAMESPACE, "resourceVersion": str(version)}
    metadata["ownerReferences"] = list(owners)
    budget = {"metadata": metadata, "spec": {"selector": selector or {}}, "status": status}
    trial.view.budgets.put(build_cache_entry(budget, decode_pdb(budget)))


async def test_pdb_that_has_allowed_the_eviction_is_not_reported_as_blocking() -> None:
    trial = awaiting_retry()
    (pod,) = trial.view.pods
    # The API server's write and the disruption controller's both arrive before the pod's deletion.
    put_pdb(trial, 10, disruptionsAllowed=0, disruptedPods={pod.key.name: format_time(START)})
    await trial.evictor.run(ITEM)
    trial.now += timedelta(seconds=1)
    put_pdb(trial, 11, disruptionsAllowed=0)
    delay = await trial.evictor.run(ITEM)
    assert (trial.events, trial.hands.reports) == ([], [])
    trial.view.pods.delete(pod.key, pod.uid, 12)
    trial.now += delay
    await trial.evictor.run(ITEM)
    assert trial.events == []
    assert [each["message"] for each in trial.hands.reports] == ["The pod is gone."]


async def test_pdb_is_reported_once_it_has_blocked_the_caller_for_five_seconds() -> None:
    trial = awaiting_retry()
    for version, allowed in enumerate([0, 1, 0], 10):
        trial.now += timedelta(seconds=3)
        put_pdb(trial, version, disruptionsAllowed=allowed)
        delay = await trial.evictor.run(ITEM)
    assert (trial.events, delay) == ([], timedelta(seconds=5))
    trial.now += delay
    await trial.evictor.run(ITEM)
    assert trial.events == ["EvictionRefused"]
    assert "the disruption budget web blocks it" in trial.hands.reports[-1]["message"]


async def test_evictor_records_one_event_if_the_caller_never_retries_the_eviction() -> None:
    trial = awaiting_retry()
    while trial.now < START + timedelta(hours=1):
        trial.now += await trial.evictor.run(ITEM)
        trial.watch()
    assert trial.events == ["EvictionAwaitsRetry"]


def test_deadline_is_parsed_from_the_condition_message_that_earlier_releases_stored() -> None:
    message = "The eviction has not ended by the deadline of its requests, 2026-07-01T12:00:00Z."
    assert parse_requested_deadline(Condition(message=message)) == START
