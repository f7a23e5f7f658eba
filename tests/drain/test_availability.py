"""What ``keepAvailable`` decides from a pod's record, and what the leader's answer changes."""

import pytest

from drain.disruption.workload_protection import (
    can_surge,
    choose_protection,
    counts_as_replica,
    free_places,
    has_one_pod_per_template,
    is_service,
    max_unavailable,
    may_leave_to_pdb,
    opts_out_of_surge,
)
from drain.hold.node import DELETED_NODE
from drain.hold.phases import Step, decide_hold, note_inputs, rests_on_pdb
from drain.hold.pod_view import waiting_pod
from drain.hold.review import Observation, review_hold
from drain.hold.workload_answer import (
    WorkloadAnswer,
    availability_limit,
    concerns_workload,
    needs_fresh_facts,
    record_answer,
    record_replacement,
    wants_turn,
)
from drain.objects.owners import workload_of
from drain.objects.pdb import Pdb, PdbSpec, PdbStatus
from drain.objects.pod_status import UntimedCondition, is_ready
from rules.model.api import OwnerReference, Pod
from rules.model.facts import LivePod, PodToEvict
from rules.model.hold_record import LastPlace, Phase, Protection, WorkloadStatus
from tests.builders.availability_holds import (
    KEEP,
    NO_ROOM,
    SURGED,
    TURN,
    WEB,
    answered,
    called,
    serving,
)
from tests.builders.holds import NEW, OPEN, PATIENCE, SECOND, at, call, inputs, policy
from tests.builders.wait_policies import MINUTE


@pytest.mark.parametrize(
    ("workload", "size", "has_pdb", "has_surge", "wanted"),
    [
        (WEB, 2, False, True, Protection.TURNS),
        (WEB, 2, True, True, Protection.PDB),
        (WEB, 1, False, True, Protection.SURGE),
        (WEB, 1, True, True, Protection.SURGE),
        (WEB, 1, False, False, Protection.NONE),
        ("StatefulSet/db", 1, False, True, Protection.NONE),
    ],
)
def test_keep_available_chooses_its_method_by_workload_size_pdb_and_surge_support(
    workload, size, has_pdb, has_surge, wanted
):
    assert choose_protection(workload, size, has_pdb=has_pdb, has_surge=has_surge) is wanted


@pytest.mark.parametrize(
    ("workload", "setting", "expected_pods", "templates", "is_for_several"),
    [
        pytest.param(WEB, {"max_unavailable": 1}, 2, "aa", True, id="pair"),
        pytest.param(WEB, {"max_unavailable": 1}, 2, "a", True, id="pair that lacks a pod"),
        pytest.param(WEB, {"max_unavailable": 1}, 2, "ab", True, id="pair in a rollout"),
        pytest.param(WEB, {"max_unavailable": 1}, 1, "ab", False, id="single in a rollout"),
        pytest.param(WEB, {"max_unavailable": 1}, 1, "aa", False, id="scaled down to one"),
        pytest.param(WEB, {"min_available": "50%"}, 2, "ab", True, id="percentage"),
        pytest.param(WEB, {"min_available": 0}, 2, "ab", False, id="counts an extra pod"),
        pytest.param(WEB, {"min_available": 1}, 3, "aab", True, id="two pods of a template"),
        pytest.param(WEB, {"min_available": 1}, 2, "a", True, id="counts a stopping pod"),
        pytest.param("StatefulSet/db", {"min_available": 1}, 2, "ab", True, id="no extra pods"),
    ],
)
def test_pod_is_left_only_to_a_pdb_whose_workload_wants_several(
    workload, setting, expected_pods, templates, is_for_several
):
    status = PdbStatus(expected_pods=expected_pods)
    pdb = Pdb(spec=PdbSpec(**setting), status=status)
    may_be_single = has_one_pod_per_template(workload, templates)
    assert may_leave_to_pdb(pdb, may_be_single=may_be_single) is is_for_several


def test_pod_is_left_to_a_pdb_that_selects_and_keeps_only_that_pod():
    status = PdbStatus(expected_pods=1, desired_healthy=1)
    assert may_leave_to_pdb(Pdb(spec=PdbSpec(min_available=1), status=status))


@pytest.mark.parametrize(
    ("size", "ready", "places"), [(6, 6, 2), (6, 5, 1), (6, 4, 0), (6, 8, 2), (2, 2, 1), (1, 1, 0)]
)
def test_unready_pods_take_places_and_the_last_ready_pod_has_none(size, ready, places):
    assert free_places(size, ready) == places


def test_max_unavailable_is_a_quarter_rounded_up():
    assert [max_unavailable(size) for size in (2, 4, 5, 8, 9, 100)] == [1, 1, 2, 2, 3, 25]


def test_pod_is_ready_only_by_its_ready_condition():
    assert is_ready([UntimedCondition("PodScheduled", "True"), UntimedCondition("Ready", "True")])
    assert not is_ready(
        [UntimedCondition("PodScheduled", "True"), UntimedCondition("Ready", "False")]
    )


def test_jobs_daemon_sets_and_bare_pods_are_not_services():
    assert not any(map(is_service, ("", "Job/export", "DaemonSet/logs")))
    assert all(map(is_service, (WEB, "StatefulSet/db", "Cluster/postgres")))


def test_terminating_pod_counts_as_a_replica_in_a_stateful_set_but_not_in_a_deployment():
    assert counts_as_replica("StatefulSet/db", is_terminating=True, has_ended=True)
    assert not counts_as_replica(WEB, is_terminating=True, has_ended=False)
    assert counts_as_replica(WEB, is_terminating=False, has_ended=False)
    assert not counts_as_replica(WEB, is_terminating=False, has_ended=True)


@pytest.mark.parametrize("is_held", [True, False])
def test_keep_available_holds_only_a_serving_pod(is_held):
    pod = PodToEvict(LivePod(uid="uid"), Pod(), is_serving=is_held)
    seen = inputs()._replace(pod=waiting_pod(pod, [KEEP]))
    assert decide_hold(NEW, seen, at(0)).holds is is_held
    assert concerns_workload(called(seen)) is is_held


def test_pod_is_held_until_its_time_limit_if_the_controller_never_gives_it_a_turn():
    hold = called(serving())
    assert hold.status.reason == (
        "ResponderPolicy keep holds the pod to keep its workload available (Usher's controller "
        "has not allowed the pod to go yet); waiting until 2026-07-01T12:10:00Z at most"
    )
    assert decide_hold(hold, serving(), at(10) - SECOND).holds
    assert decide_hold(hold, serving(), at(10)).is_expired


def test_reason_names_the_workload_and_the_pod_that_is_waited_for():
    reason = answered(NO_ROOM).status.reason
    assert "to keep Deployment/web available (pod web-1 is unavailable); waiting until" in reason


@pytest.mark.parametrize(
    ("answer", "problem"),
    [
        (NO_ROOM, "pod web-1 is unavailable; web-1: ErrImagePull"),
        (SURGED, "web-1: ErrImagePull"),
        (SURGED._replace(problem="replaced", is_replaced=True), "replaced"),
        (TURN, ""),
    ],
)
def test_only_a_pod_that_waits_for_a_replacement_gets_its_cause(answer, problem):
    assert answer.with_causes(["web-1: ErrImagePull"]).problem == problem


@pytest.mark.parametrize(
    ("answer", "problem"),
    [
        (NO_ROOM, "pod web-1 is unavailable"),
        (TURN, "the pod was not evicted while its workload could spare it"),
    ],
)
def test_limit_does_not_blame_a_controller_that_has_answered(answer, problem):
    hold = record_answer(called(serving()), answer, serving(), at(10) - SECOND)
    for seconds in (1, 20):  # past its limit, the pod no longer asks for a turn
        now = at(10) + seconds * SECOND
        hold = record_answer(hold, WorkloadAnswer(WEB, Protection.TURNS), serving(), now)
        assert decide_hold(hold, serving(), now).message.endswith(f"({problem}))")


def test_turn_to_be_evicted_expires_after_ten_seconds_and_is_renewed_after_four():
    hold = answered(TURN)
    assert not decide_hold(hold, serving(), at(0) + 9 * SECOND).holds
    assert decide_hold(hold, serving(), at(0) + 10 * SECOND).holds
    assert record_answer(hold, TURN, serving(), at(0) + 3 * SECOND) is hold
    renewed = record_answer(hold, TURN, serving(), at(0) + 4 * SECOND)
    assert renewed.status.workload.turn_time == at(0) + 4 * SECOND


@pytest.mark.parametrize("answer", [NO_ROOM, WorkloadAnswer(WEB, Protection.TURNS)])
def test_hold_keeps_the_workload_size_for_15_seconds_after_its_pod_loses_its_turn(answer):
    hold = record_answer(answered(TURN), answer, serving(), at(0) + SECOND)
    assert decide_hold(hold, serving(), at(0) + SECOND).holds
    gone = review_hold(hold, Observation(is_leaving=True), PATIENCE, at(30)).hold
    assert gone.status.workload.size == 2
    assert record_answer(hold, answer, serving(), at(0) + 14 * SECOND) is hold
    assert record_answer(hold, answer, serving(), at(0) + 15 * SECOND).status.workload.size == 0
    renewed = record_answer(hold, TURN, serving(), at(0) + 2 * SECOND)
    assert not decide_hold(renewed, serving(), at(0) + 2 * SECOND).holds


def test_hold_drops_the_counts_of_a_larger_workload_that_it_named_before():
    whole = WorkloadAnswer("Service/tenant", Protection.TURNS, has_turn=True, size=8, ready=8)
    hold = record_answer(answered(whole), NO_ROOM._replace(ready=2), serving(), at(0) + SECOND)
    workload = hold.status.workload
    assert (workload.name, workload.size, workload.ready) == (WEB, 2, 2)


def test_hold_forgets_the_workload_size_when_the_workload_has_shrunk_to_one_pod():
    assert record_answer(answered(TURN), SURGED, serving(), at(0)).status.workload.size == 0


@pytest.mark.parametrize("protection", [Protection.PDB, Protection.NONE])
def test_pod_that_keep_available_does_not_protect_is_not_held_and_has_no_clock(protection):
    hold = answered(WorkloadAnswer(WEB, protection))
    assert hold.status.clocks.policies == ()
    assert not decide_hold(hold, serving(), at(5)).holds
    assert concerns_workload(hold)


def test_pod_that_is_no_longer_covered_by_a_pdb_gets_the_full_hold_time_limit():
    hold = called(serving(), answered(WorkloadAnswer(WEB, Protection.PDB)), 60)
    hold = record_answer(hold, NO_ROOM, serving(), at(60))
    assert called(serving(), hold, 60).status.limit_time == at(70)


def test_pod_asks_for_a_turn_only_when_no_other_policy_holds_it():
    hold = called(serving("busy"))
    assert "while its labels match busy=true; then ResponderPolicy keep" in hold.status.reason
    assert hold.status.limit_time == at(250)
    assert not wants_turn(hold, serving("busy"), at(1))
    assert wants_turn(hold, serving("busy", busy=False), at(1))


def test_http_probe_runs_and_is_named_in_the_hold_reason_before_the_pod_awaits_a_turn():
    decision = decide_hold(NEW, serving("probe"), at(0))
    assert decision.probes
    assert decision.reason.startswith("ResponderPolicy probe holds the pod until GET")
    assert not decision.awaits_workload


def test_single_replica_waits_for_its_surge_replacement_until_the_hold_time_limit():
    hold = call(answered(SURGED), serving(), step=Step.AWAIT)
    decision = decide_hold(hold, serving(), at(9))
    assert (decision.holds, decision.surge_until) == (False, at(10))
    assert decision.surge_limit_text == "; waiting until 2026-07-01T12:10:00Z at most"
    assert hold.status.limit_time == called(serving(), hold, 1).status.limit_time == at(10)
    decision = decide_hold(hold, serving(), at(10))
    assert (decision.is_expired, decision.surge_until) == (True, None)
    assert "to keep Deployment/web available (no replacement is ready)" in decision.message


@pytest.mark.parametrize("before", [None, NO_ROOM], ids=["first answer", "it took turns"])
def test_clock_of_a_surge_starts_with_the_call_that_starts_the_surge(before):
    hold = answered(before) if before else called(serving())
    hold = record_answer(hold, SURGED, serving(), at(1))
    assert (hold.status.limit_time, "at the next attempt" in hold.status.reason) == (None, True)
    assert record_answer(hold, SURGED, serving(), at(14)) is hold
    surging = call(hold, serving(), 15, Step.AWAIT)
    assert surging.status.limit_time == at(25)
    assert record_answer(surging, SURGED, serving(), at(20)) is surging
    assert decide_hold(surging, serving(), at(25)).is_expired


def test_clock_of_a_surge_does_not_run_between_another_policys_limit_and_the_next_call():
    seen = serving(policy("busy", atMost="5m"))
    hold = answered(SURGED, seen)
    assert record_answer(hold, SURGED, seen, at(4)) is hold
    hold = record_answer(hold, SURGED, seen, at(5))
    assert call(hold, seen, 30, Step.AWAIT).status.limit_time == at(40)


@pytest.mark.parametrize(("minutes", "limit"), [(0.5, 10), (1, 11)])
def test_surge_shares_the_limit_of_its_policys_other_conditions_while_calls_go_on(minutes, limit):
    def seen(*, busy):
        both = policy("busy", atMost="10m", keepAvailable=True)
        plain = inputs(both, busy=busy)
        return plain._replace(pod=plain.pod._replace(workload="its workload"))

    hold = record_answer(answered(SURGED, seen(busy=True)), SURGED, seen(busy=False), at(minutes))
    assert call(hold, seen(busy=False), minutes, Step.AWAIT).status.limit_time == at(limit)


def test_answer_after_the_limit_does_not_start_the_clock_again():
    hold = record_answer(called(serving()), SURGED, serving(), at(10))
    assert decide_hold(hold, serving(), at(10)).is_expired


def test_pod_does_not_wait_for_surge_if_its_node_is_deleted_or_another_policy_holds_it():
    assert decide_hold(answered(SURGED), serving(node=DELETED_NODE), at(1)).surge_until is None
    decision = decide_hold(answered(SURGED, serving("busy")), serving("busy"), at(1))
    assert (decision.holds, decision.surge_until) == (True, None)


def test_keep_available_does_not_hold_a_pod_whose_responder_has_started():
    decision = decide_hold(answered(TURN), serving(is_disrupted=True), at(5))
    assert (decision.holds, decision.reason) == (False, "")


def test_hold_of_an_evicted_pod_is_kept_until_the_pod_is_replaced():
    def review(hold, minutes):
        return review_hold(hold, Observation(is_leaving=True), PATIENCE, at(minutes)).hold

    gone = review(answered(TURN), 30)
    assert gone.status.phase == Phase.GONE
    assert concerns_workload(gone)
    assert record_answer(gone, NO_ROOM, serving(), at(30)) is gone
    replaced = record_replacement(gone)
    assert record_replacement(replaced) is replaced
    assert not concerns_workload(replaced)
    assert review(replaced, 30) is None
    assert review(gone, 120) is None


def test_abandoned_drain_clears_the_pods_turn_and_its_keep_available_clock():
    hold = review_hold(answered(TURN), Observation(serving(node=OPEN)), PATIENCE, at(0)).hold
    assert hold is None
    seen = serving("job", node=OPEN)
    hold = review_hold(answered(NO_ROOM, serving("job")), Observation(seen), PATIENCE, at(0)).hold
    assert hold.status.workload == WorkloadStatus()
    assert [clock.condition for clock in hold.status.clocks.policies] == ["Work"]


@pytest.mark.parametrize(("is_paused", "limit"), [(True, 15), (False, 10)])
def test_keep_available_time_limit_is_extended_while_usher_is_paused(is_paused, limit):
    seen = Observation(serving(), is_usher_paused=is_paused)
    hold = review_hold(called(serving(), answered(NO_ROOM), 5), seen, PATIENCE, at(5)).hold
    assert called(serving(), hold, 5).status.limit_time == at(limit)


@pytest.mark.parametrize("restart_policy", ["Never", "OnFailure"])
def test_keep_available_does_not_treat_a_run_to_completion_pod_as_a_service(restart_policy):
    assert not is_service("Workflow/build", restart_policy)
    assert is_service("Workflow/build", "Always")


def test_worker_pods_owned_directly_by_a_deployment_are_a_service_that_cannot_surge():
    workers = workload_of([OwnerReference(kind="Deployment", name="web", controller=True)], {})
    assert workers == "DeploymentWorkers/web"
    assert is_service(workers, "Never")
    assert not can_surge(workers)


def with_room(hold, since, minutes):
    answer = NO_ROOM._replace(problem="pod web-1 goes first", room_since=at(since))
    return record_answer(hold, answer, serving(), at(minutes))


def test_resumed_drain_restarts_the_clock_if_the_workload_could_spare_a_pod_meanwhile():
    assert called(serving(), with_room(answered(NO_ROOM), 1, 1.5), 15).status.limit_time == at(25)
    assert called(serving(), answered(NO_ROOM), 15).status.expired


def test_clock_is_not_reset_if_the_workload_could_spare_a_pod_only_briefly():
    brief = with_room(answered(NO_ROOM), 1, 1)
    assert with_room(brief, 1, 1.2) is brief
    lost = record_answer(with_room(brief, 1, 1.5), NO_ROOM, serving(), at(1.75))
    assert called(serving(), lost, 15).status.expired


def test_stale_note_that_the_workload_can_spare_a_pod_resets_the_clock_only_once():
    hold = called(serving(), with_room(answered(NO_ROOM), 1, 1.5), 15)
    assert called(serving(), hold, 30).status.expired


def test_hold_of_an_evicted_pod_is_kept_until_its_replacement_is_ready():
    leaving = Observation(is_leaving=True)
    gone = review_hold(answered(TURN._replace(ready=2)), leaving, PATIENCE, at(30)).hold
    starting = record_replacement(gone, is_ready=False)
    assert (starting.status.workload.size, starting.status.workload.ready) == (0, 2)
    assert review_hold(starting, leaving, PATIENCE, at(30)).hold == starting
    assert review_hold(record_replacement(starting), leaving, PATIENCE, at(30)).hold is None


def test_keep_available_time_limit_ignores_other_policies_but_not_the_cluster_wide_limit():
    assert availability_limit(serving("job")) == 10 * MINUTE
    assert availability_limit(serving(cap=MINUTE)) == MINUTE


def test_only_the_label_value_false_opts_out_of_surge():
    assert opts_out_of_surge({"usher.dev/surge": "false"})
    for labels in ({}, {"usher.dev/surge": "true"}, {"usher.dev/surge": "False"}, {"a": "false"}):
        assert not opts_out_of_surge(labels)


def test_hold_records_the_highest_ready_count_unless_an_older_release_wrote_it():
    def remembered(hold, ready):
        answer = NO_ROOM._replace(ready=ready)
        return record_answer(hold, answer, serving(), at(1)).status.workload.ready

    assert remembered(answered(NO_ROOM._replace(ready=3)), 2) == 3
    assert remembered(answered(NO_ROOM), 2) == 0


LEFT_TO_PDB = WorkloadAnswer(WEB, Protection.PDB)
NO_PDB = "no PodDisruptionBudget selects the pod any more"


def test_pod_whose_pdb_is_not_found_is_held_until_its_time_limit():
    hold, doubting = answered(LEFT_TO_PDB), serving(pdb_problem=NO_PDB)
    assert rests_on_pdb(hold, serving())
    assert not rests_on_pdb(answered(TURN), serving())
    assert not decide_hold(hold, serving(), at(1)).holds
    denied = called(doubting, hold, 1)
    assert (denied.status.limit_time, NO_PDB in denied.status.reason) == (at(11), True)
    assert decide_hold(denied, doubting, at(11)).is_expired


def test_clock_of_a_pod_is_dropped_when_its_pdb_is_found_again():
    doubting = serving(pdb_problem=NO_PDB)
    admitted = called(serving(), called(doubting, answered(LEFT_TO_PDB), 1), 2)
    assert called(doubting, admitted, 20).status.limit_time == at(30)


@pytest.mark.parametrize(
    ("before", "answer", "seconds", "wanted"),
    [
        (NO_ROOM, TURN, 1, True),
        (TURN, TURN, 1, False),
        (TURN, TURN, 5, True),
        (TURN, NO_ROOM, 1, False),
        (NO_ROOM, LEFT_TO_PDB, 1, True),
        (LEFT_TO_PDB, LEFT_TO_PDB, 60, False),
        (NO_ROOM, WorkloadAnswer(WEB, Protection.NONE), 1, True),
        (NO_ROOM, SURGED, 1, True),
        (SURGED, SURGED, 1, False),
    ],
)
def test_only_a_write_that_lets_the_pod_go_needs_uncached_reads(before, answer, seconds, wanted):
    assert needs_fresh_facts(answered(before), answer, at(0) + seconds * SECOND) is wanted


@pytest.mark.parametrize(
    ("only_pod", "may_go_down"),
    [
        (WorkloadAnswer(WEB, Protection.NONE), True),
        (SURGED._replace(is_handed_over=True), True),
        (SURGED, False),
    ],
    ids=["no surge", "surge has handed over", "surge is running"],
)
def test_end_of_an_only_pods_last_place_needs_uncached_reads(only_pod, may_go_down):
    waiting = only_pod._replace(last=LastPlace("shop/job", at(0) + 60 * SECOND))
    hold = answered(waiting)
    assert not needs_fresh_facts(hold, waiting, at(0) + 50 * SECOND)
    assert needs_fresh_facts(hold, waiting, at(0) + 57 * SECOND) is may_go_down
    assert needs_fresh_facts(hold, only_pod, at(0) + 10 * SECOND) is may_go_down


def test_leader_reads_again_when_the_gate_has_not_found_the_pdb():
    denied = called(serving(pdb_problem=NO_PDB), answered(LEFT_TO_PDB), 1)
    assert needs_fresh_facts(denied, LEFT_TO_PDB, at(1))


def test_record_of_a_single_replica_that_crashes_during_its_surge_settles():
    hold = call(answered(SURGED), serving(), step=Step.AWAIT)
    crashed = serving()._replace(pod=serving().pod._replace(workload=""))
    answer = SURGED._replace(problem="its replacement is not ready")
    hold = note_inputs(record_answer(hold, answer, crashed, at(1)), crashed, at(1))
    assert record_answer(hold, answer, crashed, at(2)) == hold
