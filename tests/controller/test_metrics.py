"""What an SRE asks the controller: how evictions end, how long they take, and what goes on now."""

import asyncio
from collections.abc import Callable
from datetime import timedelta
from typing import Any, Final

import pytest
from prometheus_client import CollectorRegistry

from cluster.caches.store import build_cache_entry
from cluster.connection.transport import NO_ANSWER
from cluster.failures import Forbidden
from controller.eviction.caches import (
    InformerCaches,
    eviction_cache_entry,
    read_pod,
)
from controller.eviction.loop import WorkerLoop
from controller.eviction.plan import ReconcileKind
from controller.eviction.planning import conditions
from controller.eviction.planning.admission import to_admission_request
from controller.eviction.planning.extensions import PlanningOptions
from controller.eviction.planning.measurements import REASONS, WaitReasonLabel, wait_reason_label
from controller.eviction.routing import WorkItem as RoutedItem
from controller.metrics import Metrics
from controller.state_metrics import MAX_OLDEST, StateCollector
from controller.work_queue import WorkQueue
from drain.objects.key import Key
from rules.model.api import EVICTOR, Eviction
from rules.model.hold_record import Clocks, EvictionHold, HoldStatus
from rules.model.policies import WAIT_RESPONDER
from rules.text.times import format_time
from tests.builders import served_objects
from tests.builders.controller_parts import ignore
from tests.builders.served_objects import Document, target_of
from tests.fakes.api_store import START, Store
from tests.fakes.extended_controller import Extended
from tests.fakes.minimal_controller import Item
from tests.needs import needs_linux
from tests.patience import PATIENCE

FIRST: Final = "db.acme.io/failover"
NAME: Final = "pod-1-web"
PREFIX: Final = "usher_controller_"


class Scene:
    """One pod and its eviction; every write to the Eviction's status is measured."""

    def __init__(self, *responders: str, extras: PlanningOptions | None = None) -> None:
        self.metrics = Metrics()
        self.store = Store()
        self._controller = Extended(self.store, extras or PlanningOptions())
        self.store.create_pod("web", [(name, 1000) for name in responders])
        target = target_of(self.store.pods["web"])
        self.request = self.store.create_request(target, "ops.acme.io/drain", "Eviction")
        self._controller.sync(Item(ReconcileKind.REQUEST, self.request), crash_after=1)

    def sync(self, after: timedelta = timedelta()) -> None:
        """Let time pass, and make the writes that are due then."""
        self.store.now += after
        snapshot = self._controller.snapshot()
        for write in self._controller.plan(Item(ReconcileKind.EVICTION, NAME)).writes:
            judged = to_admission_request(write, snapshot, self.store.now)
            assert self.store.apply(write).allowed
            before, after_ = judged.old_object, judged.object
            assert isinstance(before, Eviction)
            assert isinstance(after_, Eviction)
            self.metrics.observe_status_update(before, after_, self.store.now)

    def settle(self) -> None:
        self._controller.settle()

    def report(self, responder: str, **entry: str) -> None:
        self.store.report(NAME, responder, entry)

    def complete(self, responder: str) -> None:
        self.report(responder, completionTime=format_time(self.store.now))

    def eviction(self) -> Eviction:
        (found,) = self._controller.snapshot().evictions
        return found

    def shown(self, name: str, **labels: str) -> float | None:
        return self.metrics.registry.get_sample_value(PREFIX + name, labels)

    def ended(self) -> dict[str, float]:
        """Reason → how often, where that is not 0."""
        counts = {each: self.shown("evictions_ended_total", reason=each) for each in REASONS}
        return {reason: count for reason, count in counts.items() if count}

    def took(self, outcome: str) -> tuple[float | None, float | None]:
        """How many evictions had that outcome, and the seconds of all of them."""
        name = "eviction_duration_seconds_"
        return tuple(self.shown(name + part, outcome=outcome) for part in ("count", "sum"))  # type: ignore[return-value]

    def turns(self) -> dict[tuple[str, str], tuple[float, float]]:
        """Responder and outcome → how many turns, and the seconds of all of them."""
        name, found = "responder_turn_seconds_", {}
        for kind in ("evictor", "other"):
            for outcome in ("completed", "interrupted", "canceled"):
                labels = {"responder": kind, "outcome": outcome}
                if count := self.shown(f"{name}count", **labels):
                    found[kind, outcome] = (count, self.shown(f"{name}sum", **labels) or 0.0)
        return found


MINUTE: Final = timedelta(minutes=1)


def test_successful_eviction_records_durations_and_reason() -> None:
    scene = Scene(FIRST)
    scene.sync()
    assert scene.turns() == {}
    scene.store.now += MINUTE
    scene.complete(FIRST)
    scene.sync()
    assert scene.turns() == {("other", "completed"): (1, 60)}
    assert scene.ended() == {}
    scene.store.now += MINUTE
    scene.complete(EVICTOR)
    scene.store.remove_pod("web")
    scene.sync()
    assert scene.ended() == {"PodDeleted": 1}
    assert scene.took("evicted") == (1, 120)
    assert scene.turns()["evictor", "completed"] == (1, 60)


def test_timeouts_of_all_responders_are_counted_as_a_failed_eviction() -> None:
    scene = Scene(FIRST)
    scene.sync()
    scene.sync(20 * MINUTE)
    scene.sync(20 * MINUTE)
    scene.sync()
    assert scene.turns() == {
        ("other", "interrupted"): (1, 1200),
        ("evictor", "interrupted"): (1, 1200),
    }
    assert scene.ended() == {"NoFurtherResponder": 1}
    assert scene.took("failed") == (1, 2400)


def test_withdrawal_is_counted_as_canceled_not_failed() -> None:
    scene = Scene(FIRST)
    scene.sync()
    scene.store.flip_request(scene.request, "Withdrawn")
    scene.sync(MINUTE)
    assert scene.turns() == {("other", "canceled"): (1, 60)}
    assert scene.ended() == {"CanceledDueToNoRequesters": 1}
    assert (scene.took("canceled"), scene.took("failed")) == ((1, 60), (0, 0))


def test_exceeded_deadline_is_counted_by_its_reason() -> None:
    scene = Scene(extras=PlanningOptions(deadline=MINUTE))
    scene.sync()
    scene.sync(MINUTE)
    assert scene.ended() == {"DeadlineExceeded": 1}


def test_finished_eviction_is_counted_once() -> None:
    scene = Scene()
    scene.sync()
    scene.complete(EVICTOR)
    scene.store.remove_pod("web")
    for _ in range(3):
        scene.sync(MINUTE)
    assert scene.ended() == {"PodDeleted": 1}


def test_reason_labels_cover_every_outcome() -> None:
    outcomes = [each for each in vars(conditions).values() if isinstance(each, conditions.Outcome)]
    made = [conditions.invalid_target_outcome("…"), conditions.timeout_outcome(MINUTE, asked=None)]
    found = {
        finding.reason
        for outcome in (*outcomes, *made)
        for finding in outcome
        if finding.status == "True"
    }
    assert found == set(REASONS)


def test_object_and_responder_names_are_not_used_as_labels() -> None:
    scene = Scene(FIRST)
    scene.sync()
    scene.complete(FIRST)
    scene.sync()
    labels = {
        value
        for family in scene.metrics.registry.collect()
        for sample in family.samples
        for value in sample.labels.values()
    }
    assert not labels & {FIRST, EVICTOR, NAME, "web"}


# --- what evictions under way wait for ------------------------------------------------------------


def test_wait_reason_label_follows_the_state_of_the_eviction() -> None:
    scene = Scene(FIRST)
    assert wait_reason_label(scene.eviction()) is WaitReasonLabel.START
    scene.sync()
    assert wait_reason_label(scene.eviction()) is WaitReasonLabel.RESPONDER
    scene.complete(FIRST)
    scene.sync()
    assert wait_reason_label(scene.eviction()) is WaitReasonLabel.EVICTOR
    scene.store.now += MINUTE
    refusal = "Attempt 3 to evict the pod was refused: no"
    scene.report(EVICTOR, heartbeatTime=format_time(scene.store.now), message=refusal)
    assert wait_reason_label(scene.eviction()) is WaitReasonLabel.REFUSED


# --- the leader's figures -------------------------------------------------------------------------


def _eviction(number: int, namespace: str, age: timedelta) -> Document:
    target = target_of(served_objects.pod(f"p{number}", number))
    document = served_objects.eviction(f"pod-1-p{number}", target, number, format_time(START - age))
    document["metadata"]["namespace"] = namespace
    return document


def _collector(
    view: InformerCaches, *, leads: Callable[[], bool], hold_of=lambda *_: None
) -> CollectorRegistry:
    registry = CollectorRegistry()
    collector = StateCollector(
        view, queue=lambda: (3, 4), heard=dict, now=lambda: START, leads=leads, hold_of=hold_of
    )
    registry.register(collector)
    return registry


def _view(*evictions: Document) -> InformerCaches:
    view = InformerCaches()
    view.evictions.replace(
        [build_cache_entry(each, eviction_cache_entry(each)) for each in evictions], 1
    )
    return view


def test_only_the_leader_exports_cluster_wide_metrics() -> None:
    leads = False
    registry = _collector(_view(_eviction(1, "shop", MINUTE)), leads=lambda: leads)

    def names() -> set[str]:
        return {family.name for family in registry.collect()}

    assert names() == {"usher_controller_watch_age_seconds"}
    leads = True
    assert {
        "usher_controller_evictions",
        "usher_controller_queue_depth",
        "usher_controller_stored_objects",
        "evictionrequest_controller_responder_state",
        "evictionrequest_controller_requester_intent",
    } <= names()
    leads = False
    assert names() == {"usher_controller_watch_age_seconds"}


def _oldest(registry: CollectorRegistry) -> dict[tuple[str, str], float]:
    name = "usher_controller_oldest_active_eviction_seconds"
    return {
        (sample.labels["target_namespace"], sample.labels["reason"]): sample.value
        for family in registry.collect()
        for sample in family.samples
        if sample.name == name
    }


def test_oldest_eviction_age_is_exported_per_namespace() -> None:
    view = _view(
        _eviction(1, "shop", MINUTE),
        _eviction(2, "shop", 3 * MINUTE),
        _eviction(3, "bank", 2 * MINUTE),
    )
    assert _oldest(_collector(view, leads=lambda: True)) == {
        ("shop", "NotStarted"): 180,
        ("bank", "NotStarted"): 120,
    }


def test_time_under_a_wait_policy_does_not_make_an_eviction_overdue():
    age = 240 * MINUTE
    created, ended = format_time(START - age), format_time(START - MINUTE)

    def eviction(number, namespace, first, *, has_finished):
        document = _eviction(number, namespace, age)
        states = ("Completed", "Active") if has_finished else ("Active", "Inactive")
        document["status"] = {
            "targetResponders": [
                {"name": first, "priority": 10_000, "state": states[0]},
                {"name": EVICTOR, "priority": 100, "state": states[1]},
            ],
            "responders": [
                {"name": first, "startTime": created}
                | ({"completionTime": ended} if has_finished else {}),
                {"name": EVICTOR} | ({"startTime": ended} if has_finished else {}),
            ],
        }
        return document

    busy_again = eviction(4, served_objects.NAMESPACE, WAIT_RESPONDER, has_finished=True)
    view = _view(
        eviction(1, "control", FIRST, has_finished=False),
        eviction(2, "waiting", WAIT_RESPONDER, has_finished=False),
        eviction(3, "released", WAIT_RESPONDER, has_finished=True),
        busy_again,
    )
    held = EvictionHold(status=HoldStatus("Waiting", clocks=Clocks(START, START, "jane")))
    holds = {(served_objects.NAMESPACE, served_objects.uid(4)): held}
    registry = _collector(view, leads=lambda: True, hold_of=lambda *pod: holds.get(pod))
    assert _oldest(registry) == {
        ("control", "ResponderActive"): age.total_seconds(),
        ("released", "EvictorActive"): 60,
    }
    silent = held.with_status(last_call_time=START - timedelta(days=1))
    registry = _collector(view, leads=lambda: True, hold_of=lambda *_: silent)
    assert _oldest(registry)[served_objects.NAMESPACE, "EvictorActive"] == 60


def test_number_of_oldest_eviction_series_is_capped() -> None:
    view = _view(*(_eviction(n, f"ns-{n}", n * MINUTE) for n in range(1, 1001)))
    shown = _oldest(_collector(view, leads=lambda: True))
    assert len(shown) == MAX_OLDEST
    assert min(shown.values()) == (1001 - MAX_OLDEST) * 60


def test_cached_objects_are_counted_by_resource() -> None:
    view = _view(_eviction(1, "shop", MINUTE))
    pod = served_objects.pod("p", 1)
    view.pods.replace([build_cache_entry(pod, read_pod(pod))], 1)
    registry = _collector(view, leads=lambda: True)
    name = "usher_controller_stored_objects"
    stored = {
        each: registry.get_sample_value(name, {"resource": each})
        for each in ("pods", "evictions", "evictionrequests")
    }
    assert stored == {"pods": 1, "evictions": 1, "evictionrequests": 0}


# --- work -----------------------------------------------------------------------------------------


@pytest.mark.parametrize(("is_terminating", "counted"), [(False, 1), (True, None)])
async def test_error_in_a_terminating_namespace_is_not_counted_as_a_failure(
    *, is_terminating: bool, counted: float | None
) -> None:
    """Namespaces are deleted routinely, and the alert is for work that keeps failing."""
    metrics, queue, done = Metrics(), WorkQueue[RoutedItem](), asyncio.Event()

    async def fail(_: RoutedItem) -> None:
        done.set()
        raise Forbidden("no", "create evictions", is_terminating=is_terminating)

    queue.add(RoutedItem(ReconcileKind.REQUEST, Key("shop", "drain"), served_objects.uid(1)))
    task = asyncio.create_task(
        WorkerLoop(queue, {ReconcileKind.REQUEST: fail}, metrics, on_result=ignore).run(1)
    )
    async with asyncio.timeout(PATIENCE):
        await done.wait()
    await asyncio.sleep(0)
    task.cancel()
    await asyncio.gather(task, return_exceptions=True)
    labels = {"work": ReconcileKind.REQUEST, "kind": "Denied"}
    assert metrics.registry.get_sample_value(f"{PREFIX}failures_total", labels) == counted


# --- the process ----------------------------------------------------------------------------------


@pytest.mark.parametrize("code", ["200", "409", NO_ANSWER])
def test_requests_are_counted_by_code_and_timed(code: str) -> None:
    metrics = Metrics()
    metrics.observe_api_request("patch", "evictions/status", code, 0.02)
    what = {"verb": "patch", "resource": "evictions/status"}
    shown: Any = metrics.registry.get_sample_value
    assert shown(f"{PREFIX}api_requests_total", {**what, "code": code}) == 1
    assert shown(f"{PREFIX}api_request_seconds_sum", what) == 0.02
    assert shown(f"{PREFIX}api_request_seconds_bucket", {**what, "le": "0.05"}) == 1


@needs_linux("/proc")
def test_build_info_and_process_metrics_are_exported() -> None:
    registry = Metrics().registry
    (build,) = (each for each in registry.collect() if each.name == "usher_build_info")
    ((_, labels, value, *_),) = build.samples
    assert (labels.keys(), value) == ({"version", "python"}, 1)
    assert (registry.get_sample_value("process_resident_memory_bytes") or 0) > 0
