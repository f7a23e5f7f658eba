"""The wait responder's decisions and its calendar."""

from datetime import timedelta
from itertools import pairwise

import pytest

from controller.add_ons.wait_responder.planning import next_responder_status
from drain.hold.limits import WaitDecision, decide_wait, hold_to_limit
from rules.model.api import ResponderStatus
from rules.model.hold_record import Clocks
from rules.model.lifecycle.states import HEARTBEAT_DEADLINE
from rules.model.policies import (
    WAIT_RESPONDER,
    ClusterResponderPolicy,
    MaintenanceWindow,
    ResponderPolicy,
)
from rules.policy.conditions.condition import WaitingPod
from rules.policy.conditions.windows import next_open_time
from rules.text.times import parse_time
from tests.builders.wait_policies import BUSY, CAP, MINUTE, START, policy

IDLE = {"matchLabels": {"busy": "false"}}
CLOCKS = Clocks(START, START)


def pod(*policies):
    return WaitingPod(START - 10 * MINUTE, {"busy": "true"}, policies)


@pytest.mark.parametrize(
    ("wait", "minutes", "reason"),
    [
        ({}, 240, "until it ends; waiting until 2026-07-01T16:00:00Z at most"),
        ({"while": {}, "minAge": "1m"}, 240, "ResponderPolicy ci holds the pod until it ends"),
        ({"while": BUSY}, 240, "while its labels match busy=true"),
        (
            {"while": {"matchExpressions": [{"key": "busy", "operator": "Exists"}]}},
            240,
            "match busy;",
        ),
        ({"while": BUSY, "atMost": "99h"}, 600, "22:00:00Z at most"),
        ({"while": IDLE, "minAge": "30m"}, 20, "until it is 30m old at 2026-07-01T12:20:00Z"),
        ({"windows": [{"from": "13:00", "for": "1h"}]}, 60, "opens at 2026-07-01T13:00:00Z"),
        ({"windows": [{"from": "20:00", "for": "1h"}]}, 240, "16:00:00Z at most"),
        ({"minAge": "2h", "windows": [{"from": "12:00", "for": "1h"}]}, 240, "07-02T12:00:00Z"),
        ({"atMost": "soon"}, 600, "is invalid: spec.wait.atMost"),
        ({"windows": [{"for": "1h"}]}, 600, "is invalid: spec.wait.windows[0].from"),
    ],
)
def test_pod_is_held_until_the_reported_time(wait, minutes, reason):
    held, until = pod(policy(wait)), START + minutes * MINUTE
    decision = decide_wait(held, CLOCKS, CAP, START)
    assert decision.until == until
    assert reason in decision.message
    assert decide_wait(held, CLOCKS, CAP, until - timedelta(seconds=1))[:2] == decision[:2]
    assert decide_wait(held, CLOCKS, CAP, until).until is None


@pytest.mark.parametrize(
    ("released", "reason"),
    [
        (pod(), "no policy holds the pod"),
        (pod(ResponderPolicy()), "no policy holds the pod"),
        (pod(policy({"while": IDLE, "minAge": "10m"})), "no policy holds the pod"),
    ],
)
def test_pod_that_no_wait_condition_holds_is_released_at_once_with_the_reason(released, reason):
    assert decide_wait(released, CLOCKS, CAP, START)[:2] == (reason, None)


def test_namespace_policy_cannot_weaken_cluster_policy():
    policies = policy({"atMost": "1s"}), policy({"while": IDLE}), policy({}, ClusterResponderPolicy)
    decision = decide_wait(pod(*policies), CLOCKS, CAP, START + MINUTE)
    assert decision.until == START + 240 * MINUTE
    assert decision.message.startswith("ClusterResponderPolicy ci")


@pytest.mark.parametrize("message", ["steady", "changes at minute {}"])
def test_wait_responder_sends_heartbeats_rarely_but_within_the_heartbeat_deadline(message):
    stored, writes = ResponderStatus(WAIT_RESPONDER, START), []
    for minute in range(120):
        now = START + minute * MINUTE
        if report := next_responder_status(
            stored, WaitDecision(message.format(minute), START + CAP), now
        ):
            stored = report
            writes.append(report.heartbeat_time)
    assert writes[0] == START
    (gap,) = {later - earlier for earlier, later in pairwise(writes)}
    assert 5 * MINUTE <= gap < HEARTBEAT_DEADLINE
    assert (
        next_responder_status(stored, WaitDecision("done"), writes[-1]).completion_time
        == writes[-1]
    )


@pytest.mark.parametrize(
    ("day", "start", "opens"),
    [
        pytest.param("Sat", "23:00", "2026-07-04T21:00:00Z", id="across midnight"),
        pytest.param("Sun", "23:30", "2026-07-05T21:30:00Z", id="across the end of the week"),
        pytest.param("Mon", "00:30", "2026-07-05T22:30:00Z", id="another day in UTC"),
        pytest.param("Sun", "01:00", "2026-03-29T00:00:00Z", id="across the spring change"),
        pytest.param("Sun", "02:30", "2026-03-29T01:30:00Z", id="skipped local time"),
        pytest.param("Sun", "01:00", "2026-10-24T23:00:00Z", id="across the autumn change"),
        pytest.param("Sun", "02:30", "2026-10-25T00:30:00Z", id="repeated local time"),
    ],
)
def test_maintenance_window_opens_once_for_its_duration_across_midnight_and_dst_changes(
    day, start, opens
):
    windows = [MaintenanceWindow((day,), start, "3h", "Europe/Berlin")]
    opens = parse_time(opens)
    assert next_open_time(windows, opens - timedelta(days=6)) == opens
    for minute in range(180):
        assert next_open_time(windows, opens + minute * MINUTE) == opens + minute * MINUTE
    assert next_open_time(windows, opens + 180 * MINUTE) > opens + timedelta(days=6)


def test_earliest_of_several_windows_opens_first():
    windows = [MaintenanceWindow(("Sat",), "02:00", "1h"), MaintenanceWindow((), "13:00", "1h")]
    assert next_open_time(windows, START) == START + 60 * MINUTE


def test_start_time_in_the_year_9999_does_not_overflow():
    last = parse_time("9999-12-31T23:59:59Z")
    expected = WaitDecision("busy; waiting until 9999-12-31T23:59:59Z at most", last)
    assert hold_to_limit("busy", last, CAP, START)[:2] == expected[:2]
