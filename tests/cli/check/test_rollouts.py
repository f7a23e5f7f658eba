"""The note about a rollout that can delete a workload's only ready pod during a drain."""

import pytest
from msgspec.structs import replace

from cli.forecast.report.building import build_report
from drain.objects.workload import Workload, WorkloadSpec
from rules.model.api import ObjectMeta
from tools.generate.check_scene import cluster, node, pod, policy

WEB = "shop/Deployment/web"
KEEP = policy(WEB, wait={"atMost": "10m", "keepAvailable": True})


def starting_pod(template, phase="Pending"):
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": f"web-{template}"}
    labels = {"app": "web", "pod-template-hash": template}
    new = pod(WEB, 9, node="node-2", labels=labels, ownerReferences=[owner | {"controller": True}])
    return replace(new, status=replace(new.status, phase=phase, conditions=()))


def named(*objects, nodes=("node-2",), min_ready_seconds=0):
    metadata = ObjectMeta(name="web", namespace="shop")
    deployment = Workload(metadata, WorkloadSpec(min_ready_seconds=min_ready_seconds))
    state = cluster(*map(node, ("node-1", "node-2", "node-3")), *objects, deployments=[deployment])
    notes = build_report(state, nodes).notes
    return [name for note in notes if note.name == "unfinished-rollout" for name in note.subjects]


@pytest.mark.parametrize("phase", ["Pending", "Running"])
@pytest.mark.parametrize("nodes", [(), ("node-2",), ("node-1", "node-2")])
def test_single_replica_whose_successor_starts_on_a_drained_node_is_named(phase, nodes):
    assert named(KEEP, pod(WEB), starting_pod("v2", phase), nodes=nodes) == [WEB]


@pytest.mark.parametrize(("seconds", "wanted"), [(14, [WEB]), (15, [])])
def test_min_ready_seconds_must_outlast_an_eviction(seconds, wanted):
    assert named(KEEP, pod(WEB), starting_pod("v2"), min_ready_seconds=seconds) == wanted


def test_successor_on_a_node_that_stays_is_safe():
    assert named(KEEP, pod(WEB), starting_pod("v2"), nodes=("node-1",)) == []


@pytest.mark.parametrize(
    "objects",
    [
        pytest.param((KEEP, pod(WEB), starting_pod("5f7c")), id="no rollout"),
        pytest.param((KEEP, pod(WEB), pod(WEB, 1), starting_pod("v2")), id="two ready pods"),
        pytest.param((KEEP, starting_pod("v2", "Running")), id="down already"),
        pytest.param((pod(WEB), starting_pod("v2")), id="no policy"),
    ],
)
def test_other_workloads_with_a_starting_pod_are_not_named(objects):
    assert named(*objects) == []
