"""``usher check`` fails for a preventable outage, and for a wait that it could not check."""

import re

import pytest

from cli.forecast.report.building import build_report
from cli.forecast.report.ignoring import ignore
from cluster.installation.registration.probe import GateAnswer, Probe
from rules.model.policies import SURGE_LABEL, SURGE_RESPONDER
from tests.builders.forecast_objects import deployment, sized
from tests.cli.check.printing import printed
from tests.cli.check.scenes.outages import DB, KEEP, NODES, POOL, WEB, pair, unready, with_settings
from tools.generate.check_scene import HOSTNAME, ZONE, cluster, node, pdb, pod, policy

WAIT = {"atMost": "10m", "minAge": "5m"}
ENABLE_SURGE = "then set the chart value surge.enabled=true"
OPTED_OUT = {"app": "web", "pod-template-hash": "5f7c", SURGE_LABEL: "false"}
RECREATE = {"type": "Recreate"}
CUSTOM = {"schedulerName": "volcano"}
DEGRADED_PAIR = [pod(WEB), unready(pod(WEB, 1, node="node-3"))]
ROOMY = [sized(f"node-{number}", "16") for number in (1, 2, 3)]


def problems(state, nodes=POOL):
    return {each.name: each for each in build_report(state, nodes).problems}


@pytest.mark.parametrize(
    ("objects", "wait", "has_surge", "remedy"),
    [
        ([pod(WEB)], KEEP, False, ENABLE_SURGE),
        ([pod(WEB)], WAIT, False, f"{ENABLE_SURGE}, and select it with a policy that sets wait."),
        ([pod(WEB)], WAIT, True, "if it can run twice, select it with a policy that sets wait."),
        (pair(WEB), WAIT, False, "select it with a policy that sets wait.keepAvailable"),
        ([pod(DB)], KEEP, True, f"pass --ignore preventable-outage={DB} to accept the outage"),
        (DEGRADED_PAIR, KEEP, True, "if it can run twice, run a second ready replica"),
        ([*pair(WEB), pdb(WEB, healthy=2, desired=0)], KEEP, True, "a PDB that keeps one pod"),
    ],
)
def test_outage_with_a_remedy_is_a_problem_only_if_a_policy_selects_the_workload(
    objects, wait, has_surge, remedy
):
    unselected = with_settings(cluster(*NODES, *objects), has_surge=has_surge)
    assert len(build_report(unselected, POOL).verdict.outages) == 1
    assert problems(unselected) == {}
    policies = [policy(each, wait=wait) for each in (WEB, DB)]
    found = problems(with_settings(cluster(*NODES, *objects, *policies), has_surge=has_surge))
    assert list(found) == ["preventable-outage"]
    assert remedy in found["preventable-outage"].remedy


def test_each_single_stateful_set_gets_the_flag_that_accepts_only_its_outage():
    names = (DB, "shop/StatefulSet/queue")
    objects = [*(pod(each) for each in names), *(policy(each, wait=KEEP) for each in names)]
    report = build_report(cluster(*NODES, *objects), POOL)
    patterns = re.findall(r"--ignore\s+(\S+)", printed(report))
    assert [ignore(report, [each]).problems[0].subjects for each in patterns] == [names[1:], (DB,)]
    assert ignore(report, patterns).problems == ()
    assert not any("second" in each.remedy for each in report.problems)


def test_stateful_set_with_an_unready_replica_is_told_to_make_it_ready():
    pods = (pod(DB), unready(pod(DB, 1, node="node-3")))
    found = problems(cluster(*NODES, *pods, policy(DB, wait=KEEP)))
    assert "a second ready replica" in found["preventable-outage"].remedy


def test_outage_without_a_remedy_stays_in_the_verdict():
    pinned = pod(WEB, spec={"nodeSelector": {HOSTNAME: "node-1"}})
    for only in (pod(WEB, labels=OPTED_OUT), pinned):
        state = cluster(*NODES, only, policy(WEB, wait=KEEP), **deployment(strategy=RECREATE))
        report = build_report(state)
        assert ([each.subject for each in report.verdict.outages], report.problems) == ([WEB], ())


def test_outage_that_the_label_for_surge_would_prevent_names_it():
    logs = {"volumes": [{"name": "logs", "hostPath": {"path": "/var/log/web"}}]}
    logs["containers"] = [{"name": "web", "volumeMounts": [{"name": "logs", "mountPath": "/log"}]}]
    objects = deployment(template={"spec": logs})
    found = problems(cluster(*NODES, pod(WEB, spec=logs), policy(WEB, wait=KEEP), **objects))
    assert f"add the label {SURGE_LABEL}=true" in found["preventable-outage"].remedy


def test_outage_that_another_node_would_prevent_is_reported_once():
    only = pod(DB, spec={"nodeSelector": {ZONE: "a"}})
    state = cluster(node("node-1", {ZONE: "a"}), node("node-3"), only, policy(DB, wait=KEEP))
    assert problems(state, ())["preventable-outage"].remedy.startswith("add a node")
    assert list(problems(state, ["node-1"])) == ["no-remaining-node"]


def test_gate_that_holds_nothing_is_the_only_problem_of_its_outages():
    state = cluster(
        *NODES, *pair(WEB), policy(WEB, wait=KEEP), gate=GateAnswer(Probe.ANSWERED, "warn")
    )
    assert list(problems(state)) == ["gate-not-holding"]


def test_workload_that_keep_available_keeps_up_is_no_problem():
    for objects in ([pod(WEB)], pair(WEB)):
        assert problems(cluster(*NODES, *objects, policy(WEB, wait=KEEP))) == {}


def custom_pair(second="node-2"):
    return pod(WEB, 0, spec=CUSTOM), pod(WEB, 1, node=second, spec=CUSTOM)


@pytest.mark.parametrize(
    ("objects", "nodes", "is_awaited"),
    [
        ([*custom_pair(), pdb(WEB, 2, 1)], POOL, True),
        ([*custom_pair("node-1"), pdb(WEB, 2, 1)], (), True),
        ([*custom_pair(), policy(WEB, wait=KEEP)], POOL, True),
        ([pod(WEB, spec=CUSTOM), policy(WEB, wait=KEEP)], POOL, True),
        ([pod(WEB, 0, SURGE_RESPONDER, spec=CUSTOM)], POOL, True),
        (custom_pair(), POOL, False),
        ([*custom_pair(), pdb(WEB, 2, 1)], (), False),
        ([*custom_pair("node-3"), pdb(WEB, 2, 1)], POOL, False),
        ([*custom_pair("node-3"), policy(WEB, wait=KEEP)], POOL, False),
    ],
)
def test_unchecked_replacement_is_a_problem_only_if_the_drain_waits_for_it(
    objects, nodes, is_awaited
):
    report = build_report(cluster(*ROOMY, *objects), nodes)
    assert [each.name for each in report.problems] == ["unchecked-replacement"] * is_awaited
    assert ("not-checked" in [each.name for each in report.notes]) is not is_awaited
    assert report.verdict.not_checked == (WEB,)
    accepted = printed(ignore(report, [f"unchecked-replacement={WEB}"]))
    assert " ".join(accepted.split()).endswith("the check cannot rule out a hang.")


@pytest.mark.parametrize(
    ("missing", "is_needed"),
    [
        ({"unchecked": {"list nodes": "nodes"}}, True),
        ({"room_doubt": "list pods"}, True),
        ({"unchecked": {"list csinodes": "csinodes"}}, False),
        ({"unchecked": {"list services": "services"}}, False),
    ],
)
def test_missing_permission_is_a_problem_if_an_awaited_replacement_depends_on_it(
    missing, is_needed
):
    assert problems(cluster(*ROOMY, *pair(WEB), **missing)) == {}
    found = problems(cluster(*ROOMY, *pair(WEB), pdb(WEB, 2, 1), **missing))
    assert list(found) == ["unchecked-replacement"] * is_needed
