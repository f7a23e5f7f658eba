"""The conditions ``whileAnnotated`` and ``until.httpGet``, and how a limit is reported."""

from datetime import timedelta

import pytest

from controller.add_ons.wait_responder.planning import next_responder_status
from drain.hold.limits import decide_wait, longest_wait
from rules.model.api import ResponderStatus
from rules.model.hold_record import Clocks
from rules.model.policies import WAIT_RESPONDER, HttpGet
from rules.policy.conditions.annotations import DO_NOT_DISRUPT, SAFE_TO_EVICT, with_karpenter_mark
from rules.policy.conditions.condition import WaitingPod
from tests.builders.wait_policies import BUSY, CAP, MINUTE, START, policy

ANNOTATED = {"whileAnnotated": True}
UNTIL = {"until": {"httpGet": {"port": "admin", "path": "/safe"}}}


def pod(*waits, annotations=None, **changes):
    policies = [policy(wait) for wait in waits]
    created = START - 60 * MINUTE
    found = WaitingPod(created, {"busy": "true"}, policies, start_time=START - 10 * MINUTE)
    return found._replace(annotations=annotations or {}, **changes)


def decide(held, now=START):
    return decide_wait(held, Clocks(START, START), CAP, now)


@pytest.mark.parametrize(
    ("annotations", "minutes"),
    [
        ({DO_NOT_DISRUPT: "true"}, 240),
        ({DO_NOT_DISRUPT: "30m"}, 20),
        ({DO_NOT_DISRUPT: "1.5h"}, 80),
        ({DO_NOT_DISRUPT: "2000000h"}, 240),
        (with_karpenter_mark("30m", 40 * MINUTE), 20),
        (with_karpenter_mark(None, 40 * MINUTE) | {DO_NOT_DISRUPT: "true"}, 240),
        ({SAFE_TO_EVICT: "false"}, 240),
        ({SAFE_TO_EVICT: "on-completion"}, 240),
        ({SAFE_TO_EVICT: "true", DO_NOT_DISRUPT: "true"}, 240),
        ({SAFE_TO_EVICT: "false", DO_NOT_DISRUPT: "30m"}, 240),
    ],
)
def test_do_not_disrupt_annotation_holds_the_pod_only_under_a_while_annotated_policy(
    annotations, minutes
):
    held, until = pod(ANNOTATED, annotations=annotations), START + minutes * MINUTE
    assert decide(held).until == until
    assert not decide(held, until).holds
    assert not decide(pod({"minAge": "1m"}, annotations=annotations)).holds


@pytest.mark.parametrize("own", [None, "", "false", "5m"])
def test_do_not_disrupt_annotation_that_surge_sets_for_karpenter_does_not_hold_the_pod(own):
    assert not decide(pod(ANNOTATED, annotations=with_karpenter_mark(own, 40 * MINUTE))).holds


@pytest.mark.parametrize("annotation", [DO_NOT_DISRUPT, SAFE_TO_EVICT])
@pytest.mark.parametrize(
    "value", ["", "True", "False", "10m", "0s", "-5m", "30", "1d", "9" * 40 + "h"]
)
def test_invalid_or_expired_annotation_is_ignored(annotation, value):
    assert not decide(pod(ANNOTATED, annotations={annotation: value})).holds


def test_do_not_disrupt_duration_holds_a_pod_without_a_start_time_until_the_time_limit():
    assert decide(pod(ANNOTATED, annotations={DO_NOT_DISRUPT: "1s"}, start_time=None)).is_limit


def test_pod_is_held_until_the_next_window_if_its_annotation_expires_outside_a_window():
    wait = ANNOTATED | {"windows": [{"from": "12:00", "for": "5m"}, {"from": "14:00", "for": "5m"}]}
    assert decide(pod(wait, annotations={DO_NOT_DISRUPT: "30m"})).until == START + 120 * MINUTE


def test_http_probe_holds_the_pod_until_it_passes_or_the_time_limit_is_reached():
    held = pod(UNTIL, probe_problem="it answered 503")
    assert "until GET /safe on port admin answers 200 (it answered 503)" in decide(held).message
    assert decide(held, START + 240 * MINUTE).is_expired
    released = decide(pod(UNTIL, probe_problem=""))
    assert (released.holds, released.is_expired) == (False, False)


def test_pod_is_probed_only_when_nothing_else_holds_it():
    assert decide(pod(UNTIL, UNTIL)).probes == (HttpGet("admin", "/safe"),)
    assert decide(pod(UNTIL, {"while": BUSY})).probes == ()
    assert decide(pod(UNTIL | {"minAge": "2h"})).probes == ()


def test_pod_is_still_probed_after_its_hold_time_limit():
    """A probe that passes for a minute also resets a clock that has expired."""
    assert decide(pod(UNTIL), START + 240 * MINUTE).probes == (HttpGet("admin", "/safe"),)


@pytest.mark.parametrize(
    ("waits", "hours"), [([], 0), ([{}, {"atMost": "1h"}], 4), ([{"atMost": "7d"}], 10)]
)
def test_longest_wait_is_capped(waits, hours):
    assert longest_wait(map(policy, waits), CAP) == timedelta(hours=hours)


@pytest.mark.parametrize(("wait", "expected"), [({}, None), ({"minAge": "2h"}, 60)])
def test_hold_time_limit_is_not_reported_as_the_expected_completion_time(wait, expected):
    report = next_responder_status(ResponderStatus(WAIT_RESPONDER, START), decide(pod(wait)), START)
    assert report.expected_completion_time == (expected and START + expected * MINUTE)


def test_pod_with_a_future_creation_time_is_not_held_by_a_policy_without_min_age():
    assert not decide(pod(ANNOTATED, created=START + MINUTE)).holds
