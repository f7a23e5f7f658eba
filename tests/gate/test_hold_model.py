"""The real gate and controller in virtual time, judged from outside by four models.

A schedule is one pod. Set USHER_HOLD_SCHEDULES to run more; the clock model gets a third.
The availability model runs the whole number again, a sixth for each theme about surge, and an
eighth for each theme about turns. A half has owners that change their workloads, and another half
has replacements that are denied or late. A quarter has workloads that only waiting keeps up, a
quarter has surges that are undone in broken rollouts, and a third has pods that turn unready.
The stop model gets a fifth.
"""

import math
import os
from datetime import timedelta
from unittest.mock import AsyncMock

import pytest

from cluster.drain.hold import pdbs as uncached_pdbs
from controller.add_ons.gate_requests.surge_limiter import SurgeLimiter
from controller.add_ons.gate_requests.surge_line import NO_LINE
from controller.add_ons.keep_available import add_on as availability_add_on
from controller.add_ons.keep_available import plan as availability_plan
from controller.add_ons.keep_available import ties, workload_pass
from controller.add_ons.keep_available.owner_sizes import OwnerSizes
from controller.add_ons.keep_available.shared_pdbs import SharedPdbs
from controller.add_ons.surge import plan as surge_plan
from controller.add_ons.surge import rollouts as surge_rollouts
from controller.add_ons.surge.karpenter import marker
from controller.add_ons.surge.model import Deployment
from controller.add_ons.surge.pod_states import PodStates
from controller.add_ons.surge.reconciler import SurgeReconciler
from controller.add_ons.surge.removal import RemovalChecker
from controller.add_ons.surge.stopped_commands import StoppedCommands
from controller.prompts.prompter import Prompts
from drain.hold import clock as product_clock
from drain.hold import phases, pod_view, review
from drain.hold import workload_answer as product_availability
from drain.hold.conditions import PolicyWait
from drain.hold.node import NodeState
from drain.sizes import Sizes
from tests.fakes.hold_cluster import BEGIN
from tests.fakes.lagging_watch import CONTROLLER, Lag
from tests.gate.model import (
    availability_consent,
    availability_costs,
    availability_downtime,
    availability_judges,
    availability_model,
    availability_owner_schedules,
    availability_patience,
    availability_patience_schedules,
    availability_peer_schedules,
    availability_place_schedules,
    availability_places,
    availability_scale_downs,
    availability_schedules,
    availability_sizes,
    availability_undo_schedules,
    availability_unready,
    clock_model,
    clock_schedules,
    expected_failures,
    node_model,
    node_schedules,
    stop_judge,
    stop_model,
    stop_schedules,
)
from tests.gate.model.availability_schedules import (
    LONG_LIMIT,
    Action,
    Change,
    DrainSpec,
    Moment,
    Scene,
    WorkloadSpec,
)
from webhook.gate import gathering

pytestmark = pytest.mark.slow

SCHEDULES = int(os.environ.get("USHER_HOLD_SCHEDULES", "300"))
CLOCK_SEEDS = range(math.ceil(SCHEDULES / 3 / clock_schedules.PER_CLUSTER))
JUMP_SEEDS = range(math.ceil(SCHEDULES / 8 / clock_schedules.PER_CLUSTER))
NODE_SEEDS = range(math.ceil(SCHEDULES * 2 / 3 / node_schedules.PER_CLUSTER))
AVAILABILITY_SEEDS = range(math.ceil(SCHEDULES / availability_schedules.PER_CLUSTER))
SURGE_SEEDS = range(math.ceil(SCHEDULES / 6 / availability_schedules.PER_CLUSTER))
TURN_SEEDS = range(math.ceil(SCHEDULES / 8 / availability_schedules.PER_CLUSTER))
OWNER_SEEDS = range(math.ceil(SCHEDULES / 2 / availability_schedules.PER_CLUSTER))
PATIENCE_SEEDS = range(math.ceil(SCHEDULES / 4 / availability_schedules.PER_CLUSTER))
UNDO_SEEDS = PATIENCE_SEEDS
PEER_SEEDS = range(math.ceil(SCHEDULES / 3 / availability_schedules.PER_CLUSTER))
STOP_SEEDS = range(math.ceil(SCHEDULES / 5 / stop_schedules.PER_CLUSTER))
OWNERS = availability_owner_schedules.THEME
PATIENCE = availability_patience_schedules.THEME
PEERS = availability_peer_schedules.THEME
PLACES = availability_place_schedules.THEME
UNDO = availability_undo_schedules.THEME


def availability_model_reports(message, theme="", seeds=AVAILABILITY_SEEDS):
    results = (availability_model.run(seed, theme=theme) for seed in seeds)
    return any(message in each for result in results for each in result.violations)


@pytest.mark.parametrize("seed", CLOCK_SEEDS)
def test_holds_end_at_the_time_that_the_documented_clock_rules_predict(seed):
    assert clock_model.violations(seed) == []


@pytest.mark.parametrize("seed", JUMP_SEEDS)
def test_jump_of_the_api_servers_clock_ends_no_hold_early(seed, request):
    violations = clock_model.violations_under_wrong_date(seed)
    if seed in expected_failures.CLOCK_MODEL:
        expected_failures.CLOCK_MODEL[seed].mark(request, violations)
    assert violations == []


@pytest.mark.parametrize(
    "seed", [30, 175], ids=["pod changes during a call", "jump ends the wait for an age"]
)
def test_policy_whose_clock_starts_sooner_keeps_its_whole_limit(seed):
    assert clock_model.violations_under_wrong_date(seed) == []


@pytest.mark.parametrize("seed", NODE_SEEDS)
def test_every_wait_on_a_node_ends(seed):
    failed = [drain.report() for drain in node_model.drains(seed) if drain.violations()]
    assert not failed, "\n\n".join(failed)


@pytest.mark.parametrize("seed", AVAILABILITY_SEEDS)
def test_workloads_stay_available_and_every_wait_ends(seed):
    result = availability_model.run(seed)
    assert not result.violations, result.report()


@pytest.mark.parametrize("theme", availability_schedules.SURGE_THEMES)
@pytest.mark.parametrize("seed", SURGE_SEEDS)
def test_surge_wastes_no_node_or_pod_and_leaves_no_trace(seed, theme, request):
    result = availability_model.run(seed, theme=theme)
    if theme == "clocks" and seed in expected_failures.CLOCKS_THEME:
        expected_failures.CLOCKS_THEME[seed].mark(request, result.violations)
    assert not result.violations, result.report()


@pytest.mark.parametrize(
    "seed",
    [16, 70, 54],
    ids=["answer during the queue's reads", "answer not yet cached", "surge ends within a round"],
)
def test_one_round_of_calls_starts_one_surge_on_a_node_that_is_not_drained(seed):
    result = availability_model.run(seed, theme="balancer")
    assert not result.violations, result.report()


def test_new_leader_does_not_hold_a_tied_pod_again_that_only_its_pdb_delays():
    result = availability_model.run(152)
    assert not result.violations, result.report()


@pytest.mark.parametrize("watch", ["evictionholds", "evictionrequests"])
def test_slow_drain_surges_a_pod_whose_first_call_the_controller_saw_late(watch):
    web = availability_schedules.WorkloadSpec("web", "Deployment", ("node-0",), at_most=240)
    drain = availability_schedules.DrainSpec("node-0")
    lag = Lag(CONTROLLER, watch, BEGIN - 5, BEGIN + 100)
    scene = availability_schedules.Scene((web,), (drain,), period=300, lag=lag)
    result = availability_model.run(1, scene)
    assert not result.violations, result.report()
    assert not result.cluster.workloads["web"].outages, result.report()


def test_replacement_that_becomes_ready_at_the_time_limit_is_kept():
    result = availability_model.run(18, theme="rollouts")
    assert not result.violations, result.report()


@pytest.mark.parametrize("theme", availability_schedules.TURN_THEMES)
@pytest.mark.parametrize("seed", TURN_SEEDS)
def test_turns_hold_under_late_caches_passing_pdbs_and_local_volumes(seed, theme):
    result = availability_model.run(seed, theme=theme)
    assert not result.violations, result.report()


@pytest.mark.parametrize("seed", OWNER_SEEDS)
def test_whole_workload_spares_a_pod_whatever_its_owner_does(seed):
    result = availability_model.run(seed, theme=OWNERS)
    assert not result.violations, result.report()


@pytest.mark.parametrize("seed", OWNER_SEEDS)
def test_places_stay_taken_whatever_delays_a_replacement(seed):
    result = availability_model.run(seed, theme=PLACES)
    assert not result.violations, result.report()


@pytest.mark.parametrize("seed", PATIENCE_SEEDS)
def test_no_workload_goes_down_that_waiting_would_have_saved(seed):
    result = availability_model.run(seed, theme=PATIENCE)
    assert not result.violations, result.report()


@pytest.mark.parametrize("seed", UNDO_SEEDS)
def test_undoing_a_surge_in_a_rollout_costs_no_working_pod(seed):
    result = availability_model.run(seed, theme=UNDO)
    assert not result.violations, result.report()


@pytest.mark.parametrize("seed", PEER_SEEDS)
def test_pods_that_the_drain_may_have_made_unready_do_not_go_together(seed):
    result = availability_model.run(seed, theme=PEERS)
    assert not result.violations, result.report()


@pytest.mark.parametrize("seed", STOP_SEEDS)
def test_stop_costs_no_more_availability_than_running_on(seed):
    result = stop_model.run(seed)
    assert not result.violations, result.report()


def test_model_check_fails_if_a_clock_outlasts_its_replacement(monkeypatch):
    monkeypatch.setattr(StoppedCommands, "find_pods", lambda *_: ())
    monkeypatch.setattr(review, "_without_idle_availability_clocks", lambda hold, *_: hold)
    scene = stop_schedules.scene_of(stop_schedules.only_pod(startup=35))
    violations = stop_model.run(0, scene, stop_schedules.Stop(10, 100)).violations
    assert any(stop_judge.LONGER_OUTAGE in each for each in violations)


def test_model_check_fails_if_surge_ignores_the_split_of_a_scale_down(monkeypatch):
    monkeypatch.setattr(surge_plan, "lowest_safe_replicas", lambda _, wanted: wanted)
    assert availability_model_reports(availability_scale_downs.BELOW_MINIMUM, UNDO, UNDO_SEEDS)


def test_model_check_fails_if_surge_keeps_its_replica_in_every_rollout(monkeypatch):
    monkeypatch.setattr(surge_rollouts, "_keeps_minimum", lambda *_: False)
    assert availability_model_reports(availability_costs.TRACE, UNDO, UNDO_SEEDS)


def test_model_check_fails_if_every_unready_pod_goes_at_once(monkeypatch):
    monkeypatch.setattr(pod_view, "may_be_unready_from_drain", lambda *_: False)
    assert availability_model_reports(availability_places.TOO_MANY, PEERS, PEER_SEEDS)


def test_model_check_fails_if_a_pod_that_broke_before_the_drain_is_held(monkeypatch):
    monkeypatch.setattr(pod_view, "may_be_unready_from_drain", lambda *_: True)
    assert availability_model_reports(availability_unready.NOT_AT_ONCE, PEERS, PEER_SEEDS)


def test_model_check_fails_if_no_controller_is_prompted(monkeypatch):
    monkeypatch.setattr(Prompts, "_prompt", AsyncMock())
    assert availability_model_reports(availability_patience.NOT_RETRIED, PATIENCE, (2, 5, 8))


def test_model_check_fails_if_a_single_replica_is_left_to_its_pdb(monkeypatch):
    for module in (availability_add_on, uncached_pdbs):
        monkeypatch.setattr(module, "may_leave_to_pdb", lambda *_, **__: True)
    assert availability_model_reports(availability_judges.EARLY, PATIENCE, (1, 4, 7))


def test_model_check_fails_if_a_turn_records_no_size(monkeypatch):
    monkeypatch.setattr(Sizes, "to_regain", 0)
    monkeypatch.setattr(OwnerSizes, "can_ask", lambda *_: False)
    assert availability_model_reports(availability_places.TOO_MANY, PLACES)


def test_model_check_fails_if_no_owner_is_asked_before_an_only_pod_goes(monkeypatch):
    monkeypatch.setattr(OwnerSizes, "read_for_last_pod", AsyncMock(return_value=None))
    assert availability_model_reports(availability_places.LAST_READY, PLACES, range(100))


def test_model_check_fails_if_surge_hands_over_the_last_pod_of_several(monkeypatch):
    monkeypatch.setattr(SurgeReconciler, "_leave_to_turns", AsyncMock(return_value=False))
    monkeypatch.setattr(PodStates, "note_size", lambda *_: None)
    quota = Change(Moment.ANY_TIME, -10, Action.QUOTA, 0, 210)
    changes = quota, Change(Moment.SURGE, 1, Action.SCALE, 3)
    web = WorkloadSpec(
        "web", "Deployment", ("node-0",), LONG_LIMIT, changes=changes, lists_surge=True
    )
    violations = availability_model.run(0, Scene((web,), (DrainSpec("node-0"),))).violations
    assert any(availability_places.LAST_READY in each for each in violations)


def test_model_check_fails_if_no_pod_changes_after_a_failed_surge(monkeypatch):
    monkeypatch.setattr(surge_plan, "keep_pod_for_recount", lambda _, after, *__: (after, None))
    assert availability_model_reports(availability_costs.MISCOUNTED, PLACES, range(100))


def test_model_takes_no_other_ordinal_for_the_replacement_of_a_pod_that_a_rollout_deleted():
    result = availability_model.run(170, theme=OWNERS)
    assert not result.violations, result.report()


def test_model_check_fails_if_no_owner_is_asked_for_its_size(monkeypatch):
    monkeypatch.setattr(OwnerSizes, "follow", AsyncMock(return_value=None))
    assert availability_model_reports(availability_sizes.STALLED, OWNERS, OWNER_SEEDS)


def test_model_check_fails_if_every_missing_pod_counts_as_scaled_away(monkeypatch):
    monkeypatch.setattr(OwnerSizes, "answer", lambda *_: 0)
    assert availability_model_reports(availability_judges.EARLY, OWNERS, OWNER_SEEDS)


def test_model_check_fails_if_a_turn_rests_on_the_pod_cache(monkeypatch):
    slow = WorkloadSpec("slow", "StatefulSet", ("node-0",) * 3, at_most=240, startup=100)
    frozen = Lag(CONTROLLER, "pods", BEGIN - 5, BEGIN + 150, math.inf)
    scene = Scene((slow,), (DrainSpec("node-0"),), lag=frozen)
    assert availability_model.run(0, scene).violations == []

    monkeypatch.setattr(workload_pass, "needs_fresh_facts", lambda *_: False)
    violations = availability_model.run(0, scene).violations
    assert any(availability_judges.EARLY in each for each in violations)


def test_model_check_fails_if_the_gate_leaves_a_pod_to_a_deleted_pdb(monkeypatch):
    monkeypatch.setattr(gathering, "rests_on_pdb", lambda *_: False)
    assert availability_model_reports(availability_judges.EARLY, "pdbs", (5, 6, 8))


def test_model_check_fails_if_a_pod_on_a_local_volume_goes_first(monkeypatch):
    monkeypatch.setattr(ties.TiedPods, "__contains__", lambda *_: False)
    seeds = AVAILABILITY_SEEDS
    assert availability_model_reports(availability_downtime.AWAY, "standbys", seeds)


def test_model_check_fails_if_surge_does_not_annotate_replaced_pods_for_the_autoscaler(monkeypatch):
    monkeypatch.setattr(marker, "plan_mark", lambda *_: None)
    assert availability_model_reports(availability_costs.MORE_NODES, "autoscaler")


def test_model_check_fails_if_surge_sends_no_dry_run(monkeypatch):
    monkeypatch.setattr(RemovalChecker, "ask_admission", AsyncMock(return_value=False))
    assert availability_model_reports(availability_consent.BANNED, "bans")


def test_model_check_fails_if_surge_waits_for_a_denied_deletion(monkeypatch):
    monkeypatch.setattr(RemovalChecker, "check_scale_down", lambda *_: None)
    assert availability_model_reports(availability_consent.STUCK, "bans")


def test_model_check_fails_if_surge_replaces_every_pod_that_a_caller_tries(monkeypatch):
    monkeypatch.setattr(SurgeLimiter, "line", lambda *_: NO_LINE)
    assert availability_model_reports(availability_consent.UNWANTED, "balancer")


def test_model_check_fails_if_the_wait_for_another_surge_counts_toward_the_limit(monkeypatch):
    monkeypatch.setattr(SurgeLimiter, "reset_clocks", AsyncMock())
    assert availability_model_reports(availability_consent.NEEDLESS_OUTAGE, "balancer")


def test_model_check_fails_if_the_wait_for_the_next_call_counts_toward_the_limit(monkeypatch):
    monkeypatch.setattr(product_availability, "_without_wait_for_call", lambda hold, *_: hold)
    assert availability_model_reports(availability_consent.NEEDLESS_OUTAGE, "late")


def test_model_check_fails_if_a_clock_jump_counts_toward_a_limit(monkeypatch):
    monkeypatch.setattr(phases, "without_time_before", lambda clocks, _: clocks)
    # About one seed in ten shows the fault, and each further request of Usher changes which.
    violations = map(clock_model.violations_under_wrong_date, range(30, 100))
    assert any("released early" in str(each) for each in violations)


def test_model_check_fails_if_a_taint_does_not_count_as_a_cordon(monkeypatch):
    monkeypatch.setattr(NodeState, "repelling_taints", lambda *_: [])
    assert availability_model_reports(availability_judges.NOT_LAST, "taints")


def test_model_check_fails_if_a_pod_is_left_to_a_shared_pdb(monkeypatch):
    monkeypatch.setattr(SharedPdbs, "is_shared", AsyncMock(return_value=False))
    assert availability_model_reports(availability_judges.EARLY, "shared")


def test_model_notices_if_surge_gives_up_a_ready_replacement(monkeypatch):
    monkeypatch.setattr(Deployment, "is_rolling_out", False)
    monkeypatch.setattr(surge_plan, "keep_starting_replacements", lambda _, after, *__: after)
    assert availability_model_reports(availability_costs.LOST_REPLACEMENT, "rollouts")


def test_model_check_fails_if_one_pod_too_many_gets_a_turn(monkeypatch):
    allowed = availability_plan.free_places
    monkeypatch.setattr(availability_plan, "free_places", lambda *counts: allowed(*counts) + 1)
    assert availability_model_reports(availability_judges.EARLY)


@pytest.mark.parametrize("message", [availability_downtime.WORSE, availability_judges.NOT_LAST])
def test_model_check_fails_if_no_pod_is_held_to_be_evicted_last(monkeypatch, message):
    monkeypatch.setattr(availability_add_on, "plan_last_place", lambda *_, **__: None)
    assert availability_model_reports(message)


def test_model_check_fails_if_the_clock_runs_while_the_workload_can_spare_a_pod(monkeypatch):
    monkeypatch.setattr(product_availability, "_BRIEF_ROOM", timedelta.max)
    # Few scenes resume a drain at the right moment. This one does, depending on the latencies.
    scene = availability_schedules.draw(75)
    violations = (availability_model.run(seed, scene).violations for seed in range(12))
    assert any(availability_judges.SKIPPED_TURN in str(each) for each in violations)


def test_model_check_fails_if_a_broken_pod_blocks_other_replicas_too_long(monkeypatch):
    monkeypatch.setattr(availability_plan.Applicant, "has_waited_half", lambda *_: False)
    assert availability_model_reports(availability_judges.BLOCKED_BY_BROKEN_POD)


def test_model_check_fails_if_a_stuck_rollout_counts_as_an_unavailable_pod(monkeypatch):
    monkeypatch.setattr(availability_plan, "_stuck_pods", lambda *_: set())
    monkeypatch.setattr(Sizes, "wanted", Sizes.expected)
    monkeypatch.setattr(Sizes, "rests_on_scale", False)
    assert availability_model_reports(availability_judges.BLOCKED_BY_ROLLOUT)


def test_model_check_fails_if_every_hold_time_limit_is_doubled(monkeypatch):
    at_most = PolicyWait.at_most.fget
    monkeypatch.setattr(PolicyWait, "at_most", property(lambda wait: 2 * at_most(wait)))
    assert any(map(clock_model.violations, CLOCK_SEEDS))
    assert any(map(node_model.violations, NODE_SEEDS))


@pytest.mark.parametrize(
    ("name", "value"),
    [("met_policies", lambda _: {}), ("LONGEST_SILENCE", timedelta(days=365))],
    ids=["met", "silent"],
)
def test_model_check_fails_if_a_clock_is_never_reset(monkeypatch, name, value):
    monkeypatch.setattr(product_clock, name, value)
    assert any(map(clock_model.violations, CLOCK_SEEDS))
