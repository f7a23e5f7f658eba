"""A yes admits one pod of a workload, and the next pod is asked only afterwards."""

import random
from datetime import timedelta

import pytest

from controller.wait._probe_turns import WorkloadState, WorkloadTurn
from rules._hold.record import PROBE_LIFETIME
from tests.rules.test_wait_planning import START

ALL = WorkloadState(frozenset("abc"), ready=3)


def at(seconds):
    return START + timedelta(seconds=seconds)


@pytest.fixture
def turn():
    turn = WorkloadTurn("StatefulSet/db")
    turn.observe(ALL, START)
    turn.take("db-0", "a", START)
    return turn


def test_yes_blocks_the_other_pods_until_it_has_lapsed(turn):
    assert turn.blocker("a", at(2)) == ""
    assert turn.blocker("b", at(14)) == "pod db-0 of StatefulSet/db goes first"
    assert turn.blocker("b", at(15)) == ""


def test_next_pod_is_asked_when_the_replacement_is_ready(turn):
    turn.observe(WorkloadState(frozenset("abc"), 2, leaving="db-0"), at(5))
    assert "db-0" in turn.blocker("b", at(600))
    turn.observe(WorkloadState(frozenset("dbc"), 2), at(600))
    assert "db-0" in turn.blocker("b", at(659))
    turn.observe(WorkloadState(frozenset("dbc"), 3), at(659))
    assert turn.blocker("b", at(659)) == ""


def test_missing_replacement_blocks_for_a_minute_only(turn):
    turn.observe(WorkloadState(frozenset("bc"), 2), at(5))
    assert turn.blocker("b", at(64))
    assert not turn.blocker("b", at(65))


def test_new_leader_waits_for_a_pod_that_is_leaving():
    turn = WorkloadTurn("StatefulSet/db")
    turn.observe(ALL._replace(leaving="db-2"), START)
    assert turn.blocker("a", START) == "pod db-2 of StatefulSet/db goes first"


@pytest.mark.parametrize("seed", range(20))
def test_pods_that_are_never_evicted_take_turns_without_overlap(seed):
    chance, turn, passed = random.Random(seed), WorkloadTurn("StatefulSet/db"), {}
    turn.observe(ALL, START)
    for second in range(0, 300, 2):
        for uid in chance.sample("ab", 2):
            if not turn.blocker(uid, at(second)):
                turn.take(uid, uid, at(second))
                passed[uid] = at(second)
        assert sum(at(second) - time < PROBE_LIFETIME for time in passed.values()) <= 1
    assert all(passed[uid] > at(180) for uid in "ab")
