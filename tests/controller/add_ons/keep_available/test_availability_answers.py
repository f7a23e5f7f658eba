"""The answers for tied, unready and surged pods, and how long a pod waits for broken ones."""

from datetime import timedelta

import pytest

from controller.add_ons.keep_available.plan import (
    Applicant,
    Replica,
    Workload,
    answer_during_surge,
    plan_answers,
)
from controller.workloads.turns import WorkloadTurn
from drain.hold.workload_answer import WorkloadAnswer
from drain.sizes import compute_sizes
from rules.model.hold_record import Protection
from tests.builders.availability_holds import WEB
from tests.wait.times import at

TURNS, PDB, LAST = Protection.TURNS, Protection.PDB, Protection.LAST
TOO_MANY_TIED = "it cannot spare all of its pods that can return only to this node"
AWAITING = {"tied_to": "node", "awaits_neighbors": True}


def workload(uids, new="", missing=0, **unready_since):
    """Each letter is a pod. A keyword says in which second that pod became unready, or None."""
    replicas = []
    for uid in uids:
        since = None if unready_since.get(uid) is None else at(unready_since[uid])
        template = "v2" if uid in new else "v1"
        replicas.append(Replica(f"web-{uid}", uid, uid not in unready_since, template, since))
    return Workload(WEB, replicas, compute_sizes(len(uids), departed=missing), has_surge=True)


def pod(uid, called=0, **options):
    defaults = {"wants_turn": True, "at_most": timedelta(minutes=10), "first_call": at(called)}
    return Applicant(f"web-{uid}", uid, last_call=at(called), **defaults | options)


def tied(uids, node, **options):
    return [pod(uid, tied_to=node, **options) for uid in uids]


def plan(state, pods, turn=None, seconds=0):
    return plan_answers(state, pods, turn or WorkloadTurn(WEB), at(seconds))


def turns(answers):
    return "".join(sorted(uid for uid, answer in answers.items() if answer.has_turn))


@pytest.mark.parametrize(
    ("state", "options", "protection", "fields"),
    [
        (workload("a"), {}, Protection.SURGE, {"may_go_down": True}),
        (workload("a")._replace(has_surge=False), {}, Protection.NONE, {"may_go_down": True}),
        (workload("ab"), {}, TURNS, {"has_turn": True, "size": 2, "ready": 2}),
        (workload("ab"), {"wants_turn": False}, TURNS, {"ready": 2}),
        (workload("ab")._replace(ready_before=3), {"wants_turn": False}, TURNS, {"ready": 3}),
        (workload("abcde", a=0), {"wants_turn": False}, TURNS, {}),
        (workload("ab", a=0), {"tied_to": "node", "wants_turn": False}, TURNS, {}),
        (workload("abcde", a=0), {}, TURNS, {"has_turn": True, "size": 5, "ready": 5}),
        (workload("ab", a=0), AWAITING, LAST, {"is_tied": True}),
        (workload("ab"), AWAITING, LAST, {"is_tied": True, "ready": 2, "room_since": at(0)}),
        (workload("ab"), {"has_pdb": True}, PDB, {}),
        (workload("ab"), {"has_pdb": True, "tied_to": "node"}, PDB, {"is_tied": True}),
        (workload("ab"), {"has_pdb": True} | AWAITING, LAST, {"is_tied": True, "ready": 2}),
    ],
)
def test_answer_for_the_only_pod_that_a_drain_calls_for(state, options, protection, fields):
    assert plan(state, [pod("a", **options)]) == {"a": WorkloadAnswer(WEB, protection, **fields)}


@pytest.mark.parametrize(
    ("state", "has_ended", "expected"),
    [
        (workload("ab", a=None), False, (False, False, True)),
        (workload("ab", a=None), True, (True, False, False)),
        (workload("a", a=None), False, (False, False, True)),
        (workload("a", a=None), True, (False, True, True)),
    ],
)
def test_surged_pod_may_go_down_unless_surge_has_left_a_ready_pod(state, has_ended, expected):
    answer = answer_during_surge(state, has_ended=has_ended)
    assert (answer.is_replaced, answer.is_handed_over, answer.may_go_down) == expected


@pytest.mark.parametrize(
    ("uids", "pods", "with_turn", "refused"),
    [
        pytest.param("abcd", tied("a", "x"), "a", "", id="one pod"),
        pytest.param("abcd", [*tied("ab", "x"), pod("c")], "c", "ab", id="too few places"),
        pytest.param("abcde", tied("ab", "x"), "ab", "", id="together"),
        pytest.param("abcde", [pod("c"), *tied("ab", "x")], "ab", "", id="before the others"),
        pytest.param("abcde", [pod("c"), pod("d"), *tied("a", "x")], "cd", "", id="no group"),
        pytest.param(
            "abcde", tied("ab", "x") + tied("cd", "y", called=-5), "cd", "ab", id="oldest"
        ),
        pytest.param("abcd", [pod("a", **AWAITING), pod("b")], "b", "", id="awaits neighbors"),
    ],
)
def test_tied_pods_of_one_node_get_their_turns_together(uids, pods, with_turn, refused):
    answers = plan(workload(uids), pods)
    assert turns(answers) == with_turn
    assert {uid for uid, each in answers.items() if each.problem == TOO_MANY_TIED} == set(refused)


def test_tied_pod_without_a_free_place_is_told_which_pod_is_unavailable():
    assert (
        plan(workload("abcd", c=0, d=0), tied("a", "x"))["a"].problem == "pod web-c is unavailable"
    )


def test_tied_pods_do_not_take_a_part_of_the_places_that_they_need():
    state, turn = workload("abcde"), WorkloadTurn(WEB)
    plan(state, [pod("c")], turn)
    assert turns(plan(state, [pod("c"), *tied("ab", "x")], turn, 1)) == "c"


def test_tied_pods_keep_their_turns_when_an_older_group_asks():
    state, turn = workload("abcde"), WorkloadTurn(WEB)
    plan(state, tied("ab", "x"), turn)
    assert turns(plan(state, tied("cd", "y", called=-5) + tied("ab", "x"), turn, 1)) == "ab"


@pytest.mark.parametrize(
    "others",
    [[pod("c", **AWAITING), pod("d", **AWAITING)], tied("cde", "y")],
    ids=["await neighbors", "too many"],
)
def test_pods_that_cannot_use_a_turn_claim_no_place(others):
    state, turn = workload("abcde"), WorkloadTurn(WEB)
    for seconds in (0, 5):
        plan(state, [each._replace(last_call=at(seconds)) for each in others], turn, seconds)
    assert turns(plan(state, [*others, pod("a"), pod("b")], turn, 6)) == "ab"


@pytest.mark.parametrize(
    ("state", "options", "seconds", "has_turn"),
    [
        pytest.param(workload("abcd", d=5), {}, 300, True, id="replaces a broken pod"),
        pytest.param(workload("abcd", d=5), {}, 299, False, id="before half of atMost"),
        pytest.param(workload("abcd", d=5), {"most_ready": 4}, 300, False, id="has lost a pod"),
        pytest.param(workload("abcd", d=5), {"most_ready": 0}, 300, False, id="unknown count"),
        pytest.param(workload("abcd", d=297), {}, 400, True, id="unready in the first half"),
        pytest.param(workload("abcd", d=299), {}, 400, False, id="or perhaps in the second"),
        pytest.param(workload("abcde", d=5, e=350), {}, 400, False, id="one in each half"),
        pytest.param(workload("abcde", d=5, e=None), {}, 300, False, id="terminating pod"),
        pytest.param(workload("abc", missing=1), {}, 300, False, id="missing pod"),
        pytest.param(workload("abcd", d=5), {"first_call": None}, 300, False, id="no first call"),
    ],
)
def test_pod_stops_waiting_for_a_place_that_was_empty_before_its_drain(
    state, options, seconds, has_turn
):
    answers = plan(state, [pod("a", **{"most_ready": 3} | options)], seconds=seconds)
    assert answers["a"].has_turn is has_turn


@pytest.mark.parametrize(
    ("other", "with_turn"),
    [(pod("b", 20), "a"), (pod("b", 20, wants_turn=False), ""), (pod("b", 200), "")],
    ids=["has waited half", "wants no turn", "has not waited half"],
)
def test_pod_is_broken_if_it_was_unready_before_any_long_wait_began(other, with_turn):
    assert turns(plan(workload("abcd", d=10), [pod("a"), other], seconds=400)) == with_turn


@pytest.mark.parametrize(
    ("state", "limits", "with_turn"),
    [
        pytest.param(workload("abcd", "d", d=-300), [10], "a", id="stuck"),
        pytest.param(workload("abcd", "d", d=-299), [10], "", id="starting"),
        pytest.param(workload("abcd", "d", d=-300), [10, 20], "", id="longest atMost counts"),
        pytest.param(workload("abcd", "cd", d=-300), [10], "", id="template has a ready pod"),
        pytest.param(workload("abcd", "cd", c=-1, d=-300), [10], "a", id="whole template"),
        pytest.param(workload("abcd", "d", d=None), [10], "", id="unknown time"),
        pytest.param(workload("abcd", "d", missing=1, d=-300), [10], "", id="and a missing pod"),
    ],
)
def test_pods_of_a_stuck_rollout_take_no_place(state, limits, with_turn):
    pods = [pod("ab"[n], at_most=timedelta(minutes=limit)) for n, limit in enumerate(limits)]
    assert turns(plan(state, pods)) == with_turn


def test_stuck_pods_leave_the_others_all_the_places_of_a_workload_without_them():
    state = workload("abcdefghxy", "xy", x=-300, y=-300)
    assert turns(plan(state, [pod(uid) for uid in "abc"])) == "ab"


def test_turn_records_the_ready_pods_that_the_workload_must_regain():
    assert plan(workload("abcde", e=0), [pod("a")])["a"].ready == 4
    with_extra_pod = workload("abc")._replace(sizes=compute_sizes(3, scale=2))
    assert plan(with_extra_pod, [pod("a")])["a"].ready == 2


def test_whole_workload_gives_no_further_turn_after_half_of_the_time_limit():
    pods = [pod(uid, most_ready=4) for uid in "ab"]
    assert turns(plan(workload("abcd"), pods, seconds=300)) == "a"


def test_second_group_of_tied_pods_claims_no_place_from_the_first():
    state, turn = workload("abcde"), WorkloadTurn(WEB)
    plan(state, [pod("e")], turn)
    for seconds in (1, 6):
        groups = tied("cd", "y") + tied("ab", "x", called=-5)
        pods = [each._replace(last_call=at(seconds)) for each in groups]
        assert turns(plan(state, pods, turn, seconds)) == ""
    assert turns(plan(state, pods, turn, 16)) == "ab"
