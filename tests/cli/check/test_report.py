"""The report of ``usher check``, built without a cluster."""

import json
import re
from dataclasses import replace
from datetime import timedelta
from io import StringIO

import pytest
from rich.console import Console

from cli._check.as_json import report_json
from cli._check.building import build_report
from cli._check.state import GateAnswer, Probe, Webhook, read_gate_answer
from cli._check.text import render
from cli.preflight._settings import ControllerSettings
from cli.status.leadership import read_leader_status
from cluster.controller_lease import PAUSED
from rules.policies import SURGE_RESPONDER, ClusterResponderPolicy, LabelSelector
from tests.examples.shell import page
from tools.generate import check_scene
from tools.generate.check_scene import WEBHOOKS, cluster, pdb, pod, policy
from tools.generate.status_scene import FAILOVER, LEASE, NOW, lease

DB, JOB, WEB = "shop/StatefulSet/db", "shop/Job/export", "shop/Deployment/web"
PROTECTED = (pod(DB, 0, FAILOVER), pod(JOB), policy(JOB, wait={"atMost": "4h"}))
RESPONDERS = [{"name": FAILOVER, "priority": 5000}]
DO_NOT_DISRUPT = "karpenter.sh/do-not-disrupt"


def names(state, *arguments):
    return [problem.name for problem in build_report(state, *arguments).problems]


def printed(report):
    file = StringIO()
    Console(file=file, width=80).print(render(report))
    return file.getvalue()


def leader(**arguments):
    return read_leader_status(LEASE, lease(**arguments), NOW)


@pytest.mark.parametrize(
    ("change", "problems", "job", "db"),
    [
        ({}, [], "held", "held"),
        ({"webhooks": WEBHOOKS[1:]}, ["gate-not-registered"], "evicted", "evicted"),
        ({"gate": GateAnswer(Probe.FAILED_OPEN)}, ["gate-not-answering"], "evicted", "evicted"),
        ({"gate": GateAnswer(Probe.FAILED_CLOSED)}, ["gate-not-answering"], "blocked", "blocked"),
        ({"gate": GateAnswer(Probe.DENIED)}, ["gate-not-answering"], "held", "held"),
        ({"gate": GateAnswer(Probe.ANSWERED, "warn")}, ["gate-not-holding"], "evicted", "evicted"),
        ({"gate": GateAnswer(authentication="unset")}, ["gate-without-secret"], "held", "held"),
        ({"gate": GateAnswer(authentication="wrong")}, ["gate-wrong-secret"], "held", "blocked"),
        ({"leadership": leader(silent=600)}, ["no-leader"], "held", "blocked"),
        ({"leadership": leader(**{PAUSED: ""})}, ["paused"], "held", "blocked"),
        ({"is_api_served": False}, ["api-not-served"], "held", "evicted"),
        ({"webhooks": None, "missing_permissions": ["x"]}, ["missing-permission"], "held", "held"),
    ],
)
def test_installation_decides_what_a_drain_does(change, problems, job, db):
    report = build_report(cluster(*PROTECTED, **change))
    assert [problem.name for problem in report.problems] == problems
    assert [workload.outcome for workload in report.workloads] == [job, db]
    assert all(f"`{name}`" in page("check.md") for name in problems)


def test_one_of_the_gates_two_webhooks_needs_the_secret():
    def warning(secret):
        return f'299 - "Usher\'s gate answered: no such pod (mode=hold secret={secret})"'

    assert read_gate_answer([warning("wrong"), warning("valid")]).authentication == "valid"
    assert read_gate_answer([warning("wrong")]).authentication == "wrong"
    assert read_gate_answer(['299 - "deprecated"']).probe is Probe.FAILED_OPEN


def test_missing_responders_have_one_cause():
    objects = (pod(DB, 0), pod(DB, 1), pod(DB, 2, FAILOVER), policy(DB, responders=RESPONDERS))
    assert names(cluster(*objects)) == ["missing-responders"]
    assert names(cluster(*objects, webhooks=WEBHOOKS[:1])) == ["pod-webhook-off"]
    elsewhere = Webhook("pods.mutate.usher.dev", LabelSelector({"team": "other"}))
    assert names(cluster(*objects, webhooks=(WEBHOOKS[0], elsewhere))) == ["excluded-namespace"]
    assert f"{FAILOVER} (1 pod)" in printed(build_report(cluster(*objects)))


def test_misspelled_responder_is_reported_where_it_was_written():
    typo = "surge.usher.dev/replase"
    source = policy(WEB, responders=[{"name": typo, "priority": 1000}])
    for objects, subject in (((source,), "shop/ResponderPolicy/web"), ((), WEB)):
        (problem,) = build_report(cluster(pod(WEB, 0, typo), *objects)).problems
        assert (problem.name, problem.subjects) == ("unknown-responder", (subject,))
        assert problem.remedy == f"did you mean '{SURGE_RESPONDER}'?"


def test_system_pods_are_a_gap_only_if_they_were_meant_to_be_held():
    state = cluster(pod("kube-system/Deployment/dns"))
    for wait, problems in (({"whileAnnotated": True}, []), ({}, ["excluded-namespace"])):
        spec = policy("kube-system/Deployment/dns", wait={"atMost": "1h", **wait}).spec
        everywhere = ClusterResponderPolicy(
            spec=type(ClusterResponderPolicy().spec)(spec.pod_selector, wait=spec.wait)
        )
        changed = replace(state, context=replace(state.context, policies=(everywhere,)))
        assert names(changed) == problems


@pytest.mark.parametrize(
    ("annotations", "is_active"),
    [
        ({DO_NOT_DISRUPT: "true"}, True),
        ({DO_NOT_DISRUPT: "2h"}, True),
        ({DO_NOT_DISRUPT: "30m"}, False),
        ({"cluster-autoscaler.kubernetes.io/safe-to-evict": "false"}, True),
        ({"cluster-autoscaler.kubernetes.io/safe-to-evict": "true"}, False),
    ],
)
def test_annotation_needs_a_policy_with_while_annotated(annotations, is_active):
    annotated = pod(WEB, annotations=annotations)
    other = policy(WEB, wait={"atMost": "1h", "minAge": "1m"})
    assert names(cluster(annotated, other)) == ["ignored-annotation"] * is_active
    report = build_report(
        cluster(annotated, policy(WEB, wait={"atMost": "1h", "whileAnnotated": True}))
    )
    assert report.problems == ()
    assert report.workloads[0].outcome == ("held" if is_active else "evicted")


def test_http_get_needs_probes():
    state = cluster(policy(DB, wait={"atMost": "1h", "until": {"httpGet": {"port": 80}}}))
    assert names(state) == []
    off = replace(state.context, settings=ControllerSettings(has_probes=False))
    assert names(replace(state, context=off)) == ["probes-off"]


@pytest.mark.parametrize(
    ("budgets", "minutes"),
    [((), 80), ((pdb(DB, 5, 4),), 120), ((pdb(DB, 5, 3),), 100), ((pdb(DB, 5, 1),), 80)],
    ids=["no PDB", "one slot", "two slots", "four slots"],
)
def test_turns_under_one_pdb_add_up_and_waits_do_not(budgets, minutes):
    pods = [pod(DB, n, FAILOVER, node=f"node-{n // 3}") for n in range(5)]
    state = cluster(*pods, *budgets, policy(DB, wait={"atMost": "1h"}))
    (node,) = build_report(state, ["node-0"]).nodes
    assert (node.longest_hold, node.cause) == (timedelta(minutes=minutes), DB)
    assert names(state, ["node-0"], timedelta(minutes=minutes)) == []
    assert names(state, ["node-0"], timedelta(minutes=minutes - 1)) == ["over-limit"]


def test_selected_nodes_limit_the_workloads_and_their_problems():
    state = cluster(pod(WEB), pdb(WEB, 1, 1), pod("shop/DaemonSet/logs", node="node-2"))
    assert names(state, ["node-1"], timedelta()) == ["spent-budget"]
    content = report_json(build_report(state, ["node-2"]))
    assert (content["workloads"], content["problems"]) == ([], [])
    assert content["nodes"] == [
        {"name": "node-2", "pods": 0, "outcome": "evicted", "longestSeconds": 0, "cause": None}
    ]


def test_problem_of_many_workloads_is_reported_once():
    pods = [pod(f"team-{n}/Deployment/web", i, FAILOVER) for n in range(7) for i in range(2)]
    report = build_report(cluster(*pods, heard=()))
    assert [len(problem.subjects) for problem in report.problems] == [7]
    assert "and 2 more: each has responders" in " ".join(printed(report).split())


def test_report_fits_80_columns_and_cuts_no_name():
    long = "monitoring-production/StatefulSet/prometheus-kube-prometheus-stack-prometheus"
    node = "gke-production-europe-west4-default-pool-5f7c9d8b-x2v8"
    text = printed(build_report(cluster(pod(long, 0, FAILOVER, node=node), pdb(long, 1, 0))))
    assert max(map(len, text.splitlines())) <= 80
    assert "…" not in text
    rows = [re.split(r"\s{2,}", line.strip()) for line in printed(check_scene.report()).split("\n")]
    assert ["batch/Job/export", "1", "wait policy export", "held", "4h"] in rows
    assert ["node-2", "3", "shop/Deployment/cart", "blocked", "-"] in rows


def test_text_from_the_cluster_stays_text():
    text = "[link=x]a[/link]:smile:\x1b[2J\n"
    state = cluster(pod(f"shop/Job/{text}", 0, FAILOVER, node=text), heard=())
    report = build_report(replace(state, leadership=leader(holder=text, **{PAUSED: text})))
    assert "\x1b" not in printed(report)
    assert "is paused ([link=x]a[/link]:smile:\\x1b[2J\\x0a)" in printed(report)
    assert json.loads(json.dumps(report_json(report)))["nodes"][0]["name"] == text
