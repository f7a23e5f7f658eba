"""The commands that scripts run on a cluster exit as they did in the last release."""

import json

import pytest

from rules.model.api import RESPONDERS_ANNOTATION
from tests.chart.registration import grant
from tests.cli.check.bed import VALUES, Workload, started, without_usher
from tests.compat.exit_codes import (
    Difference,
    differences,
    exit_codes,
    expected,
    is_announced,
)
from tests.e2e.waiting import eventually
from tests.gate.scene import FIRST
from tools import ROOT

pytestmark = [pytest.mark.e2e, pytest.mark.exhaustive]

DIFFERENCES: list[Difference] = []


def with_denied_replacement(workload):
    """Give a ReplicaSet a reserved priority, as was possible before Usher was installed."""
    workload.deploy().patch(workload.path("deployments", "web"), {"spec": {"paused": True}})
    path = f"/apis/apps/v1/namespaces/{workload.namespace}/replicasets"
    (replica_set,) = workload.call("GET", path).body["items"]
    annotations = {RESPONDERS_ANNOTATION: json.dumps([{"name": FIRST, "priority": 500}])}
    change = {"spec": {"template": {"metadata": {"annotations": annotations}}}}
    workload.patch(f"{path}/{replica_set['metadata']['name']}", change)
    return workload


def with_unchecked_replacement(workload):
    """Give a template another scheduler. Its PDB waits for the first of two replacements."""
    workload.deploy(replicas=2).budget(minAvailable=1)
    change = {"spec": {"template": {"spec": {"schedulerName": "volcano"}}}}
    workload.patch(workload.path("deployments", "web"), change)

    def has_rolled_out():
        schedulers = [pod["spec"]["schedulerName"] for pod in workload.list("pods")]
        budget = workload.get("poddisruptionbudgets", "web")["status"]
        return (schedulers, budget["disruptionsAllowed"]) == (["volcano"] * 2, 1)

    eventually(has_rolled_out, "both pods name the scheduler")
    workload.originals = {pod["metadata"]["name"] for pod in workload.list("pods")}
    return workload


@pytest.fixture(scope="module")
def commands(tmp_path_factory):
    with without_usher() as cluster:
        cluster.install_definitions()
        grant(cluster, VALUES)
        denied = with_denied_replacement(Workload(cluster))
        with started(cluster, tmp_path_factory.mktemp("usher")):
            workloads = {
                "unprotected": Workload(cluster).deploy(),
                "held": Workload(cluster).deploy().policy(wait={"atMost": "5m"}),
                "closed PDB": Workload(cluster).deploy(replicas=2).budget(minAvailable=2),
                "denied replacement": denied,
                "unchecked replacement": with_unchecked_replacement(Workload(cluster)),
            }
            kubeconfig = ["--kubeconfig", cluster.plane.kubeconfig()]
            found = []
            for scene, workload in workloads.items():
                namespace = ["-n", workload.namespace]
                lines = (
                    ["check", *namespace],
                    ["audit", *namespace],
                    ["drain", workload.name, "--dry-run=server"],
                    ["evict", *sorted(workload.originals), *namespace, "--dry-run=server"],
                )
                found += [(f"{each[0]}: {scene}", ROOT, [*each, *kubeconfig]) for each in lines]
            for scene, name in (("missing", "mistyped"), ("malformed", "namespace/default")):
                for each in (["check"], ["status"], ["audit"], ["export", "-"]):
                    words = [*each, "-n", name, *kubeconfig]
                    found.append((f"{each[0]}: {scene} namespace", ROOT, words))
            healthy = [found[0][1:]]
            eventually(lambda: exit_codes(ROOT, healthy) == [0], "the gate is in effect")
            yield found


def test_only_the_listed_exit_codes_differ_on_a_cluster(commands, tmp_path):
    assert differences(commands, tmp_path) == expected(DIFFERENCES)
    assert all(map(is_announced, DIFFERENCES))
