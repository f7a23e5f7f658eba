"""A remedy is complete, and names its harm before the step that does it."""

import pytest

from cli._forecast.report.building import build_report
from rules.policies import SURGE_RESPONDER
from tests.builders.forecast_objects import disk, with_counts
from tests.builders.realistic_cluster import claim
from tests.cli.check.printing import printed
from tests.cli.check.scenes.outages import with_settings
from tools.generate.check_scene import cluster, node, pdb, pod, policy, service
from tools.generate.status_scene import FAILOVER

WEB, JOB = "shop/Deployment/web", "shop/Job/export"
NODES = node("node-1"), node("node-2")
KEEP = policy(WEB, wait={"atMost": "10m", "keepAvailable": True})
ALWAYS_ALLOW = "and set unhealthyPodEvictionPolicy: AlwaysAllow"
ROLLOUT = "once it can stop without its policies and responders, "


def remedy(name, *objects, **facts):
    report = build_report(cluster(*NODES, *objects, **facts))
    (found,) = (each for each in report.problems + report.notes if each.name == name)
    return found.remedy


@pytest.mark.parametrize("setting", [{"minAvailable": 1}, {"maxUnavailable": 0}])
@pytest.mark.parametrize(
    ("responders", "unhealthy_policy", "is_advised"),
    [
        ([FAILOVER], "IfHealthyBudget", True),
        ([FAILOVER], "AlwaysAllow", False),
        ([SURGE_RESPONDER], "IfHealthyBudget", False),
        ([], "IfHealthyBudget", False),
    ],
)
def test_relaxed_pdb_of_an_only_pod_needs_always_allow_if_a_responder_can_make_it_unready(
    setting, responders, unhealthy_policy, is_advised
):
    budget = pdb(WEB, 1, 1, **setting, unhealthyPodEvictionPolicy=unhealthy_policy)
    only = pod(WEB, 0, *responders, spec=claim("data"))
    text = remedy("spent-budget", only, budget, **disk("ReadWriteOnce"))
    assert text.startswith("if its only pod may go down, ")
    assert (ALWAYS_ALLOW in text) == is_advised


def test_relaxed_pdb_that_keeps_a_healthy_pod_needs_no_always_allow():
    pods = (pod(WEB, number, FAILOVER) for number in range(2))
    text = remedy("spent-budget", *pods, pdb(WEB, 2, 2))
    assert text.startswith("lower minAvailable to 1, or ")
    assert "AlwaysAllow" not in text


@pytest.mark.parametrize("count", [1, 2])
def test_pdb_that_expects_no_pod_gets_the_same_warnings_for_an_only_pod(count):
    pods = (pod(JOB, number, FAILOVER) for number in range(count))
    budget = with_counts(pdb(JOB, count, count, maxUnavailable=1), expected_pods=0)
    text = remedy("spent-budget", *pods, budget)
    assert "an integer minAvailable" in text
    assert text.startswith("if its only pod may go down, ") == (count == 1)
    assert (ALWAYS_ALLOW in text) == (count == 1)


def test_policy_is_applied_before_the_pdb_that_it_replaces_is_deleted():
    text = remedy("spent-budget", pod(JOB), pdb(JOB, 1, 1))
    assert text.endswith("apply a policy that sets wait.atMost and then delete the PDB")


@pytest.mark.parametrize("policies", [[], [policy(WEB, wait={"atMost": "1h"})]])
def test_surge_label_warns_of_its_rollout_if_the_pod_is_protected(policies):
    text = remedy("spent-budget", pod(WEB), pdb(WEB, 1, 1), *policies)
    assert "use Usher's surge if it can run twice" in text
    assert (f"{ROLLOUT}use Usher's surge" in text) == bool(policies)


@pytest.mark.parametrize("name", ["no-readiness-probe", "no-prestop-hook"])
def test_remedy_that_edits_a_container_warns_of_the_rollout_first(name):
    served = pod(WEB, spec={"containers": [{"name": "web"}]})
    selecting = service(WEB, ports=[{"targetPort": 8080}])
    assert remedy(name, served, selecting, KEEP).startswith(f"{ROLLOUT}add a ")


def test_remedy_that_relaxes_a_constraint_warns_of_the_rollout_first():
    pods = [pod(WEB, number, spec={"nodeSelector": {"disk": "ssd"}}) for number in range(2)]
    state = cluster(node("node-1", {"disk": "ssd"}), node("node-2"), *pods, pdb(WEB, 2, 1))
    (problem,) = build_report(state).problems
    assert problem.remedy == f"add a node that fits. Or, {ROLLOUT}relax the constraint"


def test_shared_volume_gets_its_access_mode_in_the_persistent_volume():
    pods = (pod(WEB, number, SURGE_RESPONDER, spec=claim("data")) for number in range(2))
    text = remedy("surge-obstacle", *pods, pdb(WEB, 2, 2), **disk("ReadWriteOnce"))
    assert "ReadWriteMany to the claim's PersistentVolume, and do not recreate the claim" in text


def test_verdict_says_that_the_opt_out_of_surge_starts_a_rollout():
    text = " ".join(printed(build_report(cluster(*NODES, pod(WEB), KEEP))).split())
    assert "accepts an outage instead, but adding it starts a rollout" in text


@pytest.mark.parametrize(
    ("name", "objects"),
    [
        ("single-replicas-unprotected", [pod(WEB), KEEP]),
        ("surge-off", [pod(WEB, 0, SURGE_RESPONDER)]),
    ],
)
def test_remedy_that_enables_surge_names_the_opt_out_first(name, objects):
    report = build_report(with_settings(cluster(*NODES, *objects), has_surge=False))
    (text,) = (each.remedy for each in report.problems + report.notes if each.name == name)
    assert text.index("docs/surge.md#opt-out") < text.index("surge.enabled=true")
