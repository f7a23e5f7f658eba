"""A passed probe admits one pod of a workload, and the next pod is probed only afterwards."""

import random
from datetime import timedelta

import pytest

from controller.workloads.turns import WorkloadState, WorkloadTurn
from rules.model.hold_record import PROBE_LIFETIME
from tests.builders.wait_policies import START
from tests.wait.times import at

ALL = WorkloadState(frozenset("abc"), ready=3)


@pytest.fixture
def turn():
    turn = WorkloadTurn("StatefulSet/db")
    turn.observe(ALL, START)
    turn.note_yes("db-0", "a", START, START)
    turn.take("db-0", "a", START)
    return turn


def test_pod_whose_http_probe_passed_blocks_other_replicas_until_the_result_expires(turn):
    assert turn.blocker("a", at(2)) == ""
    assert turn.blocker("b", at(14)) == "pod db-0 of StatefulSet/db goes first"
    assert turn.blocker("b", at(15)) == ""


def test_next_replica_is_probed_once_the_evicted_pods_replacement_is_ready(turn):
    turn.observe(WorkloadState(frozenset("abc"), 2, leaving="db-0"), at(5))
    assert "db-0" in turn.blocker("b", at(600))
    turn.observe(WorkloadState(frozenset("dbc"), 2), at(600))
    assert "db-0" in turn.blocker("b", at(659))
    turn.observe(WorkloadState(frozenset("dbc"), 3), at(659))
    assert turn.blocker("b", at(659)) == ""


def test_missing_replacement_blocks_the_next_replica_for_only_a_minute(turn):
    turn.observe(WorkloadState(frozenset("bc"), 2), at(5))
    assert turn.blocker("b", at(64))
    assert not turn.blocker("b", at(65))


def test_new_leader_blocks_other_replicas_while_one_is_terminating():
    turn = WorkloadTurn("StatefulSet/db")
    turn.observe(ALL._replace(leaving="db-2"), START)
    assert turn.blocker("a", START) == "pod db-2 of StatefulSet/db goes first"


def admitted_calls(calls, chance, seconds):
    """Return the seconds at which each pod is admitted. A PDB refuses it, so none ever leaves.

    ``calls`` has the seconds of each pod's calls. As in an EvictionHold, at most one call is
    recorded every 30 seconds.
    """
    turn, passed, recorded = WorkloadTurn("StatefulSet/db"), {}, {}
    admitted = {uid: [] for uid in calls}
    for second in range(0, seconds, 2):
        now = at(second)
        turn.observe(ALL, now)
        for uid in (uid for uid in calls if second in calls[uid]):
            if uid in passed and now - passed[uid] < PROBE_LIFETIME:
                admitted[uid].append(second)
            if uid not in recorded or now - recorded[uid] >= timedelta(seconds=30):
                recorded[uid] = now
        for uid in chance.sample(sorted(recorded), len(recorded)):
            turn.note_yes(uid, uid, recorded[uid], now)
            if not turn.blocker(uid, now):
                turn.take(uid, uid, now)
                passed[uid] = now
        assert sum(now - time < PROBE_LIFETIME for time in passed.values()) <= 1
    return admitted


@pytest.mark.parametrize("seed", range(20))
def test_pods_that_are_never_evicted_take_turns_without_overlap(seed):
    calls = dict.fromkeys("ab", range(0, 400, 4))
    for seconds in admitted_calls(calls, random.Random(seed), 400).values():
        assert seconds[-1] > 240


@pytest.mark.parametrize("seed", range(30))
def test_each_pod_gets_a_turn_whatever_the_retry_intervals_of_the_eviction_callers(seed):
    chance = random.Random(seed)
    periods = {uid: chance.choice([2, 6, 44, 46, 90, 300, 1200]) for uid in "abc"}
    seconds = 8 * max(*periods.values(), 60)
    calls = {uid: range(2 * chance.randrange(n // 2), seconds, n) for uid, n in periods.items()}
    assert all(admitted_calls(calls, chance, seconds).values()), periods


def test_caller_that_alternates_between_pods_is_admitted_at_its_second_call():
    calls = {"a": range(0, 3000, 600), "b": range(300, 3000, 600)}
    assert admitted_calls(calls, random.Random(1), 3000)["a"][0] == 600


def test_pod_whose_caller_has_stopped_does_not_take_the_turn_back():
    calls = {"a": [0], "b": range(100, 1000, 4)}
    admitted = admitted_calls(calls, random.Random(1), 1000)["b"]
    assert admitted == list(range(admitted[0], 1000, 4))
    assert admitted[0] < 160


def test_pod_whose_probe_stops_passing_loses_its_place_in_line(turn):
    for second in (0, 30):
        turn.note_yes("db-1", "b", at(second), at(second))
    assert turn.blocker("c", at(44)) == "pod db-1 of StatefulSet/db goes first"
    turn.observe(ALL, at(45))
    assert turn.blocker("c", at(45)) == ""


def test_new_leader_keeps_a_pods_turn_until_another_pod_has_waited_one_retry_interval(turn):
    def renew(seconds, last_call_for_b):
        turn.note_yes("db-0", "a", START, at(seconds))
        turn.note_yes("db-1", "b", at(last_call_for_b), at(seconds))
        if not (blocker := turn.blocker("a", at(seconds))):
            turn.take("db-0", "a", at(seconds))
        return blocker

    assert not any(renew(seconds, -300) for seconds in range(0, 100, 10))
    assert not any(renew(seconds, 100) for seconds in range(100, 430, 10))
    assert renew(430, 100) == "pod db-1 of StatefulSet/db goes first"
