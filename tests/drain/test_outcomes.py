"""Whether a pod that has left went prepared."""

from datetime import timedelta

import pytest
from usher_responder import protocol

from drain.disruption.surge import AWAITS_EVICTION, REPLACED_MESSAGE
from drain.hold.phases import Attempt, HoldInputs, Step, record_attempt
from drain.outcome.decision import (
    Outcome,
    awaits_reports,
    decide_outcome,
)
from drain.outcome.departure import (
    Cause,
    Departure,
    departure_cause,
    with_current_conditions,
    with_met_conditions,
)
from drain.outcome.evictions import FollowedEviction, follow_eviction
from drain.outcome.turns import ended_turns
from rules.model.api import (
    EVICTOR,
    Condition,
    Eviction,
    EvictionStatus,
    ObjectMeta,
    ResponderStatus,
    TargetResponder,
)
from rules.model.decode import decode
from rules.model.hold_record import (
    RELEASE_ANNOTATION,
    Clocks,
    EvictionHold,
    HoldStatus,
    PolicyClock,
    WorkloadStatus,
)
from rules.model.lifecycle.reports import GAVE_UP_PREFIX
from rules.model.lifecycle.states import CANCELED, DEADLINE_EXCEEDED
from rules.model.policies import SURGE_RESPONDER as SURGE
from rules.model.policies import ResponderPolicy
from rules.policy.conditions.condition import WaitingPod
from tests.builders.reviews import NOW

FLUSH, FAILOVER = "q.acme.io/flush", "db.acme.io/failover"
POLICY = "ResponderPolicy jobs"


def at(seconds):
    """A time relative to the pod's departure."""
    return None if seconds is None else NOW + timedelta(seconds=seconds)


def turn(name, state, start=None, completion=None, message=None):
    report = ResponderStatus(
        name=name, start_time=at(start), completion_time=at(completion), message=message
    )
    return name, state, report


EVICTING, BEHIND = turn(EVICTOR, "Active", -1), turn(EVICTOR, "Inactive")
DONE = turn(FLUSH, "Completed", -30, -2, "flushed")
WORKING = turn(FLUSH, "Active", -30, message="12 left")


def eviction(*turns, uid="first", **conditions):
    return Eviction(
        metadata=ObjectMeta(uid=uid, creation_timestamp=at(-30)),
        status=EvictionStatus(
            conditions=tuple(Condition(k, "True", reason=v) for k, v in conditions.items()),
            target_responders=tuple(
                TargetResponder(name, 9000 - place, state)
                for place, (name, state, _) in enumerate(turns)
            ),
            responders=tuple(report for *_, report in turns),
        ),
    )


def hold(phase="Waiting", kind="Work", *, met=None, released=False, limit=3600, **status):
    clock = PolicyClock(POLICY, kind, at(-60), met_time=at(met))
    annotations = {RELEASE_ANNOTATION: "true"} if released else {}
    return EvictionHold(
        metadata=ObjectMeta(annotations=annotations, creation_timestamp=at(-60)),
        status=HoldStatus(
            phase,
            limit_time=at(limit),
            clocks=Clocks(at(-60), at(-60), policies=(clock,) if kind else ()),
            last_call_time=NOW,
            **status,
        ),
    )


def kept(protection, *, turn_time=None, problem="", **changes):
    workload = WorkloadStatus("Deployment/web", protection, at(turn_time), problem=problem)
    return hold("Responding", "Availability", workload=workload, **changes)


def left(cause, record=None, *turns, lists=(), failure=""):
    followed = FollowedEviction(eviction(*turns), bool(failure), failure) if turns else None
    return Departure(NOW, Cause(cause), record, followed, lists)


def surge(completion, message):
    return turn(SURGE, "Completed", -30, completion, message)


NO_ROOM = f"{GAVE_UP_PREFIX} no room"
PREPARED = {
    "no responder": left("evicted", None, EVICTING),
    "responder completed": left("evicted", None, DONE, EVICTING, lists=(FLUSH,)),
    "responder deleted its pod": left("deleted", None, turn(FLUSH, "Active", -30, 2), BEHIND),
    "condition met": left("evicted", hold(met=-3)),
    "condition met before a slow caller came": left("evicted", hold(met=-90, limit=-30)),
    "clock reset": left("evicted", hold(kind="")),
    "job succeeded": left("succeeded", hold(), WORKING, BEHIND),
    "job failed by itself": left("failed", hold()),
    "turn that has just lapsed": left("evicted", kept("Turns", turn_time=-11)),
    "probe that has just lapsed": left("evicted", hold(kind="Probe", probe_passed_time=at(-11))),
    "condition returned after the responder": left("evicted", hold(), DONE, EVICTING),
    "released after all was done": left(
        "evicted", hold(kind="", released=True), DONE, EVICTING, lists=(FLUSH,)
    ),
    "deadline under a PDB": left("evicted", None, DONE, EVICTING, failure=DEADLINE_EXCEEDED),
    "scale-down": left("deleted", kept("Surge"), surge(1, REPLACED_MESSAGE), BEHIND),
    "scale-down without a report": left("deleted", kept("Surge"), turn(SURGE, "Active", -30)),
    "kept replacement": left(
        "evicted", kept("Surge", problem=AWAITS_EVICTION), surge(-5, NO_ROOM), EVICTING
    ),
    "surge was not needed": left("evicted", None, surge(-5, "started"), EVICTING, lists=(SURGE,)),
    "only pod crashed": left("evicted", kept("Surge", met=-5)),
}
UNPREPARED = {
    "gave up": (
        left("evicted", None, turn(FLUSH, "Completed", -9, -2, "Gave up: 4 left\x1b"), EVICTING),
        rf"responder {FLUSH} gave up: 4 left\x1b",
    ),
    "timed out": (
        left("evicted", None, turn(FLUSH, "Interrupted", -1300), EVICTING),
        f"responder {FLUSH} timed out",
    ),
    "limit": (
        left("evicted", hold("Released", expired=True)),
        f"the limit of {POLICY} ended the wait",
    ),
    "limit that is not recorded yet": (
        left("evicted", hold(limit=-1)),
        f"the limit of {POLICY} ended the wait",
    ),
    "limit before the responder": (
        left("evicted", kept("Turns", met=-30, expired=True), DONE, EVICTING),
        f"the limit of {POLICY} ended the wait",
    ),
    "limit of a replacement": (
        left("evicted", kept("Surge", limit=-5), surge(-5, NO_ROOM), EVICTING),
        f"the limit of {POLICY} ended the wait",
    ),
    "released from a policy": (
        left("evicted", hold(released=True)),
        f"it was released while it waited for {POLICY}",
    ),
    "released in a turn that ends later": (
        left(
            "evicted", hold(kind="", released=True), turn(FLUSH, "Active", -30, 4), lists=(FLUSH,)
        ),
        f"it was released while it waited for responder {FLUSH}",
    ),
    "released in a surge": (
        left("evicted", kept("Surge", released=True), surge(-1, NO_ROOM), EVICTING),
        "it was released while it waited for a replacement",
    ),
    "released despite a denied replacement": (
        left("evicted", hold("Released", kind="", released=True)),
        "it was released while it waited for the end of its hold",
    ),
    "node failed": (
        left("evicted", hold("Released", limit=None)),
        f"it was evicted while it waited for {POLICY}",
    ),
    "deleted without a turn": (
        left("deleted", kept("Turns", turn_time=-60)),
        f"it was deleted while it waited for {POLICY}",
    ),
    "deleted in the queue": (
        left("deleted", hold("Responding", kind=""), lists=(FLUSH,)),
        f"it was deleted while it waited for responder {FLUSH}",
    ),
    "deleted in a surge": (
        left("deleted", kept("Surge"), surge(0, "waiting for pod web-b"), BEHIND),
        "it was deleted while it waited for a replacement",
    ),
    "failed in a turn": (
        left("failed", None, WORKING, BEHIND),
        f"it failed while it waited for responder {FLUSH}",
    ),
    "deadline": (
        left("evicted", None, WORKING, BEHIND, failure=DEADLINE_EXCEEDED),
        f"a deadline ended the wait for responder {FLUSH}",
    ),
}
NOT_REPLACED = {
    "surge gave up": left("evicted", kept("Surge"), surge(-5, NO_ROOM), EVICTING),
    "limit passed after surge gave up": left(
        "evicted", kept("Surge", limit=-2, expired=True), surge(-20, NO_ROOM), EVICTING
    ),
    "pod lists surge": left("evicted", None, surge(-5, NO_ROOM), EVICTING, lists=(SURGE,)),
    "surge is off": left("evicted", kept("None", limit=-1)),
}


@pytest.mark.parametrize("name", PREPARED)
def test_prepared_pod(name):
    assert decide_outcome(PREPARED[name]) == (Outcome.PREPARED, "")


@pytest.mark.parametrize("name", UNPREPARED)
def test_unprepared_pod_has_its_reason(name):
    departure, reason = UNPREPARED[name]
    assert decide_outcome(departure) == (Outcome.UNPREPARED, reason)


@pytest.mark.parametrize("name", NOT_REPLACED)
def test_only_pod_that_surge_cannot_replace_is_not_unprepared(name):
    outcome, reason = decide_outcome(NOT_REPLACED[name])
    assert outcome is Outcome.NOT_REPLACED
    assert "surge" in reason


def test_sdk_and_controller_agree_on_giving_up():
    assert protocol.GAVE_UP_PREFIX == GAVE_UP_PREFIX


def test_each_responder_has_its_result_and_seconds():
    timed_out = turn(FAILOVER, "Interrupted", -1230, message="promoting")
    departure = left("deleted", hold(), timed_out, WORKING, BEHIND, lists=(FLUSH, "a.acme.io/b"))
    found = [(e.responder, e.end, e.took.seconds, e.message) for e in ended_turns(departure)]
    assert found == [
        (FAILOVER, "timed-out", 1200, "promoting"),
        (FLUSH, "interrupted", 30, "12 left"),
        ("a.acme.io/b", "not-started", 0, ""),
    ]
    assert departure.waited.seconds == 60
    assert left("evicted").waited.seconds == 0


def test_outcome_waits_for_the_report_of_a_responder_that_may_have_deleted_its_pod():
    departure = left("deleted", None, WORKING, turn(FAILOVER, "Inactive"), BEHIND)
    assert awaits_reports(departure)
    assert departure.with_reports(eviction(DONE, EVICTING, uid="other")) == departure
    assert not awaits_reports(departure.with_reports(eviction(DONE, EVICTING)))
    ended = departure.with_reports(eviction(Failed=DEADLINE_EXCEEDED))
    assert not awaits_reports(ended)
    assert decide_outcome(ended).reason.startswith("it was deleted")
    assert not awaits_reports(departure._replace(hold=hold(released=True)))


def test_failed_eviction_decides_until_another_starts_a_responder():
    working = eviction(WORKING, BEHIND)
    assert follow_eviction(None, eviction(Failed=DEADLINE_EXCEEDED)) is None
    failed = follow_eviction(follow_eviction(None, working), eviction(Failed=DEADLINE_EXCEEDED))
    assert failed == (working, True, DEADLINE_EXCEEDED)
    assert follow_eviction(failed, eviction(BEHIND, uid="second")) == failed
    assert follow_eviction(failed, eviction(uid="second", TargetEvicted="PodDeleted")) == failed
    second = eviction(WORKING, BEHIND, uid="second")
    assert follow_eviction(failed, second) == (second, False, "")
    assert follow_eviction(FollowedEviction(working), eviction(Failed=CANCELED)) is None


@pytest.mark.parametrize(
    ("phase", "disruption", "is_deleted", "cause"),
    [
        ("Running", ("True", "EvictionByEvictionAPI"), True, "evicted"),
        ("Running", ("False", "EvictionByEvictionAPI"), True, "deleted"),
        ("Failed", ("True", "TerminationByKubelet"), False, "deleted"),
        ("Succeeded", None, False, "succeeded"),
        ("Failed", None, False, "failed"),
    ],
)
def test_cause_is_read_from_the_pod(phase, disruption, is_deleted, cause):
    conditions = []
    if disruption:
        conditions.append(Condition("DisruptionTarget", disruption[0], reason=disruption[1]))
    assert departure_cause(phase, conditions, is_deleted=is_deleted) == cause


@pytest.mark.parametrize(("busy", "outcome"), [("true", "unprepared"), ("false", "prepared")])
@pytest.mark.parametrize("recorded", [None, -5], ids=["recorded-unmet", "recorded-met"])
def test_last_version_of_the_pod_corrects_a_late_record(recorded, busy, outcome):
    wait = {"atMost": "1h", "while": {"matchLabels": {"busy": "true"}}}
    policy = decode(ResponderPolicy, {"metadata": {"name": "jobs"}, "spec": {"wait": wait}})
    inputs = HoldInputs(WaitingPod(at(-600), {"busy": busy}, [policy]))
    record = with_current_conditions(hold(met=recorded), inputs, NOW)
    assert decide_outcome(left("evicted", record)).outcome == outcome


def test_deleted_policy_leaves_no_unmet_probe():
    record = with_current_conditions(hold(kind="Probe"), HoldInputs(WaitingPod(NOW, {}, [])), NOW)
    assert decide_outcome(left("evicted", record)).outcome is Outcome.PREPARED


def test_limit_of_a_probe_is_remembered_while_the_responders_work():
    wait = {"atMost": "30s", "until": {"httpGet": {"port": 80}}}
    policy = decode(ResponderPolicy, {"metadata": {"name": "jobs"}, "spec": {"wait": wait}})
    inputs, record = HoldInputs(WaitingPod(at(-600), {}, [policy])), hold(kind="Probe")
    for each in (inputs, inputs._replace(is_disrupted=True)):
        record = record_attempt(record, Attempt(Step.AWAIT, each, "jane"), NOW)
    outcome, reason = decide_outcome(left("evicted", record, DONE, EVICTING))
    assert (outcome, reason) == ("unprepared", f"the limit of {POLICY} ended the wait")


@pytest.mark.parametrize(
    ("busy", "is_known", "outcome"),
    [("false", True, "prepared"), ("true", True, "unprepared"), ("false", False, "unprepared")],
)
def test_command_judges_a_late_record_only_by_the_policies_that_it_knows(busy, is_known, outcome):
    wait = {"atMost": "1h", "while": {"matchLabels": {"busy": "true"}}}
    policy = decode(ResponderPolicy, {"metadata": {"name": "jobs"}, "spec": {"wait": wait}})
    known = [policy] if is_known else []
    record = with_met_conditions(hold(), WaitingPod(at(-600), {"busy": busy}, known), known, NOW)
    assert decide_outcome(left("deleted", record)).outcome == outcome
