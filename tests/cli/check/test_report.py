"""The report of ``usher check``, built without a cluster."""

import json
from dataclasses import replace
from datetime import timedelta

import pytest

from cli.connection.controller_settings import ControllerSettings
from cli.connection.leadership import Leadership, read_leader_status
from cli.forecast.report.as_json import report_json
from cli.forecast.report.building import build_report
from cluster.installation.registration.probe import GateAnswer, Probe, read_gate_answer
from cluster.installation.registration.webhooks import Webhook
from cluster.leases.controller_lease import PAUSED
from rules.model.api import MIRROR_ANNOTATION
from rules.model.decode import decode_model
from rules.model.policies import SURGE_RESPONDER, ClusterResponderPolicy, LabelSelector
from rules.rule_parts.installation import Installation
from tests.cli.check.printing import printed
from tests.examples.shell import page
from tools.generate.check_scene import WEBHOOKS, cluster, pdb, pod, policy
from tools.generate.status_scene import FAILOVER, LEASE, NOW, lease

DB, JOB, WEB = "shop/StatefulSet/db", "shop/Job/export", "shop/Deployment/web"
PROTECTED = (pod(DB, 0, FAILOVER), pod(JOB), policy(JOB, wait={"atMost": "4h"}))
SPARE = pod(WEB, 9, node="node-9", labels={"pod-template-hash": "5f7c"})
"""A replica that no policy selects. It keeps its workload up."""
RESPONDERS = [{"name": FAILOVER, "priority": 5000}]
DO_NOT_DISRUPT = "karpenter.sh/do-not-disrupt"
SAFE_TO_EVICT = "cluster-autoscaler.kubernetes.io/safe-to-evict"
FAIL_CLOSED = LabelSelector({"usher.dev/fail-closed": "true"})


def opted_out(state):
    """Label the namespace so that its policies no longer cover it while Usher is down."""
    labels = {"shop": {"usher.dev/fail-closed": "false"}}
    return replace(state, context=replace(state.context, namespace_labels=labels))


def names(state, *arguments):
    return [problem.name for problem in build_report(state, *arguments).problems]


def notes(state, *arguments):
    return [note.name for note in build_report(state, *arguments).notes]


def leader(**arguments):
    return read_leader_status(LEASE, lease(**arguments), NOW)


@pytest.mark.parametrize(
    ("change", "problems", "job", "db"),
    [
        ({}, [], "held", "held"),
        ({"webhooks": WEBHOOKS[1:]}, ["gate-not-registered"], "evicted", "evicted"),
        ({"gate": GateAnswer(Probe.FAILED_OPEN)}, ["gate-not-answering"], "blocked", "blocked"),
        ({"gate": GateAnswer(Probe.FAILED_CLOSED)}, ["gate-not-answering"], "blocked", "blocked"),
        ({"gate": GateAnswer(Probe.DENIED)}, ["gate-not-answering"], "held", "held"),
        ({"gate": GateAnswer(Probe.ANSWERED, "warn")}, ["gate-not-holding"], "evicted", "evicted"),
        ({"gate": GateAnswer(authentication="unset")}, ["gate-without-secret"], "held", "held"),
        ({"gate": GateAnswer(authentication="wrong")}, ["gate-wrong-secret"], "held", "blocked"),
        ({"leadership": leader(silent=600)}, ["no-leader"], "held", "blocked"),
        ({"leadership": leader(**{PAUSED: ""})}, ["paused"], "blocked", "blocked"),
        ({"is_api_served": False}, ["api-not-served"], "held", "evicted"),
        (
            {"webhooks": None, "missing_permissions": {"x": ""}},
            ["missing-permission"],
            "held",
            "held",
        ),
    ],
)
def test_predicted_outcomes_follow_the_installations_settings(change, problems, job, db):
    report = build_report(cluster(*PROTECTED, **change))
    assert [problem.name for problem in report.problems + report.notes] == problems
    assert [workload.outcome for workload in report.workloads] == [job, db]
    assert all(f"### {name}\n" in page("findings.md") for name in problems)


def test_user_who_may_not_list_webhooks_is_told_that_a_silent_gate_may_be_off():
    report = build_report(cluster(*PROTECTED, webhooks=None, gate=GateAnswer(Probe.FAILED_OPEN)))
    (problem,) = report.problems
    assert problem.name == "gate-not-registered"
    assert "Either it is off" in problem.message
    assert "firewall" not in problem.remedy
    assert report.installation["gate"] == "not registered, or does not answer"
    assert report.verdict.hangs == ()
    closed = cluster(*PROTECTED, webhooks=None, gate=GateAnswer(Probe.FAILED_CLOSED))
    assert names(closed) == ["gate-not-answering"]


def test_gate_secret_is_valid_if_either_webhook_sends_it():
    def warning(secret):
        return f'299 - "Usher\'s gate answered: no such pod (mode=hold secret={secret})"'

    assert read_gate_answer([warning("wrong"), warning("valid")]).authentication == "valid"
    assert read_gate_answer([warning("wrong")]).authentication == "wrong"
    assert read_gate_answer(['299 - "deprecated"']).probe is Probe.FAILED_OPEN


def test_pod_that_lacks_its_policys_responders_is_reported_once_with_the_root_cause():
    objects = (pod(DB, 0), pod(DB, 1), pod(DB, 2, FAILOVER), policy(DB, responders=RESPONDERS))
    objects += (pod(DB, 3, FAILOVER, node="node-2"),)
    assert names(cluster(*objects)) == ["missing-responders"]
    assert names(cluster(*objects, webhooks=WEBHOOKS[:1])) == ["pod-webhook-off"]
    elsewhere = Webhook("pods.mutate.usher.dev", LabelSelector({"team": "other"}))
    assert names(cluster(*objects, webhooks=(WEBHOOKS[0], elsewhere))) == ["excluded-namespace"]
    assert f"{FAILOVER} (2 pods)" in printed(build_report(cluster(*objects)))


def test_misspelled_responder_is_reported_where_it_was_written():
    typo = "surge.usher.dev/replase"
    source = policy(WEB, responders=[{"name": typo, "priority": 1000}])
    for objects, subject, caution in (
        ((source,), "shop/ResponderPolicy/web", ""),
        ((), WEB, " Make the change in the pod template (restarts the pods)"),
    ):
        (problem,) = build_report(cluster(pod(WEB, 0, typo), SPARE, *objects)).problems
        assert (problem.name, problem.subjects) == ("unknown-responder", (subject,))
        assert problem.remedy == f"did you mean '{SURGE_RESPONDER}'?{caution}"


def test_excluded_namespace_is_a_problem_only_if_a_policy_would_hold_its_pods():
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
def test_do_not_disrupt_annotation_is_a_problem_without_a_while_annotated_policy(
    annotations, is_active
):
    annotated = pod(WEB, annotations=annotations)
    other = policy(WEB, wait={"atMost": "1h", "minAge": "1m"})
    assert names(cluster(annotated, SPARE, other)) == ["ignored-annotation"] * is_active
    report = build_report(
        cluster(annotated, SPARE, policy(WEB, wait={"atMost": "1h", "whileAnnotated": True}))
    )
    assert report.problems == ()
    assert report.workloads[0].outcome == ("held" if is_active else "evicted")


def test_http_get_is_a_problem_if_probes_are_off():
    state = cluster(policy(DB, wait={"atMost": "1h", "until": {"httpGet": {"port": 80}}}))
    assert names(state) == []
    off = replace(state.context, settings=ControllerSettings(Installation(probes=False)))
    assert names(replace(state, context=off)) == ["probes-off"]


@pytest.mark.parametrize(
    ("budgets", "minutes"),
    [((), 80), ((pdb(DB, 5, 4),), 120), ((pdb(DB, 5, 3),), 100), ((pdb(DB, 5, 1),), 80)],
    ids=["no PDB", "one slot", "two slots", "four slots"],
)
def test_responder_times_add_up_under_one_pdb_and_policy_waits_overlap(budgets, minutes):
    pods = [pod(DB, n, FAILOVER, node=f"node-{n // 3}") for n in range(5)]
    state = cluster(*pods, *budgets, policy(DB, wait={"atMost": "1h"}))
    (node,) = build_report(state, ["node-0"]).nodes
    assert (node.longest_hold, node.causes) == (timedelta(minutes=minutes), (DB,))
    assert notes(state, ["node-0"], timedelta(minutes=minutes)) == []
    assert notes(state, ["node-0"], timedelta(minutes=minutes - 1)) == ["responder-timeout"]
    assert names(state, ["node-0"], timedelta(minutes=60)) == []
    assert names(state, ["node-0"], timedelta(minutes=59)) == ["over-limit"]


@pytest.mark.parametrize(
    ("workload", "seconds", "wait", "fields"),
    [
        (WEB, 900, None, ""),
        (WEB, 4800, None, "terminationGracePeriodSeconds"),
        (DB, 600, None, "terminationGracePeriodSeconds"),
        (WEB, 30, "1h", "wait.atMost"),
        (WEB, 600, "10m", "wait.atMost or terminationGracePeriodSeconds"),
        (WEB, 2**63 - 1, None, "terminationGracePeriodSeconds"),
    ],
)
def test_remedy_for_an_exceeded_limit_names_the_field_that_causes_it(
    workload, seconds, wait, fields
):
    pods = [pod(workload, n, spec={"terminationGracePeriodSeconds": seconds}) for n in range(2)]
    policies = [policy(workload, wait={"atMost": wait})] if wait else []
    state = cluster(*pods, pdb(workload, 2, 1), *policies)
    remedies = [each.remedy for each in build_report(state, (), timedelta(minutes=15)).problems]
    warning = " (restarts the pods)" if fields and "terminationGracePeriodSeconds" in fields else ""
    remedy = f"lower its {fields}{warning}, or drain the node before the upgrade"
    assert remedies == [remedy] * bool(fields)


def test_selected_nodes_limit_the_workloads_and_their_problems():
    state = cluster(pod(WEB), pdb(WEB, 1, 1), pod("shop/DaemonSet/logs", node="node-2"))
    assert names(state, ["node-1"], timedelta()) == ["spent-budget"]
    content = report_json(build_report(state, ["node-2"]))
    assert (content["workloads"], content["problems"]) == ([], [])
    empty = {"pods": 0, "outcome": "evicted", "longestSeconds": 0, "cause": None, "causes": []}
    assert content["nodes"] == [{"name": "node-2", **empty}]


def test_problem_of_many_workloads_is_reported_once():
    pods = [pod(f"team-{n}/Deployment/web", i, FAILOVER) for n in range(7) for i in range(2)]
    report = build_report(cluster(*pods, heard=()))
    assert [len(note.subjects) for note in report.notes] == [7]
    assert report.problems == ()
    assert "and 2 more: each has responders" in " ".join(printed(report).split())


@pytest.mark.parametrize("length", range(3, 46, 3))
def test_report_fits_80_columns_and_breaks_no_name(length):
    long = "monitoring-production/StatefulSet/" + ("kube-prometheus-stack-" * 3)[:length]
    node = "gke-production-europe-west4-default-pool-5f7c9d8b-x2v8"
    dns = "kube-system/Deployment/coredns"
    pods = (pod(long, 0, FAILOVER, node=node), pod(dns, node=node))
    text = printed(build_report(cluster(*pods, pdb(long, 1, 1), pdb(dns, 1, 1))), is_wide=True)
    # A name that is too long for a line keeps its indentation.
    assert all(len(line) <= 80 or line.split() == [line.strip()] for line in text.splitlines())
    words = text.replace(",", " ").split()
    # Each workload is in its problem, in its row, among the node's blockers and in the verdict.
    assert [words.count(each) for each in (long, dns, node, FAILOVER)] == [4, 4, 1, 1]
    assert text.startswith("Problem: spent-budget\n")
    assert text.count("spent-budget") == 1


def test_missing_permission_is_explained_by_its_resource_and_not_by_its_namespace():
    missing = {'get leases of API group "coordination.k8s.io" in namespace pods': "leases"}
    (problem,) = build_report(cluster(missing_permissions=missing)).problems
    assert problem.message.endswith("so it cannot judge whether responders start")


def test_missing_permissions_share_one_remedy():
    missing = {"list pods": "pods", "list namespaces": "namespaces"}
    text = printed(build_report(cluster(missing_permissions=missing)))
    assert (text.count("is incomplete"), text.count("Remedy:")) == (2, 1)


@pytest.mark.parametrize("is_api_served", [False, True], ids=["no API", "native API"])
def test_text_says_in_one_line_that_usher_is_not_installed(is_api_served):
    absent = {"webhooks": [Webhook("other.acme.io")], "leadership": Leadership(LEASE)}
    report = build_report(cluster(pod(WEB), is_api_served=is_api_served, **absent))
    found = [each["name"] for each in report_json(report)["problems"]]
    assert found == ["api-not-served", "gate-not-registered", "no-leader"][is_api_served:]
    lines = printed(report).splitlines()
    assert lines[0] == "Usher is not installed, so no policy or responder protects a pod."
    assert lines[-1] == "No other problem found, but pods go down."
    assert "Remedy" not in printed(report)
    blocked = cluster(pod(WEB, 0, SURGE_RESPONDER), pdb(WEB, 1, 1), **absent)
    assert names(blocked)[2:] == ["spent-budget", "surge-off"]


def test_pod_webhook_without_policies_is_shown_as_validating_only():
    state = cluster(webhooks=(WEBHOOKS[0], Webhook("pods.validate.usher.dev")))
    assert build_report(state).installation["podWebhook"] == "validates only"


def test_check_notes_pods_that_need_a_kubectl_drain_flag():
    scratch = {"volumes": [{"emptyDir": {}}]}
    state = cluster(
        pod("a/Pod/bare", ownerReferences=[]),
        pod("b/Deployment/cache", spec=scratch),
        pod("c/DaemonSet/logs", spec=scratch),
        pod("d/Pod/static", ownerReferences=[], annotations={MIRROR_ANNOTATION: "x"}),
    )
    report = build_report(state)
    assert report.problems == ()
    assert [(note.subjects, note.remedy.split()[1]) for note in report.notes] == [
        (("c/DaemonSet/logs",), "--ignore-daemonsets"),
        (("b/Deployment/cache",), "--delete-emptydir-data"),
        (("a/Pod/bare-0",), "--force"),
    ]


@pytest.mark.parametrize(
    ("closed", "failure_policy", "subjects"),
    [
        ({"object_selector": FAIL_CLOSED}, "Ignore", [(JOB,)]),
        ({"namespace_selector": FAIL_CLOSED}, "Ignore", [(DB, JOB)]),
        ({}, "Ignore", []),
        ({"object_selector": FAIL_CLOSED}, "Fail", [("The gate",)]),
    ],
    ids=["by pod", "unlabeled namespace", "labeled namespace", "everything fails closed"],
)
def test_check_notes_protected_pods_that_the_fail_closed_webhook_does_not_cover(
    closed, failure_policy, subjects
):
    gate = Webhook("gate.usher.dev", failure_policy=failure_policy)
    webhooks = (gate, WEBHOOKS[1], Webhook("closed.gate.usher.dev", **closed))
    report = build_report(opted_out(cluster(*PROTECTED, pod(WEB), webhooks=webhooks)))
    assert [each.name for each in report.problems] == ["namespace-opted-out"]
    assert [note.subjects for note in report.notes] == subjects


def test_namespace_that_a_policy_covers_needs_no_label_to_fail_closed():
    webhooks = (*WEBHOOKS, Webhook("closed.gate.usher.dev", FAIL_CLOSED))
    assert notes(cluster(*PROTECTED, webhooks=webhooks)) == []
    assert notes(cluster(PROTECTED[0], webhooks=webhooks)) == ["not-fail-closed"]


def test_gate_that_does_not_answer_blocks_only_the_namespaces_that_a_policy_covers():
    def outcomes(state):
        return {each.name: each.outcome for each in build_report(state).workloads}

    other = pod("bank/StatefulSet/ledger", 0, FAILOVER)
    state = cluster(*PROTECTED, other, gate=GateAnswer(Probe.FAILED_OPEN))
    assert outcomes(state) == {
        "StatefulSet/db": "blocked",
        "Job/export": "blocked",
        "StatefulSet/ledger": "evicted",
    }
    assert set(outcomes(opted_out(state)).values()) == {"evicted"}


@pytest.mark.parametrize("conditions", [[], [{"name": "by-label"}]])
def test_remedy_for_a_silent_gate_names_its_match_conditions_if_it_has_any(conditions):
    start = decode_model(Webhook, {"name": "start.gate.usher.dev", "matchConditions": conditions})
    state = cluster(webhooks=(start, *WEBHOOKS), gate=GateAnswer(Probe.FAILED_OPEN))
    (problem,) = build_report(state).problems
    assert ("registration.gate.matchConditions" in problem.remedy) == bool(conditions)
    assert "firewall" in problem.remedy


@pytest.mark.parametrize(("policy", "notes"), [("Fail", ["gate-fails-closed"]), ("Ignore", [])])
def test_gate_that_fails_closed_for_all_pods_is_a_note(policy, notes):
    by_namespace = Webhook("closed.gate.usher.dev", FAIL_CLOSED, failure_policy="Fail")
    webhooks = (Webhook("gate.usher.dev", failure_policy=policy), by_namespace)
    report = build_report(cluster(pod(WEB), webhooks=webhooks))
    assert (report.problems, [note.name for note in report.notes]) == ((), notes)
    assert all("failurePolicy=Ignore" in note.remedy for note in report.notes)


@pytest.mark.parametrize(
    ("remaining", "with_responder", "with_wait"),
    [
        (Webhook("other.acme.io"), "evicted", "evicted"),
        (Webhook("retry.gate.usher.dev"), "held", "held"),
        (Webhook("namespaces.closed.gate.usher.dev"), "held", "held"),
        (Webhook("closed.gate.usher.dev", object_selector=FAIL_CLOSED), "held", "evicted"),
    ],
)
def test_pod_is_held_if_any_webhook_of_the_gate_selects_it(remaining, with_responder, with_wait):
    elsewhere = Webhook("gate.usher.dev", namespace_selector=FAIL_CLOSED)
    report = build_report(cluster(*PROTECTED, webhooks=(elsewhere, remaining)))
    found = {f"{each.namespace}/{each.name}": each.outcome for each in report.workloads}
    assert found == {DB: with_responder, JOB: with_wait}


def test_second_running_controller_is_a_problem():
    assert names(cluster(held_leases=[LEASE])) == []
    second = LEASE._replace(name="second-controller")
    (problem,) = build_report(cluster(held_leases=[LEASE, second])).problems
    assert problem.name == "several-controllers"
    assert f"{LEASE.name} and {LEASE.namespace}/second-controller" in problem.message


def test_namespace_label_is_the_remedy_for_a_pod_that_does_not_fail_closed():
    def notes(*by_namespace):
        by_pod = Webhook("closed.gate.usher.dev", object_selector=FAIL_CLOSED)
        webhooks = (*WEBHOOKS, by_pod, *by_namespace)
        return build_report(opted_out(cluster(*PROTECTED, webhooks=webhooks))).notes

    name = "namespaces.closed.gate.usher.dev"
    (unlabeled,) = notes(Webhook(name, FAIL_CLOSED))
    warning = "if every eviction in its namespace may fail while Usher is down"
    assert unlabeled.remedy == f"{warning}, label its namespace usher.dev/fail-closed=true"
    assert unlabeled.subjects == (JOB,)
    assert notes(Webhook(name)) == ()


@pytest.mark.parametrize(
    ("key", "value", "is_invalid"),
    [
        *((DO_NOT_DISRUPT, value, True) for value in ("True", "1d", "30", "", "yes", "0s")),
        *((DO_NOT_DISRUPT, value, False) for value in ("true", "false", "False", "30m")),
        *((SAFE_TO_EVICT, value, True) for value in ("False", "no")),
        *((SAFE_TO_EVICT, value, False) for value in ("false", "on-completion", "true")),
    ],
)
def test_annotation_value_that_protects_nothing_is_a_problem(key, value, is_invalid):
    honoring = policy(WEB, wait={"atMost": "1h", "whileAnnotated": True})
    state = cluster(pod(WEB, annotations={key: value}), SPARE, honoring)
    assert names(state) == ["invalid-annotation"] * is_invalid


def test_markup_and_control_characters_from_the_cluster_are_escaped():
    text = "[link=x]a[/link]:smile:\x1b[2J\n"
    state = cluster(pod(f"shop/Job/{text}", 0, FAILOVER, node=text), heard=())
    report = build_report(replace(state, leadership=leader(holder=text, **{PAUSED: text})))
    assert "\x1b" not in printed(report) + printed(report, is_wide=True)
    assert "is paused ([link=x]a[/link]:smile:\\x1b[2J\\x0a)" in printed(report)
    assert json.loads(json.dumps(report_json(report)))["nodes"][0]["name"] == text
