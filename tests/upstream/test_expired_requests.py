"""What Usher does with a request that has missed its deadline, which upstream would retry."""

from dataclasses import replace
from datetime import timedelta

import pytest
from msgspec import structs

from cli.forecast.report.building import build_report
from controller.add_ons.gate_requests.planning import IDLE_TIMEOUT, plan_gate_request
from controller.add_ons.node_health.planning.plan import REQUESTER, request_name
from controller.eviction.planning.expired_requests import time_until_withdrawal
from controller.eviction.planning.extensions import PlanningOptions
from controller.eviction.planning.restoration import plan_restoration
from drain.objects.key import Key
from rules.model.api import API_VERSION, EvictionRequest
from rules.model.decode import decode_model
from rules.model.lifecycle.request_metadata import (
    BACKGROUND_ANNOTATION,
    CALL_TIME_ANNOTATION,
    DEADLINE_ANNOTATION,
    DRAIN_REQUESTER,
    GATE_REQUESTER,
    RETRY_WINDOW,
)
from rules.model.lifecycle.slot_requests import SLOTS_ANNOTATION
from rules.text.times import format_time
from tests.builders.served_objects import NAMESPACE, target_of
from tests.fakes.api_store import Store
from tests.fakes.extended_controller import Extended
from tools.generate import check_scene

DEADLINE = timedelta(minutes=5)
SECOND = timedelta(seconds=1)
OTHER = "vpa.example.com/resize"


class Scene:
    """A pod whose responder never finishes, and the controller's planners."""

    def __init__(self, cluster_deadline=timedelta()):
        self.store = Store()
        self.controller = Extended(self.store, PlanningOptions(deadline=cluster_deadline))
        self.store.create_pod("web", [("db.acme.io/failover", 1000)])

    def request(self, requester=DRAIN_REQUESTER, deadline=None):
        name = self.store.create_request(target_of(self.store.pods["web"]), requester, "Eviction")
        if deadline:
            self.store.set_deadline(name, self.store.now + deadline)
        self.controller.settle()
        return name

    def annotate(self, name, key, value):
        self.store.requests[name]["metadata"].setdefault("annotations", {})[key] = value

    def delay(self, name):
        key = Key(NAMESPACE, name)
        return time_until_withdrawal(key, self.controller.snapshot(), self.store.now)

    def wait(self, span):
        """Let time pass, and carry out the planned withdrawals."""
        self.store.now += span
        self.controller.settle()
        for name in self.store.requests:
            if self.delay(name) == timedelta():
                self.store.flip_request(name, "Withdrawn")
                self.controller.settle()

    def active(self):
        return {
            n for n, each in self.store.requests.items() if each["spec"]["intent"] == "Eviction"
        }


@pytest.mark.parametrize("is_cluster_wide", [False, True])
def test_request_of_a_command_is_withdrawn_after_the_retry_window(is_cluster_wide):
    scene = Scene(DEADLINE if is_cluster_wide else timedelta())
    name = scene.request(deadline=None if is_cluster_wide else DEADLINE)
    assert scene.delay(name) is None
    scene.wait(DEADLINE)
    scene.wait(RETRY_WINDOW - SECOND)
    assert (scene.active(), scene.delay(name)) == ({name}, SECOND)
    scene.wait(SECOND)
    assert (scene.active(), scene.delay(name), len(scene.store.evictions)) == (set(), None, 1)


def test_running_command_keeps_its_request():
    scene = Scene()
    name = scene.request(deadline=DEADLINE)
    scene.wait(DEADLINE)
    for _ in range(5):
        scene.annotate(name, CALL_TIME_ANNOTATION, format_time(scene.store.now))
        scene.wait(RETRY_WINDOW / 2)
    assert scene.active() == {name}
    scene.wait(RETRY_WINDOW / 2)
    assert scene.active() == set()


@pytest.mark.parametrize("is_delegated", [False, True])
def test_expired_request_of_another_requester_is_withdrawn_only_if_it_opted_in_to_slots(
    is_delegated,
):
    scene = Scene()
    name = scene.request(OTHER, DEADLINE)
    if is_delegated:
        scene.annotate(name, SLOTS_ANNOTATION, "true")
    scene.wait(DEADLINE)
    scene.wait(timedelta(days=1))
    assert scene.active() == (set() if is_delegated else {name})


def test_withdrawal_never_restarts_the_eviction_for_another_failed_request():
    scene = Scene(DEADLINE)
    own, other = scene.request(deadline=2 * DEADLINE), scene.request(OTHER)
    scene.wait(DEADLINE)
    scene.wait(timedelta(days=1))
    assert (scene.active(), scene.delay(own)) == ({own, other}, RETRY_WINDOW)
    scene.store.flip_request(other, "Withdrawn")
    scene.wait(RETRY_WINDOW)
    assert (scene.active(), len(scene.store.evictions)) == (set(), 1)


def test_overdue_request_is_withdrawn_while_the_eviction_continues_for_another():
    scene = Scene()
    own, other = scene.request(deadline=DEADLINE), scene.request(OTHER)
    scene.wait(DEADLINE)
    assert scene.delay(own) == RETRY_WINDOW
    scene.wait(RETRY_WINDOW)
    assert (scene.active(), len(scene.store.evictions)) == ({other}, 1)


def test_renewed_request_that_is_overdue_at_once_gets_the_whole_retry_window():
    scene = Scene()
    own = scene.request(deadline=DEADLINE)
    scene.store.flip_request(own, "Withdrawn")
    scene.wait(SECOND)
    scene.wait(2 * DEADLINE)
    scene.store.flip_request(own, "Eviction")
    scene.request(OTHER)
    assert scene.delay(own) == RETRY_WINDOW


@pytest.mark.parametrize("deadlines", [(DEADLINE, None), (None, DEADLINE), (DEADLINE, DEADLINE)])
def test_requests_of_two_commands_are_withdrawn_without_a_restart(deadlines):
    scene = Scene(DEADLINE)
    for deadline in deadlines:
        scene.request(deadline=deadline)
    for span in (DEADLINE, RETRY_WINDOW, RETRY_WINDOW):
        scene.wait(span)
    assert (scene.active(), len(scene.store.evictions)) == (set(), 1)


def test_request_with_a_new_deadline_is_kept():
    scene = Scene()
    name = scene.request(deadline=DEADLINE)
    scene.wait(DEADLINE)
    scene.store.set_deadline(name, scene.store.now + DEADLINE)
    scene.wait(RETRY_WINDOW)
    assert (scene.active(), len(scene.store.evictions)) == ({name}, 2)


def failed_request(requester, reason="DeadlineExceeded", annotations=None, intent="Eviction"):
    failed = {"type": "Failed", "status": "True", "reason": reason}
    metadata = {"name": "old", "namespace": "shop", "generation": 1}
    return {
        "apiVersion": API_VERSION,
        "kind": "EvictionRequest",
        "metadata": metadata | {"annotations": annotations or {}},
        "spec": {"requester": requester, "intent": intent, "target": {"pod": {"uid": "u"}}},
        "status": {"observedGeneration": 1, "conditions": [failed]},
    }


@pytest.mark.parametrize(
    ("reason", "is_withdrawn"), [("DeadlineExceeded", True), ("NoFurtherResponder", False)]
)
def test_gate_withdraws_an_idle_background_request_only_if_it_missed_a_deadline(
    reason, is_withdrawn
):
    called = Store().now
    annotations = {BACKGROUND_ANNOTATION: "true", CALL_TIME_ANNOTATION: format_time(called)}
    request = decode_model(EvictionRequest, failed_request(GATE_REQUESTER, reason, annotations))
    assert (
        plan_gate_request(
            request, called + IDLE_TIMEOUT - SECOND, IDLE_TIMEOUT, node_state=None
        ).cause
        is None
    )
    assert (
        bool(plan_gate_request(request, called + IDLE_TIMEOUT, IDLE_TIMEOUT, node_state=None).cause)
        == is_withdrawn
    )


@pytest.mark.parametrize(
    ("reason", "skipped"),
    [("DeadlineExceeded", "has missed its deadline"), ("NoFurtherResponder", "")],
)
def test_restore_leaves_out_a_request_that_has_missed_its_deadline(reason, skipped):
    (decision,) = plan_restoration([failed_request(OTHER, reason)])
    assert (decision.reason, decision.create is None) == (skipped, bool(skipped))


def notes_about(document, *, has_pod=True, name=lambda _uid: "old"):
    state = check_scene.cluster(check_scene.pod("shop/StatefulSet/db"))
    pod = state.pods[0]
    pod = structs.replace(pod, metadata=structs.replace(pod.metadata, uid="u" if has_pod else "v"))
    document = document | {"metadata": document["metadata"] | {"name": name("u")}}
    state = replace(state, pods=[pod], requests=[decode_model(EvictionRequest, document)])
    return [each.subjects for each in build_report(state).notes if each.name == "expired-request"]


@pytest.mark.parametrize(
    ("document", "is_named"),
    [
        (failed_request(OTHER), True),
        (failed_request(DRAIN_REQUESTER), True),
        (
            failed_request(
                OTHER, "AwaitingEviction", {DEADLINE_ANNOTATION: "2001-01-01T00:00:00Z"}
            ),
            True,
        ),
        (failed_request(GATE_REQUESTER, annotations={BACKGROUND_ANNOTATION: "true"}), True),
        (failed_request(GATE_REQUESTER), False),
        (failed_request(OTHER, intent="Withdrawn"), False),
        (failed_request(OTHER, "NoFurtherResponder"), False),
    ],
)
def test_check_names_the_requests_that_upstream_would_revive(document, is_named):
    assert notes_about(document) == ([("shop/EvictionRequest/old",)] if is_named else [])


def test_check_ignores_requests_of_node_health_and_for_pods_that_are_gone():
    assert notes_about(failed_request(REQUESTER), name=request_name) == []
    assert notes_about(failed_request(OTHER), has_pod=False) == []


def test_check_ignores_a_request_that_was_copied_into_another_namespace():
    request = failed_request(OTHER)
    assert notes_about(request | {"metadata": request["metadata"] | {"namespace": "copy"}}) == []
