"""``usher check`` shows a workload as held if ``keepAvailable`` is certain to delay a pod."""

import pytest
from msgspec.structs import replace

from cli.connection.leadership import Leadership
from cli.forecast.report.building import build_report
from tests.builders.forecast_objects import deployment
from tests.cli.check.scenes.outages import unready, with_settings
from tools.generate.check_scene import cluster, node, pdb, pod, policy
from tools.generate.status_scene import LEASE

WEB, DB = "shop/Deployment/web", "shop/StatefulSet/db"
KEPT = [policy(each, wait={"atMost": "10m", "keepAvailable": True}) for each in (WEB, DB)]
NODES = [node(f"node-{number}") for number in range(1, 10)]


def outcomes(*objects, nodes=(), **facts):
    report = build_report(cluster(*NODES, *KEPT, *objects, **facts), nodes)
    return [each.outcome for each in report.workloads]


def replicas(*nodes, workload=WEB):
    return [pod(workload, number, node=f"node-{each}") for number, each in enumerate(nodes)]


def test_only_pod_is_held_if_surge_replaces_it():
    assert outcomes(pod(WEB)) == ["held"]
    assert outcomes(pod(WEB), **deployment(strategy={"type": "Recreate"})) == ["evicted"]
    assert outcomes(pod(DB)) == ["evicted"]


@pytest.mark.parametrize(
    ("nodes", "outcome"),
    [
        ((1, 1), "held"),
        ((1, 2), "evicted"),
        ((1, 1, 2, 3), "held"),
        ((1, 1, 2, 3, 4), "evicted"),
        ((1, 1, 1, 2, 3), "held"),
    ],
)
def test_workload_is_held_if_a_node_has_more_pods_than_it_can_spare(nodes, outcome):
    assert outcomes(*replicas(*nodes)) == [outcome]
    assert outcomes(*replicas(*nodes, workload=DB)) == [outcome]


def test_only_the_node_with_too_many_pods_is_held():
    report = build_report(cluster(*NODES, *KEPT, *replicas(1, 1, 2)))
    assert [each.outcome for each in report.nodes] == ["held", "evicted"]


def test_selected_nodes_count_as_one_drain():
    assert outcomes(*replicas(1, 2), nodes=["node-1", "node-2"]) == ["held"]
    assert outcomes(*replicas(1, 2), nodes=["node-1"]) == ["evicted"]


def test_unready_pod_takes_the_free_place_unless_it_is_an_extra_pod_of_a_rollout():
    *ready, last = replicas(1, 2, 3)
    assert outcomes(*ready, unready(last), **deployment(replicas=3)) == ["held"]
    assert outcomes(*ready, unready(last), **deployment(replicas=2)) == ["evicted"]


def test_extra_pod_of_a_rollout_takes_no_place_without_surge_either():
    *ready, last = replicas(1, 2, 3)
    state = cluster(*NODES, *KEPT, *ready, unready(last), **deployment(replicas=2))
    (workload,) = build_report(with_settings(state, has_surge=False)).workloads
    assert workload.outcome == "evicted"


def test_pods_that_are_left_to_their_pdb_are_not_held():
    assert outcomes(*replicas(1, 1), pdb(WEB, healthy=2, desired=1)) == ["evicted"]


@pytest.mark.parametrize(
    ("setting", "expected"), [({"maxUnavailable": 1}, 1), ({"minAvailable": 0}, 2)]
)
def test_pdb_that_keeps_no_pod_changes_nothing_for_a_single_replica_in_a_rollout(setting, expected):
    owner = {"kind": "ReplicaSet", "name": "web-new", "controller": True}
    labels = {"app": "web", "pod-template-hash": "new"}
    pods = pod(WEB), unready(pod(WEB, 1, node="node-2", ownerReferences=[owner], labels=labels))
    budget = pdb(WEB, healthy=1, desired=0, **setting)
    budget = replace(budget, status=replace(budget.status, expected_pods=expected))
    alone, with_pdb = (
        build_report(cluster(*NODES, *KEPT, *pods, *pdbs, **deployment(replicas=1)))
        for pdbs in ([], [budget])
    )
    assert [each.outcome for each in with_pdb.workloads] == ["held"]
    assert with_pdb.verdict == alone.verdict


def test_pod_that_goes_last_is_held_as_long_as_its_neighbor_is():
    assert outcomes(pod(WEB), pod(DB)) == ["held", "held"]
    assert outcomes(pod(WEB), pod(DB, node="node-2")) == ["held", "evicted"]
    assert outcomes(*replicas(1, 2), pod(DB)) == ["evicted", "evicted"]


def test_no_pod_gets_a_turn_without_a_leader():
    assert outcomes(*replicas(1, 2), leadership=Leadership(LEASE)) == ["held"]
