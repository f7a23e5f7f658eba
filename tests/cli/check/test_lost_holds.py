"""``usher check`` notes protected pods that Usher cannot keep on their node."""

import pytest

from cli.forecast.findings.lost_holds import WITHOUT_USHER
from cli.forecast.report.building import build_report
from tests.examples.shell import page
from tools.generate.check_scene import cluster, node, pod, policy
from tools.generate.rendering import render
from tools.generate.status_scene import FAILOVER

JOB = "ci/Job/train"
HOLDS_JOB = policy(JOB, wait={"atMost": "4h"})
KARPENTER = {"karpenter.sh/nodepool": "default"}
TAINT = "karpenter.sh/disrupted"


def notes(*objects, other_nodes=("spare",)):
    report = build_report(cluster(*objects, *map(node, other_nodes)))
    assert not report.problems
    return [note.name for note in report.notes]


@pytest.mark.parametrize(
    ("key", "spot", "other"),
    [
        ("karpenter.sh/capacity-type", "spot", "on-demand"),
        ("eks.amazonaws.com/capacityType", "SPOT", "ON_DEMAND"),
        ("cloud.google.com/gke-spot", "true", "false"),
        ("cloud.google.com/gke-preemptible", "true", "false"),
        ("kubernetes.azure.com/priority", "spot", "regular"),
        ("kubernetes.azure.com/scalesetpriority", "spot", "regular"),
    ],
)
def test_check_notes_a_protected_pod_on_a_spot_node(key, spot, other):
    assert notes(node("node-1", {key: spot}), pod(JOB), HOLDS_JOB) == ["spot-node"]
    assert notes(node("node-1", {key: spot}), pod(JOB, 0, FAILOVER)) == ["spot-node"]
    assert notes(node("node-1", {key: spot}), pod(JOB)) == []
    assert notes(node("node-1", {key: other}), pod(JOB), HOLDS_JOB) == []


@pytest.mark.parametrize(
    ("labels", "spec", "is_skipped"),
    [
        (KARPENTER, {"tolerations": [{"operator": "Exists"}]}, True),
        (KARPENTER, {"tolerations": [{"key": TAINT, "effect": "NoSchedule"}]}, True),
        (KARPENTER, {"tolerations": [{"operator": "Exists", "effect": "NoExecute"}]}, False),
        (KARPENTER, {"tolerations": [{"key": "gpu", "operator": "Exists"}]}, False),
        ({}, {"tolerations": [{"operator": "Exists"}]}, False),
        ({}, {"priority": -11}, True),
        ({}, {"priority": -10}, False),
        (KARPENTER, {"priority": -11}, False),
    ],
)
def test_check_notes_a_protected_pod_that_an_autoscaler_would_not_evict(labels, spec, is_skipped):
    objects = node("node-1", labels), pod(JOB, spec=spec)
    assert notes(*objects, HOLDS_JOB) == (["never-evicted"] if is_skipped else [])
    assert notes(*objects) == []


def test_check_notes_a_held_pod_that_shares_the_clusters_only_node_with_usher():
    leadership = cluster().leadership
    name = leadership.leader.partition("_")[0]
    usher = pod(f"{leadership.lease.namespace}/Deployment/usher", name=name)
    only = node("node-1")
    assert "only-node" in notes(only, usher, pod(JOB), HOLDS_JOB, other_nodes=())
    assert "only-node" not in notes(only, usher, pod(JOB), HOLDS_JOB)
    assert "only-node" not in notes(only, usher, pod(JOB), other_nodes=())
    assert "only-node" not in notes(only, pod(JOB), HOLDS_JOB, other_nodes=())


@pytest.mark.e2e
@pytest.mark.parametrize("topology", ["sidecar", "separate"])
def test_documented_pod_selector_leaves_out_all_of_ushers_pods(topology):
    assert WITHOUT_USHER in page("limits-and-support.md")
    key, _, value = WITHOUT_USHER.partition("!=")
    deployments = render({"topology": topology}).all("Deployment")
    assert {each["spec"]["template"]["metadata"]["labels"][key] for each in deployments} == {value}
