"""Which pods a workload can spare under ``keepAvailable``, and the responders that it adds."""

from datetime import timedelta

import pytest

from controller.add_ons.keep_available.plan import Applicant, Replica, Workload, plan_answers
from controller.eviction.planning.policy_responders import policy_responders
from controller.workloads.turns import WorkloadTurn
from drain.sizes import compute_sizes
from rules.model.hold_record import Protection
from rules.model.policies import SURGE_RESPONDER, WAIT_RESPONDER
from tests.builders.availability_holds import KEEP, WEB
from tests.builders.holds import policy
from tests.counted_calls import count_calls
from tests.wait.times import at


def workload(names, unavailable="", missing=0, new="", **known):
    replicas = [Replica(f"web-{n}", n, n not in unavailable, "v2" * (n in new)) for n in names]
    return Workload(
        WEB, replicas, compute_sizes(len(names), departed=missing, **known), has_surge=True
    )


def plan(state, called, turn=None, seconds=0, protected="", **options):
    """Of the unready pods, only the ``protected`` ones want a turn."""
    wanting = state.available | set(protected)
    applicants = [Applicant(f"web-{n}", n, n in wanting, at(seconds), **options) for n in called]
    return plan_answers(state, applicants, turn or WorkloadTurn(WEB), at(seconds))


def turns(answers):
    return "".join(uid for uid, answer in answers.items() if answer.has_turn)


@pytest.mark.parametrize(
    ("state", "wanted", "problem"),
    [
        (workload("abc"), "a", "pod web-a goes first"),
        (workload("abc", unavailable="a"), "", "pod web-a is unavailable"),
        (workload("abc", missing=1), "", "one of its pods has not been replaced yet"),
        (workload("abcde"), "ab", "2 of its pods are already unavailable or being evicted"),
        (workload("abcde", "e"), "a", "2 of its pods are already unavailable or being evicted"),
    ],
)
def test_pods_evicted_together_share_the_allowed_unavailability(state, wanted, problem):
    answers = plan(state, "abc")
    assert turns(answers) == wanted
    assert answers["c"].problem == problem


def test_next_pod_gets_a_turn_as_soon_as_the_replacement_is_ready():
    turn = WorkloadTurn(WEB)
    assert turns(plan(workload("ab"), "ab", turn)) == "a"
    assert turns(plan(workload("b", missing=1), "b", turn, 1)) == ""
    assert turns(plan(workload("bc", unavailable="c"), "b", turn, 2)) == ""
    assert turns(plan(workload("bc"), "b", turn, 3)) == "b"


def test_pod_with_the_newest_turn_loses_it_when_another_replica_becomes_unready():
    turn = WorkloadTurn(WEB)
    assert turns(plan(workload("abcde"), "ab", turn)) == "ab"
    assert turns(plan(workload("abcde", unavailable="e"), "ba", turn, 1)) == "a"


def test_briefly_unready_pod_keeps_its_turn_once_it_is_ready_again():
    turn = WorkloadTurn(WEB)
    plan(workload("ab"), "a", turn)
    plan(workload("ab", unavailable="a"), "a", turn, 1)
    assert turns(plan(workload("ab"), "ab", turn, 2)) == "a"


def test_last_remaining_pod_is_not_treated_as_a_single_replica():
    assert plan(workload("a"), "a")["a"].protection is Protection.SURGE
    assert plan(workload("a", missing=1), "a")["a"].protection is Protection.TURNS


def test_pods_under_a_pdb_are_left_to_the_pdb_and_get_no_turn():
    answers = plan(workload("ab"), "ab", has_pdb=True)
    assert {(each.protection, each.has_turn) for each in answers.values()} == {
        (Protection.PDB, False)
    }


@pytest.mark.parametrize(
    ("state", "size"),
    [
        (workload("abc"), 3),
        (workload("abc", new="c"), 3),
        (workload("abc", new="c", scale=2), 2),
        (workload("abc", without_surge=2), 2),
    ],
    ids=["steady", "rollout without the owner's answer", "rollout", "surge"],
)
def test_turn_records_all_pods_but_those_known_to_be_extra(state, size):
    assert plan(state, "a")["a"].size == size


def test_rollout_of_a_stateful_set_adds_no_extra_pods():
    assert plan(workload("ab", new="b")._replace(name="StatefulSet/web"), "a")["a"].size == 2


@pytest.mark.parametrize(
    ("state", "wanted", "problem"),
    [
        (workload("ab", new="b"), "", "its rollout may be about to delete one of its two pods"),
        (workload("ab"), "a", "pod web-a goes first"),
        (workload("abc", new="b"), "a", "pod web-a goes first"),
    ],
)
def test_workload_with_two_replicas_gets_no_turn_while_its_rollout_may_delete_a_pod(
    state, wanted, problem
):
    answers = plan(state._replace(has_newly_ready_pod=True), "ab")
    assert turns(answers) == wanted
    assert answers["b"].problem == problem


@pytest.mark.parametrize(
    ("policies", "owner", "has_surge", "wanted"),
    [
        ([], WEB, True, []),
        ([policy("job")], WEB, True, [WAIT_RESPONDER]),
        ([policy("job"), KEEP], WEB, True, [WAIT_RESPONDER, SURGE_RESPONDER]),
        ([KEEP], WEB, False, [WAIT_RESPONDER]),
        ([KEEP], "StatefulSet/db", True, [WAIT_RESPONDER]),
    ],
)
def test_surge_is_added_only_for_deployments(policies, owner, has_surge, wanted):
    found = policy_responders(policies, owner, has_surge=has_surge)
    assert [each.name for each in found] == wanted


def troubled(names, unready, since=-10, new="", scale=None, **changes):
    """A workload whose ``unready`` pods became unready ``since`` seconds into the drain."""
    state = workload(names, unready, new=new, scale=scale)
    replicas = [
        e if e.is_available else e._replace(unready_since=at(since)) for e in state.replicas
    ]
    return state._replace(replicas=replicas, **changes)


@pytest.mark.parametrize(
    ("state", "seconds", "wanted"),
    [
        pytest.param(troubled("abcd", "d"), 299, "", id="broken, before half of atMost"),
        pytest.param(troubled("abcd", "d"), 300, "a", id="broken, after it"),
        pytest.param(troubled("abcdefgh", "fgh"), 300, "a", id="one at a time"),
        pytest.param(troubled("abcd", "d", since=5), 599, "", id="broke during the drain"),
        pytest.param(troubled("abcd", "d", ready_before=4), 599, "", id="emptied on another node"),
        pytest.param(troubled("ab", "b"), 599, "", id="last ready pod"),
        pytest.param(troubled("abcde", "de", -300, "de"), 0, "a", id="stuck rollout"),
        pytest.param(troubled("ab", "b", -300, "b"), 0, "", id="stuck, last ready pod"),
        pytest.param(troubled("abcd", "d", -300, "abc", ready_before=4), 0, "", id="old template"),
        pytest.param(troubled("abc", "c", -300, "c", name="StatefulSet/web"), 0, "", id="no extra"),
        pytest.param(troubled("abcd", "d", new="d", scale=3), 0, "a", id="extra pod"),
        pytest.param(troubled("abcd", "d", new="d", scale=4), 0, "", id="maxSurge 0"),
        pytest.param(troubled("abcd", "d", new="d"), 0, "", id="unknown replicas"),
    ],
)
def test_broken_replica_counts_as_unavailable_for_only_half_of_the_hold_time_limit(
    state, seconds, wanted
):
    answers = plan(state, "ab", seconds=seconds, first_call=at(0), at_most=timedelta(minutes=10))
    assert turns(answers) == wanted


@pytest.mark.parametrize(
    ("state", "protected", "with_turn"),
    [
        pytest.param(workload("abc", "a"), "a", "a", id="it alone is unready"),
        pytest.param(workload("abc", "ab"), "ab", "", id="two of three"),
        pytest.param(workload("abc", "abc"), "bc", "", id="all members"),
        pytest.param(workload("ab", "a", missing=1), "a", "", id="a pod is missing"),
        pytest.param(workload("a", "a", missing=1), "a", "", id="last running pod"),
        pytest.param(workload("abcdefgh", "ab"), "ab", "ab", id="two places"),
        pytest.param(workload("abcdefgh", "abc"), "abc", "", id="three for two places"),
        pytest.param(workload("abcdefgh", "a"), "a", "ab", id="one place is left"),
    ],
)
def test_pod_that_the_drain_may_have_made_unready_goes_only_within_the_places(
    state, protected, with_turn
):
    called = [each.uid for each in state.replicas if each.is_available or each.uid in protected]
    answers = plan(state, called, protected=protected)
    assert turns(answers) == with_turn
    assert all(each.has_turn or each.problem for each in answers.values())


def test_unready_pod_waits_while_a_ready_one_may_still_use_its_turn():
    turn = WorkloadTurn(WEB)
    assert turns(plan(workload("abc"), "abc", turn)) == "a"
    assert turns(plan(workload("abc", "b"), "abc", turn, 5, protected="b")) == ""
    assert turns(plan(workload("abc", "b"), "abc", turn, 20, protected="b")) == "b"


def test_replica_that_surge_has_added_takes_a_place_only_outside_a_rollout():
    surging = {"scale": 4, "without_surge": 3}
    assert turns(plan(workload("abcd", "d", **surging), "abc")) == ""
    assert turns(plan(workload("abcde", "de", new="de", **surging), "abc")) == "a"


def test_message_counts_the_pods_that_are_unavailable_or_have_a_turn():
    answers = plan(workload("abcdefghijklmnopqrst", "t", scale=8), "abc")
    assert turns(answers) == "ab"
    assert answers["c"].problem == "3 of its pods are already unavailable or being evicted"


def test_workload_is_marked_as_facing_an_outage_only_if_all_its_ready_pods_await_eviction():
    state = workload("abc", unavailable="c")
    assert plan(state, "ab")["a"].may_go_down
    assert not plan(state, "a")["a"].may_go_down


def test_ten_times_the_pods_cost_at_most_twelve_times_the_calls():
    def drain(count):
        names, turn = [str(number) for number in range(count)], WorkloadTurn(WEB)
        state = troubled(names, set(names[: count // 10]), new=set(names[::2]))
        options = {"first_call": at(-300), "at_most": timedelta(minutes=10), "most_ready": 1}
        passes = [plan(state, names, turn, seconds, **options) for seconds in range(0, 60, 10)]
        assert turns(passes[0]) != turns(passes[-1]) != ""  # the first turns have become overdue

    assert count_calls(drain, 200) <= 12 * count_calls(drain, 20)


@pytest.mark.parametrize(
    ("kind", "ordinals", "evicted", "is_lacking"),
    [
        ("StatefulSet", (0,), 1, True),
        ("StatefulSet", (0, 1), 0, False),
        ("StatefulSet", (0, 1), 2, False),
        ("StatefulSet", (1, 2), 0, True),
        ("StatefulSet", (8, 9), 10, False),
        ("StatefulSet", (8, 10), 9, True),
        ("Deployment", (1, 2), 0, False),
    ],
)
def test_only_its_own_ordinal_replaces_a_pod_that_a_stateful_set_still_wants(
    kind, ordinals, evicted, is_lacking
):
    pods = [Replica(f"web-{each}", f"uid-{each}", is_available=True) for each in ordinals]
    scaled = Workload(f"{kind}/web", pods, compute_sizes(len(pods), recorded=2), has_surge=False)
    assert scaled.lacks_replacement(f"web-{evicted}", size_at_turn=3) == is_lacking


def test_stateful_set_that_skips_an_ordinal_lacks_no_pod_once_as_many_are_ready():
    """OpenKruise's ``reserveOrdinals`` does that, and so does a raised ``spec.ordinals.start``."""
    pods = [Replica(f"web-{each}", f"uid-{each}", is_available=True) for each in (1, 2, 3)]
    whole = Workload("StatefulSet/web", pods, compute_sizes(3), has_surge=False)
    assert not whole.lacks_replacement("web-0", size_at_turn=3)
