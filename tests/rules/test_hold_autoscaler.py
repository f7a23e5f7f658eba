"""The clocks of a pod whose node cluster-autoscaler is told to skip."""

from datetime import timedelta

import pytest
from msgspec.structs import replace

from rules._hold.autoscaler import (
    OWNER_ANNOTATION,
    SCALE_DOWN_DISABLED,
    has_wasted_attempt,
    is_set_by_others,
)
from rules._hold.conditions import WaitingPod
from rules._hold.node import NodeState
from rules._hold.phases import (
    Attempt,
    HoldInputs,
    Observation,
    Step,
    decide_hold,
    defer_scale_down,
    delays_scale_down,
    record_attempt,
    review_hold,
)
from rules._hold.record import Phase, new_hold
from rules.api import PodReference
from rules.decode import decode_model
from rules.node_drain import NodeDrainState
from rules.policies import ResponderPolicy
from rules.times import parse_time

START = parse_time("2026-07-01T12:00:00Z")
MINUTE, HOUR = timedelta(minutes=1), timedelta(hours=1)
PATIENCE = 20 * MINUTE
BUSY = {"while": {"matchLabels": {"busy": "true"}}}
IDLE = {"while": {"matchLabels": {"busy": "false"}}}
PROBE = {"until": {"httpGet": {"port": 80}}}
NEW = new_hold("ci", PodReference(name="job", uid="1"), "node")
STILL_BUSY = Observation(node=NodeState(NodeDrainState.NONE), is_busy=True)


def inputs(*waits, drain=NodeDrainState.NONE):
    policies = [
        decode_model(
            ResponderPolicy,
            {"metadata": {"name": f"p{n}"}, "spec": {"wait": {"atMost": "4h"} | wait}},
        )
        for n, wait in enumerate(waits)
    ]
    return HoldInputs(WaitingPod(START, {"busy": "true"}, policies), NodeState(drain))


def stored(hold):
    return replace(hold, metadata=replace(hold.metadata, resource_version="1"))


def deferred(*waits):
    return stored(defer_scale_down(NEW, inputs(*waits), START))


def called(hold, now, *waits, drain=NodeDrainState.AUTOSCALER):
    return stored(record_attempt(hold, Attempt(Step.ADMIT, inputs(*waits, drain=drain), "ca"), now))


@pytest.mark.parametrize(
    "waits", [[BUSY], [BUSY | PROBE], [BUSY, PROBE], [BUSY, IDLE], [{"minAge": "4h"}]]
)
def test_deferral_is_one_write_and_opens_no_hold(waits):
    hold = deferred(*waits)
    assert not hold.is_open
    assert hold.status.reason.startswith("cluster-autoscaler skips the node: ResponderPolicy p0")
    assert hold.status.limit_time == START + 4 * HOUR
    assert [each.policy for each in hold.status.clocks.policies] == ["ResponderPolicy p0"]
    for now in (START + MINUTE, START + 3 * HOUR):
        assert delays_scale_down(hold, inputs(*waits), now)
        assert defer_scale_down(hold, inputs(*waits), now) is hold
        assert review_hold(hold, STILL_BUSY, PATIENCE, now) == hold


@pytest.mark.parametrize("given", [inputs(PROBE), inputs(IDLE | PROBE), inputs(), HoldInputs(None)])
def test_probe_alone_defers_nothing(given):
    assert not delays_scale_down(NEW, given, START)
    assert defer_scale_down(NEW, given, START) is NEW


@pytest.mark.parametrize("later", [4 * HOUR, 100 * HOUR])
def test_expired_clock_is_kept_until_a_call_is_admitted(later):
    hold, now = deferred(BUSY), START + later
    assert review_hold(hold, STILL_BUSY, PATIENCE, now) == hold
    assert not delays_scale_down(hold, inputs(BUSY), now)
    assert defer_scale_down(hold, inputs(BUSY), now) is hold
    status = called(hold, now, BUSY).status
    assert (status.phase, status.expired, status.deferred) == (Phase.RELEASED, True, False)


@pytest.mark.parametrize("waits", [[BUSY | PROBE], [BUSY, PROBE]])
def test_probe_gets_its_whole_time_from_the_first_call(waits):
    now = START + 30 * HOUR
    hold = called(deferred(*waits), now, *waits)
    assert (hold.status.phase, hold.status.limit_time) == (Phase.WAITING, now + 4 * HOUR)


def test_deferral_shares_the_clock_of_a_drain():
    hold = defer_scale_down(called(NEW, START, BUSY), inputs(BUSY), START + MINUTE)
    assert (hold.status.phase, hold.status.deferred) == (Phase.WAITING, True)
    assert decide_hold(hold, inputs(BUSY), START + 3 * HOUR).limit == START + 4 * HOUR
    later = called(deferred(BUSY), START + 3 * HOUR, BUSY, drain=NodeDrainState.CORDONED)
    assert (later.status.limit_time, later.status.deferred) == (START + 4 * HOUR, True)


def test_deferral_does_not_inherit_the_clock_of_an_earlier_maintenance():
    given_up = review_hold(called(NEW, START, BUSY), STILL_BUSY, PATIENCE, START + HOUR)
    hold = defer_scale_down(given_up, inputs(BUSY), START + 9 * HOUR)
    assert hold.status.limit_time == START + 13 * HOUR


def test_deferred_record_is_deleted_when_its_conditions_have_been_met_for_a_minute():
    idle = Observation(met_since={"ResponderPolicy p0": START + HOUR})
    assert review_hold(deferred(BUSY), idle, PATIENCE, START + HOUR + MINUTE) is None


def test_only_an_autoscaler_call_for_more_than_a_probe_is_a_wasted_attempt():
    assert has_wasted_attempt(called(NEW, START, BUSY))
    assert not has_wasted_attempt(called(NEW, START, PROBE))
    assert not has_wasted_attempt(called(NEW, START, BUSY, drain=NodeDrainState.CORDONED))
    assert not has_wasted_attempt(called(deferred(BUSY), START + 5 * HOUR, BUSY))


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
def test_owner_of_the_annotation(annotations, expected):
    assert is_set_by_others(annotations) is expected
