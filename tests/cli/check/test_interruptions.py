"""``usher check`` and ``usher drain`` name the running Jobs that a drain would interrupt."""

from dataclasses import replace
from io import StringIO

import pytest
from rich.console import Console

from cli.connection.leadership import Leadership
from cli.drain import preflight_text
from cli.forecast.prediction.interruptions import JobRemedy, find_interruptions
from cli.forecast.preflight.results import check_pod
from cli.forecast.report.building import build_report
from cluster.installation.registration.probe import GateAnswer, Probe
from tests.builders.forecast_objects import with_status
from tests.cli.check.printing import last_line, printed
from tools.generate.check_scene import cluster, node, pdb, pod, policy
from tools.generate.status_scene import FAILOVER, LEASE, before

JOB = "shop/Job/export"
NODES = node("node-1"), node("node-2")
NEVER = {"restartPolicy": "Never"}
UNTIL_IT_ENDS = policy(JOB, wait={"atMost": "4h"})
LINE = (
    f"Jobs that will be interrupted: {JOB} (remedy: the policy for Jobs). "
    "See docs/keep-available.md#protect-jobs."
)


def job(name=JOB, *responders, **metadata):
    labels = {"app": "export", "batch.kubernetes.io/job-name": name.rpartition("/")[2]}
    return pod(name, 0, *responders, spec=NEVER, labels=labels, **metadata)


def waiting(**conditions):
    return policy(JOB, wait={"atMost": "4h", **conditions})


def in_check(state):
    return dict(build_report(state).verdict.interruptions)


def in_drain(state):
    results = [check_pod(each, state.context) for each in state.pods]
    return dict(find_interruptions(results, state.context))


@pytest.mark.parametrize("find", [in_check, in_drain])
@pytest.mark.parametrize(
    ("objects", "expected"),
    [
        ([job()], {JOB: JobRemedy.POLICY}),
        ([job(), waiting(keepAvailable=True)], {JOB: JobRemedy.POLICY}),
        ([job(), waiting(minAge="2h")], {JOB: JobRemedy.POLICY}),
        ([job(), waiting(whileAnnotated=True)], {JOB: JobRemedy.POLICY}),
        ([job(), waiting(**{"while": {"matchLabels": {"busy": "true"}}})], {JOB: JobRemedy.POLICY}),
        ([job(), pdb(JOB, 1, 0)], {JOB: JobRemedy.POLICY}),
        ([job(), pdb(JOB, 1, 1)], {}),
        ([job(), UNTIL_IT_ENDS], {}),
        ([job(JOB, FAILOVER)], {}),
        ([job(deletionTimestamp=before())], {}),
        ([with_status(job(), phase="Succeeded")], {}),
        ([with_status(job(), phase="Pending")], {}),
        ([pod("ci/Workflow/build", spec=NEVER)], {"ci/Workflow/build": JobRemedy.SELECTOR}),
        ([pod("ci/Pod/a", spec=NEVER, ownerReferences=[])], {"ci/Pod/a-0": JobRemedy.SELECTOR}),
        ([pod("ci/Pod/a", spec={"restartPolicy": "Always"}, ownerReferences=[])], {}),
        ([pod("shop/Deployment/web"), pod("shop/DaemonSet/logs")], {}),
    ],
)
def test_pod_is_named_unless_the_drain_waits_for_its_work(find, objects, expected):
    assert find(cluster(*NODES, *objects)) == expected


@pytest.mark.parametrize(
    "installation",
    [
        {"gate": GateAnswer(Probe.ANSWERED, mode="warn")},
        {"webhooks": []},
        {"webhooks": [], "leadership": Leadership(LEASE), "is_api_served": False},
    ],
    ids=["warns", "off", "absent"],
)
def test_policy_is_no_remedy_without_a_gate_that_holds(installation):
    assert in_check(cluster(*NODES, job(), UNTIL_IT_ENDS, **installation)) == {JOB: JobRemedy.GATE}


def test_silent_gate_interrupts_only_the_jobs_of_namespaces_that_no_policy_covers():
    other = "bank/Job/backup"
    silent = GateAnswer(Probe.FAILED_OPEN)
    state = cluster(*NODES, job(), job(other), UNTIL_IT_ENDS, gate=silent)
    assert in_check(state) == {other: JobRemedy.GATE}


def test_policy_is_no_remedy_in_a_namespace_that_the_gate_skips():
    name = "kube-system/Job/backup"
    assert in_check(cluster(*NODES, job(name))) == {name: JobRemedy.NONE}


@pytest.mark.parametrize("find", [in_check, in_drain])
def test_unlisted_policy_may_hold_the_job(find):
    state = cluster(*NODES, job())
    state = replace(state, context=replace(state.context, has_hidden_policies=True))
    assert find(state) == {JOB: JobRemedy.UNKNOWN}


def test_interrupted_job_is_no_problem_and_no_all_clear():
    report = build_report(cluster(*NODES, job()))
    text = " ".join(printed(report).split())
    assert LINE in text
    assert "0 other workloads with no expected outage" in text
    assert last_line(report) == "No problem found, but Jobs are interrupted."
    assert report.problems + report.notes == ()


def test_job_on_a_node_that_stays_is_not_named():
    assert not build_report(cluster(*NODES, job()), ["node-2"]).verdict.interruptions


def test_only_wide_output_names_all_of_many_jobs():
    report = build_report(cluster(*NODES, *(job(f"{JOB}-{n}") for n in range(300))))
    assert "and 295 more" in " ".join(printed(report).split())
    assert printed(report, is_wide=True).rpartition("interrupted:")[2].count(JOB) == 300


@pytest.mark.parametrize("is_dry_run", [False, True])
def test_drain_warns_with_the_same_line(is_dry_run):
    state, file = cluster(*NODES, job()), StringIO()
    results = [check_pod(each, state.context) for each in state.pods]
    found = find_interruptions(results, state.context)
    parts = (
        [preflight_text.render(results, interruptions=found)]
        if is_dry_run
        else preflight_text.render_findings(results, interruptions=found)
    )
    Console(file=file, width=80).print(*parts)
    assert f"Warnings: {LINE}" in " ".join(file.getvalue().split())
