"""The report fits a screen and ends with a verdict, and ``--ignore`` accepts known problems."""

from datetime import timedelta

import pytest

from cli.forecast.report.as_json import report_json
from cli.forecast.report.building import build_report
from cli.forecast.report.ignoring import ignore
from cli.forecast.report.model import Scope
from tests.builders.forecast_objects import unschedulable, with_unready_pod
from tests.builders.realistic_cluster import NEW, OLD, ZONES, claim, realistic_cluster
from tests.cli.check.printing import printed
from tools.generate.check_scene import ZONE, apart, cluster, node, pdb, pod, policy, spread, volume
from tools.generate.status_scene import FAILOVER

DB, JOB = "shop/StatefulSet/db", "shop/Job/export"
SCHEDULER = [
    f"0/5 nodes are available: 2 node(s) {cause}, 3 node(s) were unschedulable. preemption: 0/5 "
    "nodes are available: 5 Preemption is not helpful for scheduling."
    for cause in (
        "had volume node affinity conflict",
        "didn't match pod anti-affinity rules",
        "didn't match pod topology spread constraints",
    )
]


@pytest.fixture(scope="module")
def report():
    return build_report(realistic_cluster(), OLD)


def test_70_workloads_with_12_findings_fit_72_lines_of_80_columns(report):
    assert (len(report.workloads), len(report.problems + report.notes)) == (70, 12)
    lines = printed(report).splitlines()
    assert len(lines) <= 72
    assert max(map(len, lines)) <= 80
    assert "0 other workloads with no expected outage; -o wide lists all." in lines
    assert "Note: the drain needs --delete-emptydir-data --force --ignore-daemonsets." in lines


def test_no_row_wraps_at_120_columns(report):
    lines = printed(report, 120).splitlines()
    heading = next(n for n, line in enumerate(lines) if line.startswith("WORKLOAD"))
    assert [line.split()[2] for line in lines[heading + 1 : heading + 3]] == ["held", "held"]
    assert "with no expected outage" in lines[heading + 3]
    assert max(map(len, lines)) <= 120


def test_long_name_does_not_wrap_the_other_rows():
    long = "storage-system/StatefulSet/disk-agent-" + "x" * 50
    pods = [pod(long), *(pod(f"shop/Deployment/web-{n}", 0, FAILOVER) for n in range(3))]
    lines = printed(build_report(cluster(*pods)), 120, is_wide=True).splitlines()
    assert sum(line.startswith("shop/") and line.endswith(FAILOVER) for line in lines) == 3


def test_report_ends_with_the_verdict(report):
    verdict = " ".join(printed(report).rpartition("\n\n")[2].split())
    assert verdict == (
        "Will hang the drain: consul/Deployment/consul-connect-injector, dev/Cluster/dev-db, "
        "knative-serving/Deployment/activator, knative-serving/Deployment/webhook "
        "May hang it: Webhook/virt-launcher-eviction-interceptor.kubevirt.io "
        "Pods go down: harbor/StatefulSet/harbor-database, loki/StatefulSet/loki-results-cache, "
        "shop/Pod/debug-0 "
        "An operator must move: billing/StatefulSet/billing-db, "
        "longhorn-system/InstanceManager/instance-manager-* (6), orders/Cluster/orders-db "
        "No ready pod for a time: "
        "argocd-dev/Deployment/argocd-applicationset-controller, "
        "argocd-dev/Deployment/argocd-dex-server and 51 more (remedy: keepAvailable with surge, "
        "if it can run twice). "
        "The hang has no time limit. "
        "Other holds and grace periods take up to 5h in total, one node at a time, "
        "or 4h for all nodes at once. "
        "6 problems to fix."
    )


def test_wide_output_lists_every_workload_and_node(report):
    words = printed(report, is_wide=True).split()
    assert {f"{each.namespace}/{each.name}" for each in report.workloads} <= set(words)
    assert {*OLD, "bare-pod", "local-data", "daemon-set-pod"} <= set(words)


def test_many_held_workloads_show_the_longest_holds():
    jobs = [f"shop/Job/export-{n}" for n in range(1, 15)]
    policies = [policy(job, wait={"atMost": f"{n}h"}) for n, job in enumerate(jobs, 1)]
    text = printed(build_report(cluster(*map(pod, jobs), *policies)))
    assert [job for job in jobs if job in text.split()] == jobs[4:]
    assert "4 more protected" in text


def test_pool_estimate_adds_up_responders_under_a_pdb_and_overlaps_waits():
    grace = {"terminationGracePeriodSeconds": 60}
    names = [f"node-{n}" for n in range(3)]
    state = cluster(
        *map(node, [*names, "new"]),
        *(pod(DB, n, FAILOVER, node=name, spec=grace) for n, name in enumerate(names)),
        pdb(DB, 3, 2),
        *(pod(JOB, n, node=name) for n, name in enumerate(names)),
        policy(JOB, wait={"atMost": "1h"}),
    )
    verdict = build_report(state, names).verdict
    assert (verdict.together, verdict.in_turn) == (timedelta(minutes=63), timedelta(hours=3))
    assert report_json(build_report(state))["verdict"]["togetherSeconds"] is None


@pytest.mark.parametrize(
    ("verdict", "summary"),
    [
        ({}, "Nothing to fix."),
        ({"goes_down": (DB,)}, "No problem found, but pods go down."),
        ({"may_go_down": (DB,)}, "No problem found, but pods may go down."),
    ],
)
def test_last_line_gives_no_all_clear_below_pods_that_go_down(verdict, summary):
    report = build_report(cluster())
    report = report._replace(verdict=report.verdict._replace(**verdict))
    assert printed(report).splitlines()[-1] == summary


@pytest.mark.parametrize(
    ("scope", "summary"),
    [
        (Scope("shop"), "Nothing to fix in namespace shop."),
        (Scope(nodes=("a", "b")), "Nothing to fix on a, b."),
        (Scope(nodes=tuple("abcdefg")), "Nothing to fix on a, b, c, d, e and 2 more."),
        (
            Scope("shop", ("a", "b"), "pool=old"),
            "Nothing to fix in namespace shop on 2 nodes with pool=old.",
        ),
    ],
)
def test_last_line_names_the_scope(scope, summary):
    report = build_report(cluster())
    assert printed(report, scope=scope) == printed(report).replace("Nothing to fix.", summary)


def test_ignore_accepts_a_problem_for_one_subject_or_for_all(report):
    database = "harbor/StatefulSet/harbor-database"
    one = ignore(report, ["spent-budget", f"no-remaining-node={database}", "other-webhook"])
    assert [each.subjects for each in one.problems] == [("loki/StatefulSet/loki-results-cache",)]
    assert "Ignored: spent-budget (4), no-remaining-node (1), other-webhook (1)." in printed(one)
    assert one.verdict == report.verdict
    everything = ignore(report, ["spent-budget", "no-remaining-node"])
    content = report_json(everything)
    assert (content["problems"], len(content["ignored"])) == ([], len(report.problems))
    assert printed(everything).splitlines()[-1].startswith("No other problem found, but pods go")


@pytest.mark.parametrize(
    ("value", "words"),
    [("spent-budgets", "did you mean 'spent-budget'"), ("spent-budget=", "needs a subject")],
)
def test_ignore_rejects_an_unknown_finding_or_an_empty_subject(usher, value, words):
    run = usher("check", "--ignore", value)
    assert (run.exit_code, words in run.stderr) == (2, True)


def pool_without_a_zone(*, is_stuck):
    """Fourteen StatefulSets have a pod in each zone. When stuck, those of zone c are Pending."""
    old = [node(name, {ZONE: zone}) for name, zone in zip(OLD, ZONES, strict=False)]
    new = [node(name, {ZONE: zone}) for name, zone in zip(NEW, ZONES, strict=False)]
    objects, volumes, sets = [*old, *new], {}, set()
    for number in range(14):
        name = f"search-production-{number}/StatefulSet/elasticsearch-master"
        kind = number % 3
        spec = ({}, apart("elasticsearch-master", ZONE), spread("elasticsearch-master", ZONE))[kind]
        for ordinal in range(3):
            zone = (ordinal + number) % 3
            member = pod(name, ordinal, node=OLD[zone], spec=spec or claim(f"data-{ordinal}"))
            volumes[member.metadata.namespace, f"data-{ordinal}"] = volume(ZONES[zone])
            is_pending = is_stuck and zone == 2
            objects.append(unschedulable(member, SCHEDULER[kind]) if is_pending else member)
        sets.add(member.workload_key)
        budget = pdb(name, 3, 2, maxUnavailable=1)
        objects.append(with_unready_pod(budget) if is_stuck else budget)
    return cluster(*objects, volumes=volumes, ordered_sets=frozenset(sets))


@pytest.mark.parametrize("is_stuck", [False, True], ids=["before", "during the stuck drain"])
def test_pool_that_lacks_a_zone_fits_60_lines_with_one_line_for_each_cause(is_stuck):
    report = build_report(pool_without_a_zone(is_stuck=is_stuck), OLD[:3])
    assert len({*report.verdict.hangs, *report.verdict.may_hang}) == 14
    text = printed(report)
    assert len(text.splitlines()) <= 60
    assert max(map(len, text.splitlines())) <= 80
    assert " ".join(text.split()).count("nodes are available") == 3 * is_stuck
