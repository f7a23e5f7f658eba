"""When a hold pauses cluster-autoscaler's scale-down, and what the pause means for its clock."""

import pytest

from drain.hold.autoscaler import (
    SCALE_DOWN_DISABLED,
    PodOnNode,
    end_pause,
    is_node_paused,
    is_set_by_others,
    keeps_taint,
    record_pause,
    scale_down_remedy,
)
from drain.hold.node import NodeState
from drain.hold.phases import HoldInputs, Step, decide_hold
from drain.objects.node import NodeDrainState
from rules.model.api import EvictionRequest
from rules.model.decode import decode_model
from rules.model.hold_record import OWNER_ANNOTATION
from rules.model.lifecycle.request_metadata import AUTOSCALER_ANNOTATION, GATE_REQUESTER
from rules.policy.conditions.annotations import DO_NOT_DISRUPT
from tests.builders.holds import (
    CORDONED,
    GIVEN_UP,
    NEW,
    OPEN,
    at,
    call,
    inputs,
    limit,
    overridden,
    policy,
    request,
    review,
)
from tests.builders.wait_policies import MINUTE, START

DRAINED = NodeState(NodeDrainState.AUTOSCALER)
LONG_JOB = inputs(policy("job", atMost="9h"), node=OPEN)


def denied(seen):
    return call(NEW, seen._replace(node=DRAINED), caller="autoscaler")


def pauses_scale_down(hold, seen, now):
    return is_node_paused([PodOnNode(hold, seen)], now)


def follow(hold, seen, now):
    """Do what the controller does for a pod that is alone on its node."""
    record = record_pause if pauses_scale_down(hold, seen, now) else end_pause
    return record(hold, seen, now)


def paused(seen, minutes):
    """Return the record after the controller has followed the hold for ``minutes``."""
    hold = denied(seen)
    for minute in range(minutes + 1):
        hold = review(follow(hold, seen, at(minute)), minute, seen)
    return hold


def annotated(value):
    seen = inputs(policy("job", whileAnnotated=True))
    pod = seen.pod._replace(annotations={DO_NOT_DISRUPT: value}, start_time=START)
    return seen._replace(pod=pod)


@pytest.mark.parametrize(
    ("seen", "expected"),
    [
        (inputs("job"), True),
        (inputs("old"), True),
        (inputs("window"), True),
        (inputs(policy("busy", **{"while": {}})), True),
        (inputs("busy", "job", "probe"), True),
        (inputs("busy"), False),
        (inputs("probe"), False),
        (inputs(policy("job", atMost="30min")), False),
        (annotated("true"), False),
        (annotated("30m"), False),
    ],
)
def test_only_a_long_hold_whose_condition_stays_met_once_met_pauses_an_autoscaler_scale_down(
    seen, expected
):
    assert denied(seen).is_waiting
    assert pauses_scale_down(denied(seen), seen, at(0.1)) is expected


def test_scale_down_is_paused_only_after_the_gate_denies_an_eviction_by_the_autoscaler():
    drained = LONG_JOB._replace(node=DRAINED)
    for hold in (
        NEW,
        request(NEW, drained),
        call(NEW, LONG_JOB._replace(node=CORDONED)),
        review(call(NEW, LONG_JOB), 1, drained),
    ):
        assert not pauses_scale_down(hold, drained, at(2))
        assert record_pause(hold, drained, at(2)) is hold


def pod(name, **changes):
    seen = inputs(policy(name, **changes))
    return PodOnNode(denied(seen), seen)


def gate_request(intent="Eviction", requester=GATE_REQUESTER, annotations=None):
    spec = {"requester": requester, "intent": intent}
    metadata = {"annotations": annotations or {}}
    return decode_model(EvictionRequest, {"metadata": metadata, "spec": spec})


@pytest.mark.parametrize(
    ("neighbor", "expected"),
    [
        (pod("old"), True),
        (pod("busy"), False),
        (pod("probe"), False),
        (pod("job", atMost="1m"), False),
        (pod("window", windows=[{"from": "12:01", "for": "1h"}]), False),
        (PodOnNode(call(NEW, inputs(node=DRAINED), step=Step.AWAIT), inputs()), False),
        (pod("busy")._replace(is_node_bound=True), True),
        (pod("busy")._replace(inputs=HoldInputs(None)), True),
    ],
    ids=["too young", "busy", "probe", "expired", "window", "responders", "DaemonSet", "ended"],
)
def test_scale_down_is_not_paused_while_another_pod_needs_the_autoscaler_to_retry(
    neighbor, expected
):
    assert is_node_paused([pod("job"), neighbor], at(2)) is expected


@pytest.mark.parametrize(
    ("node", "stored", "expected"),
    [
        (DRAINED, gate_request(), False),
        (CORDONED, gate_request(annotations={AUTOSCALER_ANNOTATION: "true"}), False),
        (CORDONED, gate_request(), True),
        (DRAINED, gate_request("Withdrawn"), True),
        (DRAINED, gate_request(requester="ops.acme.io/drain"), True),
    ],
)
def test_scale_down_is_not_paused_while_a_held_pod_has_an_active_request_for_the_autoscaler(
    node, stored, expected
):
    surged = PodOnNode(call(NEW, inputs("job", node=node)), inputs("job"), [stored])
    assert is_node_paused([pod("job"), surged], at(2)) is expected


def test_daemon_set_pod_does_not_pause_a_scale_down_but_its_clock_runs_during_a_pause():
    hold, seen, *_ = agent = pod("job")._replace(is_node_bound=True)
    assert not is_node_paused([agent], at(1))
    for minute in range(0, 300, 5):
        hold = review(record_pause(hold, seen, at(minute)), minute, seen)
    assert limit(hold, seen, 300) is None
    assert not hold.status.expired, "the call that releases the pod records the Event"


@pytest.mark.parametrize(
    ("annotations", "taints", "minutes", "expected"),
    [
        ({}, ["acme.io/team"], 1.9, True),
        ({}, [], 2, False),
        ({}, ["DeletionCandidateOfClusterAutoscaler"], 0, False),
        ({SCALE_DOWN_DISABLED: "true"}, [], 0, False),
    ],
)
def test_scale_down_pause_taint_stays_until_the_autoscaler_taints_the_node_again(
    annotations, taints, minutes, expected
):
    assert keeps_taint(annotations, taints, minutes * MINUTE) is expected


def test_hold_stays_waiting_without_eviction_calls_while_the_scale_down_is_paused():
    hold = paused(LONG_JOB, 300)
    assert (hold.status.phase, hold.status.limit_time) == ("Waiting", at(540))
    assert hold.status.reason.startswith("cluster-autoscaler's scale-down is paused: Responder")
    assert hold.status.last_caller == "autoscaler"
    assert record_pause(hold, LONG_JOB, at(304)) is hold


def test_clock_is_reset_two_hours_after_the_scale_down_pause_ends():
    hold = paused(LONG_JOB, 540)
    assert (limit(hold, LONG_JOB, 659), limit(hold, LONG_JOB, 660)) == (None, 1200)


def test_drain_idle_timeout_counts_from_the_end_of_the_scale_down_pause():
    hold = paused(LONG_JOB, 540)
    assert (hold.status.phase, hold.status.deferred) == ("Waiting", False)
    assert review(hold, 539 + GIVEN_UP, LONG_JOB).is_waiting
    assert review(hold, 540 + GIVEN_UP, LONG_JOB).status.phase == "Abandoned"


@pytest.mark.parametrize(
    ("seen", "minutes", "rest"),
    [
        (LONG_JOB, 540, ": stopped waiting at the limit of 9h (ResponderPolicy job holds"),
        (inputs(), 2, ": no policy holds the pod"),
        (HoldInputs(None), 2, ""),
    ],
)
def test_hold_reason_says_that_the_scale_down_has_resumed_when_its_pause_ends(seen, minutes, rest):
    reason = follow(paused(LONG_JOB, minutes - 1), seen, at(minutes)).status.reason
    assert reason.startswith(f"cluster-autoscaler's scale-down has resumed{rest}")


def test_hold_has_no_time_limit_left_if_its_scale_down_pause_ended_hours_ago():
    status = end_pause(paused(LONG_JOB, 0), LONG_JOB, at(120)).status
    assert (status.deferred, status.limit_time, status.last_call_time) == (False, None, START)


def test_scale_down_pause_ends_when_only_a_busy_label_still_holds_the_pod():
    seen = inputs(policy("old", minAge="10m"), "busy", node=OPEN)
    assert paused(seen, 9).status.deferred
    hold = paused(seen, 10)
    assert (hold.status.deferred, limit(hold, seen, 20)) == (False, 250)


def test_manual_release_of_a_hold_ends_its_scale_down_pause():
    assert not follow(overridden(paused(LONG_JOB, 1)), LONG_JOB, at(2)).status.deferred


def test_scale_down_is_paused_again_only_after_another_denied_autoscaler_eviction():
    hold = paused(inputs(policy("job", atMost="3m"), node=OPEN), 3)
    assert hold.is_waiting
    assert not pauses_scale_down(hold, LONG_JOB, at(4))
    assert pauses_scale_down(call(hold, LONG_JOB._replace(node=DRAINED), 5), LONG_JOB, at(5))


@pytest.mark.slow
def test_http_probe_gets_its_full_time_limit_after_a_scale_down_pause():
    seen = inputs(policy("probe", atMost="9h", minAge="5h"), node=OPEN)
    hold = review(paused(seen, 300), 302, seen)
    assert limit(hold, seen, 310) == 850


def test_scale_down_pause_expires_unless_renewed_and_the_clock_is_later_reset():
    hold = paused(LONG_JOB, 0)
    assert review(hold, 6, LONG_JOB).status.deferred
    assert not review(hold, 7, LONG_JOB).status.deferred
    assert not pauses_scale_down(hold, LONG_JOB, at(120))
    assert limit(hold, LONG_JOB, 120) == 660


@pytest.mark.parametrize(
    ("name", "can_pause", "words"),
    [
        ("job", False, "controller.annotateHeldNodes=true"),
        ("job", True, None),
        ("busy", False, "--max-drain-parallelism"),
        ("busy", True, "--max-drain-parallelism"),
        ("probe", True, "--max-pod-eviction-time"),
    ],
)
def test_advice_for_a_blocked_scale_down_depends_on_whether_the_hold_can_pause_it(
    name, can_pause, words
):
    hold, seen = denied(inputs(name)), inputs(name)
    remedy = scale_down_remedy(hold, decide_hold(hold, seen, START), can_pause=can_pause)
    assert (words in remedy) if words else not remedy


def test_advice_for_a_managed_autoscaler_names_none_of_its_flags():
    hold, seen = denied(inputs("busy")), inputs("busy")
    decision = decide_hold(hold, seen, START)
    remedy = scale_down_remedy(hold, decision, can_pause=True, is_managed=True)
    assert remedy.startswith("lower the policy's atMost")
    assert "--" not in remedy
    unknown = scale_down_remedy(hold, decision, can_pause=True)
    assert unknown.startswith(f"{remedy}. If you run the autoscaler yourself")


def test_no_scale_down_advice_is_given_unless_an_autoscaler_eviction_was_recently_denied():
    for hold, minutes in ((call(NEW, inputs("job")), 0), (denied(inputs("job")), 60)):
        decision = decide_hold(hold, inputs("job"), at(minutes))
        assert scale_down_remedy(hold, decision, can_pause=False) == ""


@pytest.mark.parametrize(
    ("annotations", "expected"),
    [
        ({}, False),
        ({OWNER_ANNOTATION: "true"}, False),
        ({OWNER_ANNOTATION: "true", SCALE_DOWN_DISABLED: "true"}, False),
        ({OWNER_ANNOTATION: "true", SCALE_DOWN_DISABLED: "false"}, True),
        ({SCALE_DOWN_DISABLED: "true"}, True),
    ],
)
def test_scale_down_annotation_that_usher_did_not_set_is_recognized(annotations, expected):
    assert is_set_by_others(annotations) is expected
