"""How a hold is read from the gate's request and from an Eviction."""

from datetime import timedelta

import pytest

from rules._holds import (
    HELD_LABEL,
    WAIT_REASON_ANNOTATION,
    has_disruption_started,
    is_in_wait_phase,
    is_recent,
    is_waiting,
    wait_start_time,
)
from rules._wait import waiting_pod
from rules.api import EVICTOR, Eviction, EvictionRequest, ObjectMeta, Pod
from rules.decode import decode_model
from rules.facts import LivePod, PodToEvict
from rules.policies import SURGE_RESPONDER, WAIT_RESPONDER
from tests.rules.test_wait_planning import MINUTE, START

REASON = {WAIT_REASON_ANNOTATION: "busy"}
HELD = {HELD_LABEL: "true"}


@pytest.mark.parametrize(
    ("intent", "metadata", "expected"),
    [
        ("Withdrawn", {"annotations": REASON, "labels": HELD}, (True, True)),
        ("Withdrawn", {"annotations": REASON}, (True, False)),
        ("Withdrawn", {"labels": HELD}, (False, False)),
        ("Eviction", {"annotations": REASON, "labels": HELD}, (False, False)),
    ],
)
def test_wait_phase_outlasts_the_hold(intent, metadata, expected):
    request = decode_model(EvictionRequest, {"metadata": metadata, "spec": {"intent": intent}})
    assert (is_in_wait_phase(request), is_waiting(request)) == expected


@pytest.mark.parametrize(
    ("states", "expected"),
    [
        ({WAIT_RESPONDER: "Completed", SURGE_RESPONDER: "Completed", EVICTOR: "Active"}, False),
        ({WAIT_RESPONDER: "Active", "db.acme.io/failover": "Inactive"}, False),
        ({WAIT_RESPONDER: "Completed", "db.acme.io/failover": "Active"}, True),
        ({"db.acme.io/failover": "Interrupted", EVICTOR: "Active"}, True),
    ],
)
def test_only_the_turn_of_a_custom_responder_is_a_disruption(states, expected):
    responders = [{"name": name, "state": state} for name, state in states.items()]
    eviction = decode_model(Eviction, {"status": {"targetResponders": responders}})
    assert has_disruption_started(eviction) is expected


def test_clock_starts_with_the_earliest_path():
    eviction = Eviction(metadata=ObjectMeta(creation_timestamp=START - MINUTE))
    assert wait_start_time([None], None, START) == START
    assert wait_start_time([START], eviction, START) == START - MINUTE
    assert wait_start_time([START - 2 * MINUTE], eviction, START) == START - 2 * MINUTE


@pytest.mark.parametrize(
    ("seconds", "expected"), [(-60, False), (-59, True), (59, True), (60, False)]
)
def test_time_far_in_the_future_is_not_recent(seconds, expected):
    assert is_recent(MINUTE, START + timedelta(seconds=seconds), START) is expected


def test_only_a_running_pod_can_wait():
    pod = PodToEvict(LivePod("uid"), Pod(), labels={"busy": "true"})
    assert waiting_pod(pod, (), "").labels == {"busy": "true"}
    for changes in (
        {"is_pending": True},
        {"is_terminating": True},
        {"pod": LivePod("uid", is_terminal=True)},
    ):
        assert waiting_pod(pod._replace(**changes), (), "") is None
