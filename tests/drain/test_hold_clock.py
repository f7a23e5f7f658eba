"""When a pod's clock starts, and when it is reset."""

import msgspec
import pytest
from msgspec.structs import replace

from drain.hold.clock import reset_clocks
from drain.hold.decoding import decode_hold
from drain.hold.phases import Step, decide_hold
from drain.hold.probes import ProbeResult, needed_probes, record_probe
from rules.model.hold_record import Clocks
from tests.builders.holds import (
    CORDONED,
    GIVEN_UP,
    NEW,
    OPEN,
    REQUESTED,
    at,
    call,
    inputs,
    limit,
    overridden,
    policy,
    probe,
    request,
    responding,
    retry,
    review,
)
from tests.builders.wait_policies import MINUTE

BUSY, IDLE = inputs("busy"), inputs("busy", busy=False)
DAY = 24 * 60
REFUSAL = "it answered 503"


# --- what starts it -----------------------------------------------------------------------------


def test_admitted_eviction_call_does_not_start_the_clock():
    hold = call(call(NEW, inputs(), step=Step.AWAIT), IDLE, 1)
    assert (hold.status.phase, hold.status.clocks.policies) == ("Released", ())
    assert limit(call(hold, BUSY, 1.5), BUSY, 10) == 241.5


def test_clock_keeps_running_during_eviction_retries_even_while_the_pod_is_idle():
    hold = call(NEW, BUSY)
    for half_minutes in range(1, 11):
        hold = call(hold, IDLE, half_minutes / 2)
    assert hold.status.phase == "Released"
    expired = retry(call(hold, BUSY, 5.5), BUSY, 6, 240)
    assert (expired.status.phase, expired.status.expired) == ("Released", True)


@pytest.mark.parametrize(("cap", "start", "caller"), [(DAY, 10, "joe"), (50, 0, "jane")])
def test_expired_hold_reports_when_and_by_whom_the_expired_clock_was_started(cap, start, caller):
    seen = inputs(policy("job", atMost="5m"), policy("busy", atMost="1h"), cap=cap * MINUTE)
    hold = call(NEW, seen._replace(pod=seen.pod._replace(policies=seen.pod.policies[:1])))
    hold = call(call(hold, seen, 10, caller="joe"), seen, 20, caller="jim")
    clock = decide_hold(hold, seen, at(70)).expired_clock
    assert (clock.start_time, clock.started_by) == (at(start), caller)


# --- two hours without a call -------------------------------------------------------------------


@pytest.mark.parametrize("node", [CORDONED, OPEN], ids=["cordoned", "uncordoned"])
@pytest.mark.parametrize("has_controller", [True, False])
@pytest.mark.parametrize(("minutes", "start"), [(119, 0), (120, 120), (30 * DAY, 30 * DAY)])
def test_two_hours_without_an_eviction_call_reset_the_clock_and_a_manual_release(
    node, has_controller, minutes, start
):
    seen = inputs("busy", node=node)
    hold = overridden(call(NEW, BUSY))
    if has_controller:
        hold = review(review(hold, GIVEN_UP, seen), minutes, seen) or NEW
    hold = call(hold, seen, minutes)
    assert hold.status.clocks.start_time == at(start)
    assert hold.is_overridden is (start == 0)


def test_two_hours_without_an_eviction_call_restart_the_cluster_wide_wait_limit():
    hold = review(call(NEW, inputs("busy", "job")), GIVEN_UP, inputs("busy", "job"))
    assert limit(hold, inputs("busy", "job"), 3 * DAY) == 3 * DAY + 240


def test_hold_is_deleted_two_hours_after_the_last_eviction_call_despite_a_later_cordon():
    hold = review(call(NEW, inputs("busy", node=OPEN)), 10, BUSY)
    assert review(hold, 119, BUSY) is not None
    assert review(hold, 120, BUSY) is None


def test_open_eviction_request_keeps_the_clock_running_without_eviction_calls():
    hold = request(NEW, BUSY)
    for minutes in range(5, 200, 5):
        hold = review(hold, minutes, requests=REQUESTED)
    hold = review(hold, 199, BUSY)
    assert (limit(hold, BUSY, 239), limit(hold, BUSY, 318)) == (240, None)
    assert limit(hold, BUSY, 319) == 319 + 240


def test_clock_started_by_a_request_is_reset_unless_the_controller_renews_it():
    hold = request(NEW, BUSY)
    assert limit(hold, BUSY, DAY) == DAY + 240
    assert limit(review(hold, DAY, requests=REQUESTED), BUSY, DAY) == DAY + 240


def test_eviction_retries_recorded_on_the_gates_request_keep_the_clock_running():
    hold = call(NEW, IDLE, step=Step.AWAIT)
    for half_minutes in range(1, 400):
        time = half_minutes / 2
        hold = review(hold, time, IDLE, requests=responding(time))
    assert limit(hold, BUSY, 200) == 240
    silent = review(hold, 201, IDLE, requests=responding(199.5))
    assert limit(silent, BUSY, 201) == 441


# --- a minute of met conditions without a call --------------------------------------------------


@pytest.mark.parametrize(
    ("last_call", "idle_from", "idle_until", "is_reset"),
    [(0, 2, 3, True), (0, 2, 2.9, False), (2.5, 2, 3.4, False), (2.5, 2, 3.5, True)],
)
def test_clock_is_reset_after_the_pod_is_idle_for_a_minute_without_an_eviction_call(
    last_call, idle_from, idle_until, is_reset
):
    hold = review(call(NEW, BUSY), idle_from, IDLE)
    if last_call:
        hold = call(hold, IDLE, last_call)
    hold = review(hold, idle_until, BUSY) or NEW
    assert limit(hold, BUSY, 10) == (250 if is_reset else 240)


def test_two_idle_periods_of_under_a_minute_each_do_not_reset_the_clock():
    hold = call(NEW, BUSY)
    for minutes, seen in ((1, IDLE), (1.9, BUSY), (2, IDLE), (2.9, BUSY)):
        hold = review(hold, minutes, seen)
    assert limit(hold, BUSY, 10) == 240


def test_gate_resets_the_clock_a_minute_after_it_last_saw_the_pod_idle():
    hold = call(call(NEW, BUSY), IDLE, 1)
    assert (limit(hold, BUSY, 1.9), limit(hold, BUSY, 2)) == (240, 242)


def test_clock_is_reset_after_the_maintenance_window_has_been_open_for_a_minute():
    seen = inputs(policy("window", atMost="1h", windows=[{"from": "12:10", "for": "5m"}]))
    hold = review(call(NEW, seen), 10, seen)
    assert review(hold, 10.9, seen).status.clocks.policies
    assert review(hold, 11, seen).status.clocks == Clocks()


@pytest.mark.parametrize("period", [1.1, 5, 20])
def test_hold_is_kept_after_its_clock_is_reset_so_a_slow_retry_sees_the_passed_http_probe(period):
    seen = inputs("probe")
    hold = call(NEW, seen)
    for seconds in range(2, int(period * 60), 2):
        assert needed_probes(hold, seen, at(seconds / 60))
        hold = review(probe(hold, seconds / 60), seconds / 60, seen)
    assert hold.status.clocks == Clocks()
    assert call(hold, seen, period).status.phase == "Released"
    assert review(hold, GIVEN_UP, seen) is None


@pytest.mark.parametrize(("seen", "minutes"), [(IDLE, 2), (BUSY, 120)], ids=["met", "silent"])
def test_resetting_the_clock_removes_the_time_limit_from_status_and_reason(seen, minutes):
    hold = review(call(NEW, BUSY), 1, seen)
    assert "waiting until" in hold.status.reason
    status = reset_clocks(hold, at(minutes)).status
    assert (status.limit_time, "waiting until" in status.reason) == (None, False)


def test_hold_shows_the_time_limit_of_the_remaining_policy_after_another_one_is_reset():
    idle = inputs("busy", "job", busy=False)
    hold = review(call(NEW, inputs("busy", "job")), 1, idle)
    status = review(hold, 2, idle).status
    assert status.limit_time == at(60)
    assert status.reason == decide_hold(hold, idle, at(2)).message
    assert review(hold, 2, inputs("busy", "job")).status.limit_time is None, "it is busy again"


def test_minute_before_a_clock_reset_counts_from_when_the_policys_last_condition_was_met():
    both = policy("busy", minAge="1h")
    hold = review(call(NEW, inputs(both)), 1, inputs(both, busy=False))
    hold = review(hold, 60, inputs(both, busy=False))
    assert (limit(hold, inputs(both), 60.9), limit(hold, inputs(both), 61)) == (240, 301)


def test_clock_of_a_satisfied_policy_is_reset_although_another_policy_still_holds_the_pod():
    hold = review(call(NEW, inputs("busy", "job")), 1, inputs("busy", "job", busy=False))
    hold = review(hold, 2, inputs("busy", "job"))
    assert limit(hold, inputs("busy", "job"), 10) == 250
    assert limit(hold, inputs("busy", "job", busy=False), 10) == 60


def test_clock_is_not_reset_while_one_of_the_policys_conditions_is_unmet():
    both = policy("busy", minAge="1h")
    hold = review(call(NEW, inputs(both)), 1, inputs(both, busy=False))
    assert limit(review(hold, 5, inputs(both)), inputs(both), 10) == 240


def test_newly_added_policy_starts_its_own_clock_if_the_earlier_clock_was_reset():
    hold = review(call(NEW, BUSY), 1, IDLE)
    assert limit(hold, inputs("job"), 30) == 90


@pytest.mark.parametrize(
    ("yes_from", "yes_until", "is_reset"), [(1, 2, True), (1, 1.9, False), (31, 32, True)]
)
def test_clock_is_reset_after_the_http_probe_has_passed_for_a_minute(yes_from, yes_until, is_reset):
    seen = inputs("probe")
    hold = probe(probe(call(NEW, seen), 0.1, REFUSAL), yes_from)
    hold = probe(hold, yes_until, REFUSAL)
    assert limit(hold, seen, 40) == (70 if is_reset else None)


@pytest.mark.parametrize(("answer", "is_reset"), [(None, True), ("", True), (REFUSAL, False)])
def test_last_http_probe_result_decides_if_the_clock_resets_while_the_pod_awaits_its_turn(
    answer, is_reset
):
    hold = call(NEW, inputs("probe"))
    if answer is not None:
        hold = probe(hold, 0.1, answer)
    hold = record_probe(hold, ProbeResult("pod store-1 goes first", at(0.5)))
    assert limit(hold, inputs("probe"), 10) == (40 if is_reset else 30)


@pytest.mark.parametrize(
    ("is_paused", "has_probes", "is_reset"),
    [(True, True, True), (False, True, False), (True, False, False)],
)
def test_http_probe_clock_is_reset_while_usher_is_paused(is_paused, has_probes, is_reset):
    seen = inputs("probe", has_probes=has_probes)
    hold = review(probe(call(NEW, seen), 0.1, REFUSAL), 1, seen, is_usher_paused=is_paused)
    assert limit(hold, seen, 10) == (40 if is_reset else 30)


def test_http_probe_clock_restarts_after_the_drain_is_abandoned():
    seen = inputs("job", "probe")
    hold = call(probe(retry(NEW, seen, 0, 60), 60, REFUSAL), seen, 61)
    assert limit(review(hold, 60 + GIVEN_UP, seen), seen, 85) == 90
    assert limit(review(hold, 61 + GIVEN_UP, seen), seen, 100) == 130
    alone = inputs("probe")
    assert review(probe(call(NEW, alone), 0, REFUSAL), GIVEN_UP, alone) is None


def test_http_probe_clock_keeps_running_when_the_clock_of_another_policy_is_reset():
    seen = inputs("busy", "probe", busy=False)
    hold = review(probe(call(NEW, seen), 0, REFUSAL), 5, seen)
    assert (hold.is_open, hold.status.clocks.start_time) == (True, None)
    assert limit(hold, seen, 10) == 30


@pytest.mark.parametrize(
    ("seen", "step", "seconds"),
    [
        (BUSY, Step.ADMIT, 300),
        (inputs("job", "probe"), Step.ADMIT, 300),
        (inputs(), Step.AWAIT, 300),
        (IDLE, Step.ADMIT, 30),
        (inputs("busy", "job", busy=False), Step.ADMIT, 30),
        (inputs("probe"), Step.ADMIT, 30),
        (inputs(), Step.ADMIT, 300),
    ],
    ids=["busy", "deferred probe", "responders", "idle", "one met", "probe", "released"],
)
def test_eviction_retries_are_recorded_often_only_while_the_clock_could_soon_be_reset(
    seen, step, seconds
):
    hold = call(call(NEW, seen, step=Step.AWAIT), seen, step=step)
    assert call(hold, seen, (seconds - 1) / 60, step) is hold
    assert call(hold, seen, seconds / 60, step) is not hold


def test_changed_hold_reason_is_written_only_after_half_a_minute():
    hold = probe(call(NEW, inputs("probe")), 0, REFUSAL)
    assert call(hold, inputs("probe"), 0.4) is hold
    assert REFUSAL in call(hold, inputs("probe"), 0.5).status.reason


# --- records of Usher 0.4 -----------------------------------------------------------------------


def of_format_5(hold, **status):
    clocks = hold.status.clocks
    policies = tuple(replace(each, started_by="") for each in clocks.policies)
    return hold.with_status(clocks=replace(clocks, started_by="", policies=policies), **status)


@pytest.mark.parametrize(
    ("status", "minutes", "start"),
    [
        ({}, 119, 0),
        ({}, 200, 200),
        ({"requested": True}, 200, 0),
        ({"deferred": True}, 200, 0),
        ({"deferred": True}, 359, 0),
        ({"deferred": True}, 360, 360),
        ({"deferred": True, "last_call_time": None}, 1, 1),
        ({"deferred": True, "last_call_time": at(-DAY)}, 1, 1),
    ],
)
def test_clock_from_an_older_release_is_kept_if_an_eviction_call_started_it(status, minutes, start):
    old = of_format_5(call(NEW, BUSY), **status)
    hold = decode_hold(msgspec.json.encode(old), at(minutes))
    assert call(hold, BUSY, minutes).status.clocks.start_time == at(start)
    reviewed = (
        review(hold, minutes, BUSY, requests=REQUESTED if "requested" in status else None) or NEW
    )
    assert call(reviewed, BUSY, minutes).status.clocks.start_time == at(start)


def test_hold_in_an_older_storage_format_is_converted_only_once():
    old = of_format_5(request(NEW, BUSY))
    converted = decode_hold(msgspec.json.encode(old), at(200))
    assert decode_hold(msgspec.json.encode(converted), at(DAY)) == converted


def test_recently_renewed_hold_keeps_its_last_call_time_under_an_outdated_crd():
    old = of_format_5(request(NEW, BUSY))
    assert decode_hold(msgspec.json.encode(old), at(4)).status.last_call_time == at(0)
