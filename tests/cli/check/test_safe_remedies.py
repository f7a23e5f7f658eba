"""A remedy is complete, and names its harm. A report explains each harm once."""

from datetime import timedelta
from io import StringIO

import pytest
from rich.console import Console

from cli.drain import preflight_text
from cli.forecast.preflight.results import check_pod
from cli.forecast.report.building import build_report
from cluster.installation.upstream import UpstreamState
from controller.add_ons.surge.deployments import AutoscalerObject
from rules.model.decode import decode_model
from rules.model.policies import SURGE_RESPONDER
from rules.rule_parts.installation import Installation
from tests.builders.forecast_objects import deployment, disk, with_counts
from tests.builders.realistic_cluster import claim
from tests.cli.check.printing import printed
from tests.cli.check.scenes.outages import with_settings
from tools.generate.check_scene import cluster, node, pdb, pod, policy, service
from tools.generate.status_scene import FAILOVER

WEB, JOB = "shop/Deployment/web", "shop/Job/export"
NODES = node("node-1"), node("node-2")
KEEP = policy(WEB, wait={"atMost": "10m", "keepAvailable": True})
ALWAYS_ALLOW = "and set unhealthyPodEvictionPolicy: AlwaysAllow"
RESTARTS = "(restarts the pods)"
EXPLANATIONS = {
    "Restarting pods:": "docs/concepts.md#changing-a-pod-template",
    "Running twice:": "docs/surge.md#opt-out",
    "Relaxing a PDB:": "docs/concepts.md#relaxing-a-pdb",
}
FOR_ANY_WORKLOAD = {"Running twice:", "Relaxing a PDB:"}
WAIT = {"atMost": "1h"}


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
    assert text.startswith("if the workload may go down, ")
    assert (ALWAYS_ALLOW in text) == is_advised


def test_relaxed_pdb_that_keeps_a_healthy_pod_needs_no_always_allow():
    pods = (pod(WEB, number, FAILOVER) for number in range(2))
    text = remedy("spent-budget", *pods, pdb(WEB, 2, 2))
    assert text.startswith("if the workload may lose a pod, lower minAvailable to 1. Or ")
    assert "AlwaysAllow" not in text


@pytest.mark.parametrize("count", [1, 2])
def test_pdb_that_expects_no_pod_gets_the_same_warnings_for_an_only_pod(count):
    pods = (pod(JOB, number, FAILOVER) for number in range(count))
    budget = with_counts(pdb(JOB, count, count, maxUnavailable=1), expected_pods=0)
    text = remedy("spent-budget", *pods, budget)
    assert "an integer minAvailable" in text
    assert text.startswith("if the workload may go down, ") == (count == 1)
    assert text.startswith("if the workload may lose a pod, ") == (count > 1)
    assert (ALWAYS_ALLOW in text) == (count == 1)


def test_policy_is_applied_before_the_pdb_that_it_replaces_is_deleted():
    text = remedy("spent-budget", pod(JOB), pdb(JOB, 1, 1))
    assert text.endswith(
        "if the workload may lose a pod after a time limit, apply a policy that sets wait.atMost "
        "and then delete the PDB"
    )


@pytest.mark.parametrize("policies", [[], [policy(WEB, wait={"atMost": "1h"})]])
def test_surge_label_warns_of_its_rollout(policies):
    text = remedy("spent-budget", pod(WEB), pdb(WEB, 1, 1), *policies)
    assert "if it can run twice, use Usher's surge" in text
    assert text.endswith(f"usher.dev/surge=true to the pod template {RESTARTS}")


@pytest.mark.parametrize("name", ["no-readiness-probe", "no-prestop-hook"])
def test_remedy_that_edits_a_container_names_the_restart_after_the_action(name):
    served = pod(WEB, spec={"containers": [{"name": "web"}]})
    selecting = service(WEB, ports=[{"targetPort": 8080}])
    action = remedy(name, served, selecting, KEEP).partition(". ")[0]
    assert action.startswith("add a ")
    assert action.endswith(RESTARTS)


def test_remedy_that_relaxes_a_constraint_names_the_restart_after_the_action():
    pods = [pod(WEB, number, spec={"nodeSelector": {"disk": "ssd"}}) for number in range(2)]
    state = cluster(node("node-1", {"disk": "ssd"}), node("node-2"), *pods, pdb(WEB, 2, 1))
    (problem,) = build_report(state).problems
    assert problem.remedy == f"add a node that fits, or relax the constraint {RESTARTS}"


def test_shared_volume_gets_its_access_mode_in_the_persistent_volume():
    pods = (pod(WEB, number, SURGE_RESPONDER, spec=claim("data")) for number in range(2))
    text = remedy("surge-obstacle", *pods, pdb(WEB, 2, 2), **disk("ReadWriteOnce"))
    assert "ReadWriteMany to the claim's PersistentVolume, and do not recreate the claim" in text


def test_verdict_links_the_steps_of_the_opt_out_instead_of_giving_only_the_label():
    text = " ".join(printed(build_report(cluster(*NODES, pod(WEB), KEEP))).split())
    assert "If a workload must never run twice, opt it out: docs/surge.md#opt-out." in text
    assert "usher.dev/surge" not in text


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


LABEL_POLICY = policy(
    WEB,
    podSelector={"matchLabels": {"usher.dev/surge": "true"}},
    responders=[{"name": SURGE_RESPONDER, "priority": 1000}],
)
ADD_LABEL = f"add the label usher.dev/surge=true to the pod template {RESTARTS}"
POD_WEBHOOK = "set the chart value registration.pods.policies=true, and then"


@pytest.mark.parametrize(
    ("has_surge", "policies", "labels", "steps"),
    [
        (True, [LABEL_POLICY], {}, ADD_LABEL),
        (True, [], {}, f"{POD_WEBHOOK} {ADD_LABEL}"),
        (True, [], {"usher.dev/surge": "true"}, f"{POD_WEBHOOK} restart the pods at a safe time"),
        (
            *(False, [], {}),
            (
                "first opt out the workloads that must never run twice (docs/surge.md#opt-out), "
                "then set the chart values surge.enabled=true and registration.pods.policies=true, "
                f"and then {ADD_LABEL}"
            ),
        ),
        (
            *(False, [KEEP], {}),
            (
                "first opt out the workloads that must never run twice (docs/surge.md#opt-out), "
                "then set the chart value surge.enabled=true"
            ),
        ),
    ],
)
def test_surge_remedy_names_the_steps_that_are_left(has_surge, policies, labels, steps):
    only = pod(WEB, labels={"app": "web", "pod-template-hash": "5f7c", **labels})
    state = cluster(*NODES, only, pdb(WEB, 1, 1), *policies)
    report = build_report(with_settings(state, has_surge=has_surge, is_recorded=True))
    (text,) = (each.remedy for each in report.problems if each.name == "spent-budget")
    assert text.endswith(f"if it can run twice, use Usher's surge: {steps}")


@pytest.mark.parametrize("responders", [[], [SURGE_RESPONDER]])
def test_pod_that_has_only_the_surge_label_must_restart_once_surge_is_on(responders):
    labeled = pod(WEB, 0, *responders, labels={"usher.dev/surge": "true"})
    report = build_report(with_settings(cluster(*NODES, labeled), has_surge=False))
    (text,) = (each.remedy for each in report.problems if each.name == "surge-off")
    assert text.endswith("and then restart the pods at a safe time") == (not responders)


@pytest.mark.parametrize("name", ["surge-off", "spent-budget"])
@pytest.mark.parametrize(
    "settings",
    [
        {},
        {"upstream": UpstreamState.ACTIVE},
        {"installation": Installation(wait_limit=timedelta())},
    ],
)
def test_single_replica_must_restart_for_surge_if_keep_available_cannot_hold_it(name, settings):
    only = pod(WEB, labels={"app": "web", "pod-template-hash": "5f7c", "usher.dev/surge": "true"})
    state = cluster(*NODES, only, pdb(WEB, 1, 1), KEEP)
    report = build_report(with_settings(state, has_surge=False, **settings))
    (text,) = (each.remedy for each in report.problems if each.name == name)
    assert text.endswith("and then restart the pods at a safe time") == bool(settings)


def scaled_object(maximum):
    owner = {"apiVersion": "keda.sh/v1alpha1", "kind": "ScaledObject", "name": "web"}
    metadata = {
        "name": "web",
        "namespace": "shop",
        "ownerReferences": [owner | {"controller": True}],
    }
    spec = {"scaleTargetRef": {"kind": "Deployment", "name": "web"}, "maxReplicas": maximum}
    return {"autoscalers": [decode_model(AutoscalerObject, {"metadata": metadata, "spec": spec})]}


def test_autoscaler_with_one_replica_needs_only_a_higher_maximum_for_surge():
    text = remedy("spent-budget", pod(WEB), pdb(WEB, 1, 1), KEEP, **scaled_object(1))
    assert "if it can run twice, raise only the maximum of ScaledObject/web to 2" in text
    assert text.endswith("to 2 replicas, which ends any scaling to zero")
    assert not build_report(
        cluster(*NODES, pod(WEB), pdb(WEB, 1, 1), KEEP, **scaled_object(2))
    ).problems


def test_verdict_advises_a_higher_maximum_only_if_surge_then_works():
    def text(**facts):
        return " ".join(printed(build_report(cluster(*NODES, pod(WEB), KEEP, **facts))).split())

    assert "an autoscaler maximum of 2, if it can run twice" in text(**scaled_object(1))
    assert "No ready pod" not in text(**scaled_object(2))
    assert "maximum" not in text(**scaled_object(1), **deployment(strategy={"type": "Recreate"}))


def test_single_replica_under_a_shared_pdb_gets_a_second_pod_only_if_it_can_run_twice():
    other = pod("shop/StatefulSet/db", labels={"app": "web"})
    report = build_report(cluster(*NODES, pod(WEB), other, pdb(WEB, 2, 2)))
    remedies = {subject: each.remedy for each in report.problems for subject in each.subjects}
    assert "if it can run twice, run 3 replicas" in remedies[WEB]
    assert "replicas" not in remedies["shop/StatefulSet/db"]


def explained(text):
    """Return the hazards that an output explains. Each must stand once, with its link."""
    words = " ".join(text.split())
    found = {label for label in EXPLANATIONS if label in words}
    for label in found:
        assert words.count(label) == 1
        assert EXPLANATIONS[label] in words.partition(label)[2]
    return found


def blocked_workloads(*, is_protected):
    """Two single replicas whose PDBs allow no disruption."""
    names = WEB, "shop/Deployment/cart"
    policies = [policy(name, wait=WAIT) for name in names if is_protected]
    return [*map(pod, names), *(pdb(name, 1, 1) for name in names), *policies]


@pytest.mark.parametrize("is_protected", [False, True])
def test_check_explains_each_hazard_once_below_the_findings(is_protected):
    text = printed(build_report(cluster(*NODES, *blocked_workloads(is_protected=is_protected))))
    assert explained(text) == (set(EXPLANATIONS) if is_protected else FOR_ANY_WORKLOAD)
    assert not explained(text[: text.rindex("Remedy:")])


def test_check_explains_no_restart_for_a_protected_workload_that_no_finding_lists():
    protected = pod(JOB), policy(JOB, wait=WAIT)
    state = cluster(*NODES, *protected, *blocked_workloads(is_protected=False))
    assert explained(printed(build_report(state))) == FOR_ANY_WORKLOAD


def test_check_explains_the_restart_of_pods_that_lack_their_policys_responders():
    adding = policy(WEB, responders=[{"name": FAILOVER, "priority": 1000}])
    text = printed(build_report(cluster(*NODES, pod(WEB), pod(WEB, 1, node="node-2"), adding)))
    assert explained(text) == {"Restarting pods:"}


@pytest.mark.parametrize("is_wide", [False, True])
def test_check_explains_only_the_remedies_that_it_prints(is_wide):
    container = {"name": "web", "readinessProbe": {"tcpSocket": {"port": 8080}}}
    state = cluster(*NODES, pod(WEB, spec={"containers": [container]}), service(WEB), KEEP)
    text = printed(build_report(state), is_wide=is_wide)
    assert ("no-prestop-hook" in text) == is_wide
    assert explained(text) == ({"Restarting pods:"} if is_wide else set())


@pytest.mark.parametrize("is_dry_run", [False, True])
@pytest.mark.parametrize("is_protected", [False, True])
def test_drain_explains_each_hazard_once(is_protected, is_dry_run):
    state = cluster(*NODES, *blocked_workloads(is_protected=is_protected))
    results = [check_pod(each, state.context) for each in state.pods]
    file = StringIO()
    parts = (
        [preflight_text.render(results)] if is_dry_run else preflight_text.render_findings(results)
    )
    Console(file=file, width=80).print(*parts)
    assert explained(file.getvalue()) == (set(EXPLANATIONS) if is_protected else FOR_ANY_WORKLOAD)
