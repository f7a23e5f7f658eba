"""The forecast knows which pods go last, which stay down, and which are replicas."""

from datetime import timedelta

import pytest

from cli.forecast.objects.hold_storage import HoldStorage
from cli.forecast.prediction.replicas import Rollout, active_revisions, has_release_in_progress
from cli.forecast.preflight.order import with_last_places
from cli.forecast.preflight.predicted_protection import with_workload_sizes
from cli.forecast.preflight.results import check_pod
from cli.forecast.report.building import build_report
from rules.model.decode import decode_model
from tests.builders.forecast_objects import deployment
from tests.cli.check.scenes.outages import DB, DNS, KEEP, NODES, WEB, pair, remedies, unready
from tests.cli.check.scenes.platforms import CRITICAL, EKS, GKE, KARPENTER, findings
from tools.generate.check_scene import HOSTNAME, cluster, node, pdb, pod, policy
from tools.generate.status_scene import FAILOVER

JOB, SHOP = "shop/Job/export", "shop/Rollout/shop"
HOLD = policy(JOB, wait={"atMost": "4h"})
KEPT = [policy(each, wait=KEEP) for each in (DB, WEB, DNS, SHOP)]
PINNED = {"nodeSelector": {HOSTNAME: "node-1"}}
PICKY = {"nodeSelector": {"disk": "ssd"}}
LAST = "must go down, and first waits up to 4h for pod shop/export-0"
NEVER = {"restartPolicy": "Never"}


def notes(state, name, nodes=()):
    return [each for each in build_report(state, nodes).notes if each.name == name]


def owned_by(kind, name):
    return [{"apiVersion": "apps/v1", "kind": kind, "name": name, "controller": True}]


def revision(name, number=0, **options):
    labels = {"app": "shop", "rollouts-pod-template-hash": name}
    owners = owned_by("ReplicaSet", f"shop-{name}")
    return pod(SHOP, name=f"{name}-{number}", labels=labels, ownerReferences=owners, **options)


def rollout(**status):
    document = {"metadata": {"namespace": "shop", "name": "shop"}, "status": status}
    return {"active_revisions": active_revisions([decode_model(Rollout, document)])}


BLUE_IS_ACTIVE = rollout(blueGreen={"activeSelector": "blue"})


@pytest.mark.parametrize(
    ("pods", "facts"),
    [
        ([pod(DB)], {}),
        ([pod(DB, spec=PINNED)], {}),
        ([pod(DB, n, spec=PINNED) for n in range(2)], {}),
        ([pod(DB), unready(pod(DB, 1, node="node-2"))], {}),
        ([pod(WEB, spec=PINNED)], {}),
        ([pod(WEB)], deployment(strategy={"type": "Recreate"})),
    ],
)
def test_pod_evicted_last_is_shown_with_the_time_limit_of_the_held_pod_it_waits_for(pods, facts):
    state = cluster(*NODES, *pods, pod(JOB), HOLD, *KEPT, **facts)
    report = build_report(state)
    assert {(w.outcome, w.longest_hold) for w in report.workloads} == {("held", timedelta(hours=4))}
    assert report.nodes[0].causes == (JOB,)
    assert [each.message for each in notes(state, "goes-last")] == [LAST]
    assert notes(state, "kept-down") == []


@pytest.mark.parametrize(
    "objects",
    [
        pytest.param([pod(DB), pod(JOB, node="node-2"), HOLD], id="hold on another node"),
        pytest.param([pod(DB), pod(JOB, 0, FAILOVER)], id="responder"),
        pytest.param([pod(DB), pod(JOB), pdb(JOB, 1, 1)], id="PDB"),
        pytest.param([pod(DB), pod(WEB)], id="both go down"),
        pytest.param([*pair(DB), pod(JOB), HOLD], id="second replica"),
        pytest.param([pod(DB, spec=NEVER), pod(JOB), HOLD], id="runs to completion"),
    ],
)
def test_pod_is_not_reported_as_evicted_last_unless_a_policy_holds_another_pod_on_its_node(objects):
    assert notes(cluster(*NODES, *objects, *KEPT, **deployment(paused=True)), "goes-last") == []


@pytest.mark.parametrize(
    "others",
    [
        [pod(DB, 1, node="node-2")],
        [pod(DB, 1, node="node-2"), pdb(DB, 2, 1)],
        [pod(DB, 1, spec=PINNED), pdb(DB, 2, 0)],
    ],
)
def test_replica_that_can_return_only_to_its_node_goes_last(others):
    state = cluster(*NODES, pod(DB, spec=PINNED), *others, pod(JOB), HOLD, *KEPT)
    (note,) = notes(state, "goes-last")
    assert note.message == LAST.replace("must go down", "can return only to its node")
    assert notes(state, "kept-down") == []


def test_replicas_of_two_workloads_that_fit_only_their_node_do_not_wait_for_each_other():
    pods = [each for w in (DB, WEB) for each in (pod(w, spec=PINNED), pod(w, 1, node="node-2"))]
    assert notes(cluster(*NODES, *pods, *KEPT), "goes-last", ("node-1",)) == []


@pytest.mark.parametrize(
    ("objects", "facts", "cause"),
    [
        ([pod(DB, spec=PICKY), pod(DB, 1, spec=PICKY), pdb(DB, 2, 0)], {}, "its PDB"),
        ([revision("blue", spec=PICKY), revision("green")], BLUE_IS_ACTIVE, "preview"),
    ],
)
def test_check_notes_the_downtime_of_an_untied_pod_that_fits_no_other_node(objects, facts, cause):
    nodes = node("node-1", PICKY["nodeSelector"]), node("node-2")
    state = cluster(*nodes, *objects, pod(JOB), HOLD, *KEPT, **facts)
    (note,) = notes(state, "kept-down")
    assert cause in note.message
    assert notes(state, "goes-last") == []


def test_preflight_says_a_pod_waits_for_another_only_if_the_drain_evicts_that_one_too():
    state = cluster(pod(DB), pod(JOB), HOLD, *KEPT)
    context = with_workload_sizes(state.context, state.pods)
    results = [check_pod(each, context) for each in state.pods]
    last, job = with_last_places(results, context)
    assert ([each.text for each in last.remarks], last.total_timeout) == ([LAST], job.total_timeout)
    assert with_last_places(results[:1], context) == results[:1]


def test_check_picks_the_same_pod_to_wait_for_as_the_controller_when_time_limits_tie():
    jobs = ("shop/Job/export", "shop-eu/Job/export")
    holds = [policy(each, wait={"atMost": "4h"}) for each in jobs]
    (note,) = notes(cluster(pod(DB), *map(pod, jobs), *holds, *KEPT), "goes-last")
    assert note.message == LAST


def test_remedy_for_an_overlong_hold_names_the_other_pod_that_is_waited_for():
    report = build_report(cluster(pod(DB), pod(JOB), HOLD, *KEPT), limit=timedelta(hours=1))
    (problem,) = (each for each in report.problems if DB in each.message)
    assert problem.remedy.startswith("lower the wait.atMost of pod shop/export-0,")


@pytest.mark.parametrize(
    ("objects", "facts", "cause"),
    [
        ([pod(DB, spec=PINNED)], {}, "no keepAvailable policy selects it"),
        ([pod(DNS, spec=PINNED), *KEPT], {}, "the gate skips its namespace"),
        ([unready(pod(DB, spec=PINNED)), *KEPT], {}, "holds no unready pod"),
        ([unready(pod(DB, spec=PINNED)), pod(DB, 1, node="node-2"), *KEPT], {}, "no unready pod"),
        ([pod(DB, spec=PINNED), *KEPT], {"hold_storage": HoldStorage(is_outdated=True)}, "CRD"),
    ],
)
@pytest.mark.parametrize("nodes", [(), ("node-1",)])
def test_check_notes_the_downtime_of_a_node_bound_pod_that_cannot_be_evicted_last(
    objects, facts, cause, nodes
):
    state = cluster(*NODES, *objects, pod(JOB), HOLD, **facts)
    (note,) = notes(state, "kept-down", nodes)
    assert f"stays down for up to 4h while Usher holds {JOB}" in note.message
    assert cause in note.message
    assert notes(state, "goes-last", nodes) == []
    assert notes(cluster(*NODES, *objects, pod(JOB), **facts), "kept-down", nodes) == []


@pytest.mark.parametrize(
    "objects",
    [
        [pod(DB)],
        [pod(DB, spec=PINNED), pod(DB, 1, node="node-2")],
        [pod(DB, spec=PINNED), pdb(DB, 1, 1)],
        [pod(DB, spec=PINNED), policy(DB, wait={"atMost": "4h"})],
    ],
)
def test_check_notes_no_downtime_for_a_workload_that_can_move_or_stays_up(objects):
    assert notes(cluster(*NODES, *objects, pod(JOB), HOLD), "kept-down") == []


def test_check_notes_the_downtime_of_a_pod_that_karpenter_evicts_before_a_held_pod():
    nodes = node("node-1", KARPENTER["labels"]), node("node-2")
    state = cluster(*nodes, pod(DB, spec=PINNED), pod(JOB, spec=CRITICAL), HOLD, *KEPT)
    (note,) = notes(state, "kept-down")
    assert note.message.endswith("because Karpenter evicts it in an earlier group")
    assert notes(state, "goes-last") == []


@pytest.mark.parametrize(("platform", "gives_up"), [(EKS, True), (GKE, False)])
def test_check_warns_if_the_platforms_drain_timeout_is_shorter_than_the_hold_time_limit(
    platform, gives_up
):
    (note,) = findings(platform, pod(WEB), policy(WEB, wait=KEEP | {"atMost": "2h"}))
    assert (note.name, "every attempt" in note.message) == ("platform-limit", gives_up)
    assert findings(platform, pod(WEB), policy(WEB, wait=KEEP)) == []


@pytest.mark.parametrize(
    ("pods", "blue_green"),
    [
        ([revision("blue"), revision("green", node="node-3")], ["replica"]),
        ([revision("blue"), revision("green")], ["replica"]),
        ([revision("blue", node="node-3"), revision("green")], []),
        ([revision("blue"), revision("blue", 1), revision("green")], []),
    ],
)
def test_canary_pod_counts_as_a_replica_and_a_preview_pod_does_not(pods, blue_green):
    assert (has_release_in_progress(pods), has_release_in_progress(pods[:1])) == (True, False)
    assert remedies(cluster(*NODES, *pods, *KEPT, **BLUE_IS_ACTIVE)) == blue_green
    assert remedies(cluster(*NODES, *pods, *KEPT, **rollout(blueGreen={}))) == []


def test_worker_pods_of_a_deployment_do_not_count_as_its_replicas():
    worker = pod(WEB, 1, node="node-3", spec=NEVER, ownerReferences=owned_by("Deployment", "web"))
    assert remedies(cluster(*NODES, pod(WEB), worker)) == ["policy"]


def test_workflow_step_has_no_outage_and_needs_no_replica():
    step = "shop/Workflow/build"
    assert remedies(cluster(*NODES, pod(step, spec=NEVER))) == []
    (problem,) = build_report(cluster(pod(step, spec=NEVER), pdb(step, 1, 1))).problems
    assert ("replicas" in problem.remedy, "wait.atMost" in problem.remedy) == (False, True)


@pytest.mark.parametrize("is_degraded", [False, True])
def test_only_pod_waits_for_tied_replicas_if_an_unready_replica_takes_their_place(is_degraded):
    tied = [pod(DB, number, spec=PINNED) for number in range(2)]
    *others, last = (pod(DB, number, node="node-2") for number in range(2, 6))
    last = unready(last) if is_degraded else last
    state = cluster(*NODES, *tied, *others, last, pod(SHOP), *KEPT)
    assert any(SHOP in each.subjects for each in notes(state, "goes-last")) is is_degraded
