"""For how long the record of an evicted pod keeps its place in a workload."""

import pytest

from controller.add_ons.keep_available.places import Places, taken_places
from controller.add_ons.keep_available.plan import Replica, Workload
from drain.sizes import compute_sizes
from rules.model.hold_record import Phase
from tests.wait.parts import DB, WEB, record
from tests.wait.times import at

KEPT, AWAITS_READINESS, FREE = (4, 4), (0, 4), (0, 0)
"""A record's size and ready pods."""


def evicted(size=4, ready=4, **options):
    return record("x", Phase.GONE, size=size, ready=ready, turn_time=at(0), **options)


def workload(uids, unready="", new="", name=WEB.name, **known):
    pods = [Replica(f"pod-{n}", n, n not in unready, "v2" if n in new else "v1") for n in uids]
    return Workload(
        name, pods, compute_sizes(len(uids), **{"recorded": 4} | known), has_surge=False
    )


def counts(places, state, *, can_ask):
    places.note_replacements(state, [evicted()])
    status = places.recovered(evicted(), state, can_ask=can_ask).status.workload
    return status.size, status.ready


@pytest.mark.parametrize(
    ("hold", "replicas", "is_taken"),
    [
        (evicted(), "abc", True),
        (evicted(), "abcx", False),
        (evicted(workload=DB), "abc", False),
        (evicted(*FREE), "abc", False),
    ],
    ids=["left", "still there", "other workload", "replaced"],
)
def test_only_a_pod_that_has_left_on_a_turn_takes_a_place(hold, replicas, is_taken):
    assert taken_places(WEB.name, [hold], set(replicas)) == ([hold] if is_taken else [])


@pytest.mark.parametrize(
    ("state", "with_owner", "without_owner"),
    [
        pytest.param(workload("abc"), KEPT, KEPT, id="no replacement"),
        pytest.param(workload("abcd", "d"), KEPT, AWAITS_READINESS, id="unready replacement"),
        pytest.param(workload("abcd"), FREE, FREE, id="ready replacement"),
        pytest.param(workload("abcde", "e"), FREE, FREE, id="scaled up"),
        pytest.param(workload("abc", scale=3), FREE, FREE, id="scaled down"),
        pytest.param(workload(""), FREE, FREE, id="deleted"),
    ],
)
def test_place_is_free_once_the_workload_has_recovered(state, with_owner, without_owner):
    assert counts(Places(), state, can_ask=True) == with_owner
    assert counts(Places(), state, can_ask=False) == without_owner


@pytest.mark.parametrize(("can_ask", "size"), [(True, 3), (False, 0)])
def test_replacement_that_vanishes_is_missing_only_if_the_owner_can_be_asked(can_ask, size):
    places, hold = Places(), evicted(size=4, ready=3)
    assert places.recorded_size([], can_ask=can_ask) == 0
    assert places.recorded_size([hold, evicted(2, 2)], can_ask=can_ask) == 4
    places.note_replacements(workload("abcd", "d"), [hold])
    assert places.recorded_size([hold], can_ask=can_ask) == size


ROLLOUT = workload("abcx", new="ab")


@pytest.mark.parametrize(
    ("at_turns", "state", "can_ask", "expected"),
    [
        pytest.param([ROLLOUT], workload("ab"), False, FREE, id="ended"),
        pytest.param([ROLLOUT], workload("ab"), True, KEPT, id="the owner decides"),
        pytest.param([ROLLOUT], workload("ab", new="a"), False, KEPT, id="goes on"),
        pytest.param([ROLLOUT], workload("abc", "c"), False, KEPT, id="unready pod"),
        pytest.param([ROLLOUT], workload("a"), False, KEPT, id="last pod"),
        pytest.param([], workload("ab"), False, KEPT, id="turn of an earlier leader"),
        pytest.param([ROLLOUT, workload("abcx")], workload("ab"), False, KEPT, id="turn after it"),
        pytest.param([ROLLOUT._replace(name=DB.name)], workload("ab"), False, KEPT, id="no extra"),
    ],
)
def test_end_of_a_rollout_frees_the_places_of_its_extra_pods(at_turns, state, can_ask, expected):
    places = Places()
    for each in at_turns:
        places.note_turns(each, {"x"})
    assert counts(places, state, can_ask=can_ask) == expected


def test_leader_remembers_the_templates_of_the_pods_that_have_had_a_turn():
    places = Places()
    places.note_turns(ROLLOUT, {"x"})
    places.note_turns(workload("abc", new="ab"), {"a"})
    assert [places.template_at_turn(record(uid)) for uid in "xab"] == ["v1", "v2", None]
