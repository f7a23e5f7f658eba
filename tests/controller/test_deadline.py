"""A deadline fails an eviction once, and no new eviction starts without a new request."""

from datetime import timedelta
from typing import Final

import pytest

from controller.eviction.plan import ReconcileKind
from controller.eviction.planning.extensions import PlanningOptions
from controller.evictor.planning import plan_evictor
from drain.objects.key import Key
from rules.model.api import EVICTOR
from rules.model.lifecycle.request_metadata import GATE_REQUESTER, THEN_EVICT_CALL_ANNOTATION
from rules.text.times import format_time
from tests.builders.served_objects import NAMESPACE, target_of
from tests.controller.program import reasons, states
from tests.fakes.api_store import Store
from tests.fakes.extended_controller import Extended
from tests.fakes.minimal_controller import Item

DEADLINE: Final = timedelta(minutes=5)
SECOND: Final = timedelta(seconds=1)
FIRST, OTHER = "db.acme.io/failover", "acme.io/x"
RESPONDERS: Final = ((FIRST, 20_000), (OTHER, 1000))
EVICTION: Final = "pod-1-web"


class Scene:
    """A pod with two responders, and a request whose eviction is in progress."""

    def __init__(self, extras: PlanningOptions, *, begin: bool = True) -> None:
        self.store = Store()
        self.controller = Extended(self.store, extras)
        self.store.create_pod("web", RESPONDERS)
        self.request = self.ask()
        if begin:
            self.controller.settle()

    def ask(self, requester: str = "ops.acme.io/drain") -> str:
        return self.store.create_request(target_of(self.store.pods["web"]), requester, "Eviction")

    def wait(self, span: timedelta) -> None:
        self.store.now += span
        self.controller.settle()

    def ends(self) -> dict[str, set[str]]:
        return {name: reasons(found) for name, found in self.store.evictions.items()}


@pytest.fixture
def scene() -> Scene:
    return Scene(PlanningOptions(deadline=DEADLINE))


def test_deadline_fails_the_eviction_and_its_request(scene: Scene) -> None:
    scene.wait(DEADLINE - SECOND)
    assert scene.ends() == {EVICTION: set()}
    scene.wait(SECOND)
    ended = scene.store.evictions[EVICTION]
    assert states(ended) == {FIRST: "Interrupted", OTHER: "Inactive", EVICTOR: "Inactive"}
    (failed, evicted) = ended["status"]["conditions"]
    assert (failed["type"], failed["reason"]) == ("Failed", "DeadlineExceeded")
    assert failed["message"] == "The eviction has not ended within 300 s of its creation."
    assert (evicted["status"], evicted["reason"]) == ("False", "EvictionFailed")
    assert reasons(scene.store.requests[scene.request]) == {"DeadlineExceeded"}


def test_eviction_is_requeued_for_its_deadline(scene: Scene) -> None:
    scene.store.now += DEADLINE - SECOND
    assert scene.controller.plan(Item(ReconcileKind.EVICTION, EVICTION)).requeue_after == SECOND


def test_requeue_is_at_the_heartbeat_timeout_if_that_precedes_the_deadline() -> None:
    scene = Scene(PlanningOptions(deadline=timedelta(hours=1)))
    planned = scene.controller.plan(Item(ReconcileKind.EVICTION, EVICTION))
    assert planned.requeue_after == timedelta(minutes=20)


def test_responder_that_completed_at_the_deadline_is_not_interrupted(scene: Scene) -> None:
    scene.store.now += DEADLINE
    scene.store.report(EVICTION, FIRST, {"completionTime": format_time(scene.store.now)})
    scene.controller.settle()
    assert states(scene.store.evictions[EVICTION]) == {
        FIRST: "Completed",
        OTHER: "Inactive",
        EVICTOR: "Inactive",
    }


def test_eviction_without_a_deadline_keeps_running() -> None:
    scene = Scene(PlanningOptions())
    scene.wait(timedelta(minutes=19))
    assert scene.ends() == {EVICTION: set()}


def test_deadline_fails_an_eviction_that_never_started(scene: Scene) -> None:
    scene = Scene(PlanningOptions(deadline=DEADLINE), begin=False)
    scene.controller.sync(Item(ReconcileKind.REQUEST, scene.request), crash_after=1)
    scene.wait(DEADLINE)
    ended = scene.store.evictions[EVICTION]
    assert set(states(ended).values()) == {"Inactive"}
    assert reasons(ended) == {"DeadlineExceeded"}


def test_eviction_succeeds_if_pod_is_deleted_just_before_the_deadline(scene: Scene) -> None:
    scene.store.now += DEADLINE - SECOND
    scene.store.remove_pod("web")
    scene.wait(2 * SECOND)
    assert scene.ends() == {EVICTION: set()}  # the last report is awaited
    scene.wait(timedelta(seconds=5))
    assert scene.ends() == {EVICTION: {"PodDeleted"}}


def test_deadline_does_not_overwrite_a_cancellation(scene: Scene) -> None:
    scene.store.flip_request(scene.request, "Withdrawn")
    scene.wait(DEADLINE)
    assert scene.ends() == {EVICTION: {"CanceledDueToNoRequesters"}}


# --- the deadline of a request ------------------------------------------------------------------


@pytest.fixture
def with_deadline() -> Scene:
    """A request with a five-minute deadline, under a controller without a global deadline."""
    scene = Scene(PlanningOptions())
    scene.store.set_deadline(scene.request, scene.store.now + DEADLINE)
    return scene


def test_request_deadline_fails_the_eviction(with_deadline: Scene) -> None:
    end = format_time(with_deadline.store.now + DEADLINE)
    assert (
        with_deadline.controller.plan(Item(ReconcileKind.EVICTION, EVICTION)).requeue_after
        == DEADLINE
    )
    with_deadline.wait(DEADLINE - SECOND)
    assert with_deadline.ends() == {EVICTION: set()}
    with_deadline.wait(SECOND)
    (failed, _) = with_deadline.store.requests[with_deadline.request]["status"]["conditions"]
    message = f"The eviction has not ended by the deadline of its requests, {end}."
    assert (failed["reason"], failed["message"]) == ("DeadlineExceeded", message)
    with_deadline.wait(timedelta(days=1))
    assert list(with_deadline.store.evictions) == [EVICTION]


def test_last_deadline_of_the_active_requests_fails_the_eviction(with_deadline: Scene) -> None:
    hasty, gone = with_deadline.ask("vpa.example.com/resize"), with_deadline.ask("acme.io/x")
    with_deadline.store.set_deadline(hasty, with_deadline.store.now + DEADLINE / 2)
    with_deadline.store.flip_request(gone, "Withdrawn")
    with_deadline.wait(DEADLINE - SECOND)
    assert with_deadline.ends() == {EVICTION: set()}
    with_deadline.wait(SECOND)
    assert with_deadline.ends() == {EVICTION: {"DeadlineExceeded"}}
    with_deadline.wait(DEADLINE)
    assert list(with_deadline.store.evictions) == [EVICTION]


def test_global_deadline_applies_if_earlier_than_the_request_deadline(scene: Scene) -> None:
    asked = scene.store.now + 2 * DEADLINE
    scene.store.set_deadline(scene.request, asked)
    scene.wait(DEADLINE)
    (failed, _) = scene.store.evictions[EVICTION]["status"]["conditions"]
    assert failed["message"] == (
        "The eviction has not ended within 300 s of its creation, which was before the deadline of "
        f"its requests, {format_time(asked)}."
    )
    scene.wait(2 * DEADLINE)
    assert list(scene.store.evictions) == [EVICTION]


@pytest.mark.parametrize("year", [1, 1999])
def test_past_deadline_fails_the_eviction_before_any_responder_starts(year: int) -> None:
    scene = Scene(PlanningOptions(), begin=False)
    scene.store.set_deadline(scene.request, scene.store.now.replace(year=year))
    scene.wait(SECOND)
    ended = scene.store.evictions[EVICTION]
    assert set(states(ended).values()) == {"Inactive"}
    assert reasons(scene.store.requests[scene.request]) == {"DeadlineExceeded"}
    scene.wait(DEADLINE)
    assert list(scene.store.evictions) == [EVICTION]


@pytest.mark.parametrize("more", [DEADLINE, None])
def test_extending_the_deadline_in_time_keeps_the_eviction_running(
    with_deadline: Scene, more: timedelta | None
) -> None:
    later = with_deadline.store.now + DEADLINE + more if more else None
    with_deadline.store.set_deadline(with_deadline.request, later)
    with_deadline.wait(DEADLINE)
    assert with_deadline.ends() == {EVICTION: set()}


@pytest.mark.parametrize("more", [DEADLINE, None])
def test_extending_an_expired_deadline_starts_a_new_eviction(
    with_deadline: Scene, more: timedelta | None
) -> None:
    with_deadline.wait(DEADLINE)
    later = with_deadline.store.now + more if more else None
    with_deadline.store.set_deadline(with_deadline.request, later)
    with_deadline.wait(SECOND)
    assert with_deadline.ends() == {EVICTION: {"DeadlineExceeded"}, "pod-2-web": set()}
    with_deadline.wait(2 * DEADLINE)
    with_deadline.wait(2 * DEADLINE)
    assert len(with_deadline.store.evictions) == 2


def test_changing_to_another_past_deadline_starts_no_new_eviction(with_deadline: Scene) -> None:
    with_deadline.wait(DEADLINE)
    with_deadline.store.set_deadline(with_deadline.request, with_deadline.store.now - SECOND)
    with_deadline.wait(SECOND)
    assert list(with_deadline.store.evictions) == [EVICTION]


def test_deadline_is_not_enforced_while_the_clock_is_untrusted() -> None:
    scene = Scene(PlanningOptions(trusts_clock=False))
    scene.store.set_deadline(scene.request, scene.store.now - SECOND)
    scene.wait(SECOND)
    assert scene.ends() == {EVICTION: set()}
    planned = scene.controller.plan(Item(ReconcileKind.EVICTION, EVICTION))
    assert planned.requeue_after == timedelta(minutes=1)


# --- beside other requests ----------------------------------------------------------------------


@pytest.fixture(params=["vpa.example.com/resize", "ops.acme.io/drain", GATE_REQUESTER])
def other(with_deadline: Scene, request: pytest.FixtureRequest) -> str:
    """A second request for the pod, without a deadline."""
    name = with_deadline.ask(request.param)
    with_deadline.controller.settle()
    return name


def test_deadline_fails_only_its_own_request(with_deadline: Scene, other: str) -> None:
    scene, requests = with_deadline, with_deadline.store.requests
    item = Item(ReconcileKind.REQUEST, scene.request)
    assert scene.controller.plan(item).requeue_after == DEADLINE
    scene.wait(DEADLINE - SECOND)
    assert reasons(requests[scene.request]) == set()
    scene.wait(SECOND)
    assert reasons(requests[scene.request]) == {"DeadlineExceeded"}
    assert (scene.ends(), reasons(requests[other])) == ({EVICTION: set()}, set())
    assert states(scene.store.evictions[EVICTION])[FIRST] == "Active"


def test_eviction_fails_once_only_overdue_requests_are_left(
    with_deadline: Scene, other: str
) -> None:
    with_deadline.wait(DEADLINE)
    with_deadline.store.flip_request(other, "Withdrawn")
    with_deadline.wait(SECOND)
    assert with_deadline.ends() == {EVICTION: {"DeadlineExceeded"}}


@pytest.mark.usefixtures("other")
def test_overdue_request_rejoins_the_eviction_with_a_new_deadline(with_deadline: Scene) -> None:
    scene = with_deadline
    scene.wait(DEADLINE)
    scene.store.set_deadline(scene.request, scene.store.now + DEADLINE)
    scene.wait(SECOND)
    assert (scene.ends(), reasons(scene.store.requests[scene.request])) == (
        {EVICTION: set()},
        set(),
    )


@pytest.mark.usefixtures("other")
def test_overdue_request_succeeds_if_another_evicts_the_pod(with_deadline: Scene) -> None:
    with_deadline.wait(DEADLINE)
    with_deadline.store.remove_pod("web")
    with_deadline.wait(SECOND)
    with_deadline.wait(DEADLINE)
    assert reasons(with_deadline.store.requests[with_deadline.request]) == {"PodDeleted"}


@pytest.mark.parametrize("is_overdue", [False, True])
def test_evictor_does_not_call_for_an_overdue_request(*, is_overdue: bool) -> None:
    """The gate's request alone leaves the pod to the drain tool's retry."""
    scene = Scene(PlanningOptions())
    scene.ask(GATE_REQUESTER)
    scene.store.set_deadline(scene.request, scene.store.now + (0 if is_overdue else 1) * DEADLINE)
    for responder in (FIRST, OTHER):
        scene.store.report(EVICTION, responder, {"completionTime": format_time(scene.store.now)})
        scene.controller.settle()
    assert states(scene.store.evictions[EVICTION])[EVICTOR] == "Active"
    key, seen = Key(NAMESPACE, EVICTION), scene.controller.snapshot()
    assert (plan_evictor(key, seen, scene.store.now, None).calls is None) == is_overdue


def test_request_of_the_same_second_as_an_overdue_eviction_gets_its_own() -> None:
    scene = Scene(PlanningOptions(), begin=False)
    scene.store.set_deadline(scene.request, scene.store.now)
    scene.controller.settle()
    gate = scene.ask(GATE_REQUESTER)
    scene.controller.settle()
    assert scene.ends() == {EVICTION: {"DeadlineExceeded"}, "pod-2-web": set()}
    assert reasons(scene.store.requests[gate]) == set()
    assert reasons(scene.store.requests[scene.request]) == {"DeadlineExceeded"}


def test_then_evict_call_counts_only_on_the_gates_request(with_deadline: Scene, other: str) -> None:
    scene, stored = with_deadline, with_deadline.store.requests[other]
    stored["metadata"]["annotations"] = {THEN_EVICT_CALL_ANNOTATION: format_time(scene.store.now)}
    scene.wait(DEADLINE)
    scene.wait(DEADLINE)
    is_gate = stored["spec"]["requester"] == GATE_REQUESTER
    assert scene.ends() == {EVICTION: {"DeadlineExceeded"} if is_gate else set()}


def test_global_deadline_fails_an_eviction_that_outlasts_a_requests_deadline(scene: Scene) -> None:
    gate = scene.ask(GATE_REQUESTER)
    scene.store.set_deadline(scene.request, scene.store.now + SECOND)
    for span in (SECOND, DEADLINE, DEADLINE):
        scene.wait(span)
    assert scene.ends() == {EVICTION: {"DeadlineExceeded"}}
    assert reasons(scene.store.requests[gate]) == {"DeadlineExceeded"}


def test_request_does_not_fail_beside_another_while_the_clock_is_untrusted() -> None:
    scene = Scene(PlanningOptions(trusts_clock=False))
    scene.ask(GATE_REQUESTER)
    scene.store.set_deadline(scene.request, scene.store.now)
    scene.wait(SECOND)
    assert reasons(scene.store.requests[scene.request]) == set()


# --- what comes next ----------------------------------------------------------------------------


def test_no_new_eviction_starts_after_the_deadline(scene: Scene) -> None:
    for _ in range(10):
        scene.wait(DEADLINE)
    assert list(scene.store.evictions) == [EVICTION]


def test_retry_delay_does_not_restart_an_eviction_after_its_deadline() -> None:
    scene = Scene(PlanningOptions(deadline=DEADLINE, damping=SECOND))
    for _ in range(3):
        scene.wait(DEADLINE)
    assert list(scene.store.evictions) == [EVICTION]


def test_withdrawing_and_requesting_again_starts_a_new_eviction(scene: Scene) -> None:
    scene.wait(DEADLINE)
    scene.store.flip_request(scene.request, "Withdrawn")
    scene.wait(SECOND)
    assert len(scene.store.evictions) == 1
    scene.store.flip_request(scene.request, "Eviction")
    scene.wait(SECOND)
    assert len(scene.store.evictions) == 2
    scene.wait(DEADLINE)
    scene.wait(DEADLINE)
    assert set(scene.ends()) == {EVICTION, "pod-2-web"}


def test_withdrawal_and_new_request_between_syncs_start_one_new_eviction(scene: Scene) -> None:
    scene.wait(DEADLINE)
    scene.store.flip_request(scene.request, "Withdrawn")
    scene.store.flip_request(scene.request, "Eviction")
    scene.wait(SECOND)
    assert len(scene.store.evictions) == 2


@pytest.mark.parametrize("requester", ["ops.acme.io/drain", "vpa.example.com/resize"])
def test_new_request_after_the_deadline_starts_a_new_eviction(scene: Scene, requester: str) -> None:
    scene.wait(DEADLINE)
    second = scene.ask(requester)
    scene.wait(SECOND)
    assert scene.ends() == {EVICTION: {"DeadlineExceeded"}, "pod-2-web": set()}
    assert reasons(scene.store.requests[second]) == set()
    scene.wait(DEADLINE)
    scene.wait(DEADLINE)
    assert len(scene.store.evictions) == 2


def test_request_that_joined_before_the_deadline_starts_no_new_eviction(scene: Scene) -> None:
    scene.wait(DEADLINE / 2)
    scene.ask("vpa.example.com/resize")
    scene.wait(DEADLINE / 2)
    scene.wait(DEADLINE)
    assert list(scene.store.evictions) == [EVICTION]


def test_withdrawn_request_after_the_deadline_starts_no_new_eviction(scene: Scene) -> None:
    scene.wait(DEADLINE)
    target = target_of(scene.store.pods["web"])
    scene.store.create_request(target, "vpa.example.com/resize", "Withdrawn")
    scene.wait(SECOND)
    assert list(scene.store.evictions) == [EVICTION]


@pytest.mark.parametrize("crash_after", [0, 1])
def test_new_request_after_the_deadline_survives_a_controller_crash(
    scene: Scene, crash_after: int
) -> None:
    scene.wait(DEADLINE)
    scene.store.now += SECOND
    second = scene.ask("vpa.example.com/resize")
    scene.controller.sync(Item(ReconcileKind.REQUEST, second), crash_after=crash_after)
    scene.wait(SECOND)
    assert scene.ends() == {EVICTION: {"DeadlineExceeded"}, "pod-2-web": set()}


def test_request_succeeds_if_pod_is_deleted_after_the_deadline(scene: Scene) -> None:
    scene.wait(DEADLINE)
    scene.store.remove_pod("web")
    scene.wait(SECOND)
    assert scene.ends() == {EVICTION: {"DeadlineExceeded"}, "pod-2-web": {"PodDeleted"}}
    assert reasons(scene.store.requests[scene.request]) == {"PodDeleted"}


def test_request_succeeds_if_pod_terminates_after_the_deadline(scene: Scene) -> None:
    scene.wait(DEADLINE)
    scene.store.finish_pod("web", scene.store.now)
    scene.wait(SECOND)
    assert reasons(scene.store.requests[scene.request]) == {"PodTerminal"}
