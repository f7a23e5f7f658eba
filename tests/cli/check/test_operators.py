"""PDBs that an operator manages, other webhooks, and what else stops kubectl."""

import pytest
import yaml
from msgspec import structs

from cli.forecast.preflight.closed_pdbs import with_sibling_pods
from cli.forecast.report.building import build_report
from cli.status.remaining import remaining_pods
from cluster.installation.registration.webhooks import Webhook, WebhookRule
from drain.objects.node import Node
from rules.model.decode import decode_model
from rules.model.policies import LabelSelector, ResponderPolicy
from tests.builders.forecast_objects import unschedulable, with_counts, with_status
from tests.builders.realistic_cluster import CNPG, EVICTIONS, LONGHORN, custom_pod, owned
from tests.cli.check.printing import OUTAGE, UNCERTAIN, UNCERTAIN_OUTAGE, last_line
from tools import ROOT
from tools.generate.check_scene import HOSTNAME, WEBHOOKS, cluster, node, pdb, pod
from tools.generate.status_scene import FAILOVER, before

DB, WEB = "shop/StatefulSet/db", "shop/Deployment/web"
POSTGRES = "shop/Cluster/db"
CLOSED = pdb(DB, 1, 1)
ACME = "acme.io/v1"
CNPG_PDB = owned(CLOSED, CNPG, "Cluster", "db")
SPILO = {"app": "db", "application": "spilo"}
PDB_EDITS = ("minAvailable", "maxUnavailable", "AlwaysAllow", "annotate", "then delete the PDB")


@pytest.mark.parametrize(
    ("objects", "words"),
    [
        (
            [custom_pod(POSTGRES, CNPG), custom_pod(POSTGRES, CNPG, 1, labels={}), CLOSED],
            "CloudNativePG promotes",
        ),
        ([pod(DB, labels=SPILO), CLOSED], "Zalando"),
        ([custom_pod("shop/InstanceManager/db", LONGHORN), CLOSED], "Longhorn"),
        ([pod("shop/Deployment/db"), owned(CLOSED, "ceph.rook.io/v1", "CephCluster", "c")], "Rook"),
        ([pod(DB), pod(DB, 1, labels={}), pod(DB, 2, labels={}), CLOSED], "only the primary"),
        ([custom_pod("shop/Store/db", ACME), owned(CLOSED, ACME, "Store", "db")], "its operator"),
    ],
    ids=["CloudNativePG", "Zalando", "Longhorn", "Rook", "primary", "own pods and PDB"],
)
def test_operator_managed_pdb_that_allows_no_disruption_is_a_note_and_may_block(objects, words):
    state = cluster(node("node-1"), node("node-2"), *objects)
    report = build_report(state, ["node-1"])
    (workload,), (note,) = report.workloads, report.notes
    assert (workload.outcome, report.problems, note.name) == ("may-block", (), "operator-budget")
    assert words in note.message
    assert not any(each in note.remedy for each in (*PDB_EDITS, "replicas"))
    assert (report.verdict.operator_moves, report.verdict.may_hang) == (note.subjects, ())
    is_unknown = words in ("only the primary", "its operator")
    assert last_line(report) == (UNCERTAIN if is_unknown else "Nothing to fix.")
    (status,) = remaining_pods(state.pods[:1], with_sibling_pods(state.context, state.pods))
    assert words in status.message


@pytest.mark.parametrize(
    ("objects", "remedy"),
    [
        ([pod("shop/Deployment/db"), owned(CLOSED, ACME, "Installer", "x")], "in Installer/x"),
        ([pod(DB), owned(CLOSED, ACME, "Installer", "x")], "in Installer/x"),
        ([custom_pod("shop/Store/db", ACME), CLOSED], "lower minAvailable"),
        ([custom_pod(POSTGRES, CNPG), CLOSED], "lower minAvailable"),
        ([*(custom_pod(POSTGRES, CNPG, n) for n in (0, 1)), pdb(DB, 2, 2)], "lower minAvailable"),
        ([*(pod(DB, n, labels=SPILO) for n in (0, 1)), pdb(DB, 2, 2)], "lower minAvailable"),
        ([custom_pod("shop/ShareManager/db", LONGHORN), CLOSED], "lower minAvailable"),
        ([pod(DB), owned(CLOSED, "ceph.rook.io/v1", "CephObjectStore", "s")], "CephObjectStore/s"),
        ([pod(DB), owned(CLOSED, "v1", "Pod", "step")], "wait until Pod/step ends"),
    ],
)
def test_pdb_that_allows_no_disruption_is_a_problem_if_no_operator_will_relax_it(objects, remedy):
    report = build_report(cluster(*objects))
    (problem,) = report.problems
    assert (report.workloads[0].outcome, problem.name) == ("blocked", "spent-budget")
    assert remedy in problem.remedy


def test_zalando_remedy_does_not_ask_for_a_readiness_label():
    """With that setting, a cordon alone no longer moves the primary."""
    (note,) = build_report(cluster(pod(DB, labels=SPILO), CLOSED)).notes
    assert note.remedy.startswith("if the operator has a node_readiness_label, also remove")


def osds(owner):
    """Two OSDs on each of three hosts, under Rook's default PDB."""
    labels = {"app": "osd", "pod-template-hash": "5f7c"}
    hosts = [f"node-{n}" for n in range(3)]
    pods = [
        pod(f"ceph/Deployment/osd-{n}", node=host, labels=labels, spec=pinned(host))
        for n, host in enumerate(hosts * 2)
    ]
    return cluster(*map(node, hosts), *pods, owner(pdb("ceph//osd", 6, 5, maxUnavailable=1)))


def pinned(host):
    return {"nodeSelector": {HOSTNAME: host}}


def test_check_reports_no_problem_for_ceph_osds_whose_pdb_rook_manages():
    state = osds(lambda budget: owned(budget, "ceph.rook.io/v1", "CephCluster", "ceph"))
    report = build_report(state)
    assert (report.problems, len(report.verdict.operator_moves)) == ((), 6)
    assert [each.name for each in report.notes] == ["operator-budget", "pending-replacement"]
    (removal,) = build_report(state, ["node-0"]).problems
    assert (removal.name, removal.remedy[:8]) == ("no-remaining-node", "add OSDs")
    (control,) = build_report(osds(lambda budget: budget)).problems
    assert control.name == "unschedulable-replacement"


def instance(number, role, *responders):
    labels = {"cnpg.io/podRole": "instance", "cnpg.io/instanceRole": role}
    labels |= {"app": "db"} if role == "primary" else {}
    owner = {"apiVersion": CNPG, "kind": "Cluster", "name": "db", "controller": True}
    return pod(POSTGRES, number, *responders, labels=labels, ownerReferences=[owner])


STANDBY = instance(1, "replica")
UNREADY = with_status(STANDBY, conditions=())


@pytest.mark.parametrize("responders", [(), (FAILOVER,)])
@pytest.mark.parametrize(
    ("standbys", "outcome", "remedy"),
    [
        ([], "blocked", "set spec.instances: 2"),
        ([UNREADY], "blocked", "fix that pod"),
        ([unschedulable(STANDBY)], "blocked", "add a node that fits that pod"),
        ([instance(2, "replica"), UNREADY], "blocked", "fix that pod"),
        ([instance(2, "replica"), unschedulable(STANDBY)], "may-block", "keep all instances"),
        (
            [instance(2, "replica"), UNREADY, unschedulable(instance(3, "replica"))],
            *("may-block", "keep all instances"),
        ),
        ([STANDBY], "may-block", "keep all instances ready"),
    ],
    ids=["alone", "unready", "Pending", "one unready", "one Pending", "one of each", "ready"],
)
def test_cloudnativepg_waits_for_an_unready_instance_unless_one_is_pending(
    standbys, outcome, remedy, responders
):
    elsewhere = [
        structs.replace(each, spec=structs.replace(each.spec, node_name="")) for each in standbys
    ]
    report = build_report(cluster(instance(0, "primary", *responders), *elsewhere, CNPG_PDB))
    (found,) = (each for each in report.problems + report.notes if "budget" in each.name)
    assert (report.workloads[0].outcome, bool(report.problems)) == (outcome, outcome == "blocked")
    assert found.remedy.startswith(remedy)


def test_pdbs_that_wait_for_the_same_missing_node_share_one_problem():
    web = (pod(WEB), unschedulable(pod(WEB, 1)), with_counts(pdb(WEB, 1, 1), expected_pods=2))
    postgres = (instance(0, "primary"), unschedulable(STANDBY), CNPG_PDB)
    (problem,) = build_report(cluster(*web, *postgres)).problems
    assert (problem.name, problem.subjects) == ("spent-budget", (POSTGRES, WEB))
    assert problem.message == (
        "is held by a PDB that waits for a pod that cannot be scheduled: 0/2 nodes are available"
    )


def placed(one, host, *, is_pinned=False):
    selector = {HOSTNAME: host} if is_pinned else {}
    spec = structs.replace(one.spec, node_name=host, node_selector=selector)
    return structs.replace(one, spec=spec)


def switchover(*objects, nodes):
    """Return the database's outcome, and the texts of the problems about its switchover."""
    hosts = (node("node-1"), node("node-2"), node("node-3"), node("old", unschedulable=True))
    report = build_report(cluster(*hosts, *objects), nodes)
    found = [each for each in report.problems if each.name == "unschedulable-replacement"]
    hanging = report.verdict.hangs + report.verdict.may_hang
    assert hanging == tuple(subject for each in found for subject in each.subjects)
    return report.workloads[0].outcome, [f"{each.message}; {each.remedy}" for each in found]


PINNED = placed(STANDBY, "node-1", is_pinned=True)
PINNED_ELSEWHERE = placed(instance(2, "replica"), "node-2", is_pinned=True)
NEW_STANDBY = "names their node; add a standby on a node that stays"


@pytest.mark.parametrize(
    ("standbys", "nodes", "outcome", "words"),
    [
        ([PINNED], (), "blocked", NEW_STANDBY),
        ([PINNED], ["node-1"], "blocked", NEW_STANDBY),
        ([PINNED_ELSEWHERE], ["node-1", "node-2"], "blocked", NEW_STANDBY),
        ([placed(STANDBY, "old")], ["node-1"], "blocked", "drain or uncordon a standby's node"),
        ([placed(STANDBY, "old")], (), "may-block", "drain or uncordon a standby's node"),
        ([STANDBY], (), "may-block", ""),
        ([PINNED_ELSEWHERE], (), "may-block", ""),
        ([PINNED, PINNED_ELSEWHERE], (), "may-block", ""),
        ([placed(STANDBY, "old")], ["node-1", "old"], "may-block", ""),
    ],
)
def test_switchover_needs_a_standby_on_a_schedulable_node(standbys, nodes, outcome, words):
    found, texts = switchover(instance(0, "primary"), *standbys, CNPG_PDB, nodes=nodes)
    assert (found, [words in each for each in texts]) == (outcome, [True] if words else [])


@pytest.mark.parametrize(
    ("labels", "responders", "if_pinned", "otherwise"),
    [
        (SPILO, (), "blocked", "may-block"),
        ({"app": "db"}, (), "may-block", "may-block"),
        ({"app": "db"}, (FAILOVER,), "may-block", "held"),
    ],
    ids=["Zalando", "unknown operator", "responder"],
)
def test_primary_outside_cloudnativepg_needs_a_standby_that_fits_another_node(
    labels, responders, if_pinned, otherwise
):
    def with_standby(host, **how):
        standby = placed(pod(DB, 1, labels={}), host, **how)
        return switchover(pod(DB, 0, *responders, labels=labels), standby, CLOSED, nodes=())

    outcome, (text,) = with_standby("node-1", is_pinned=True)
    assert (outcome, text.endswith(NEW_STANDBY)) == (if_pinned, True)
    assert with_standby("node-1") == with_standby("old") == (otherwise, [])


def test_cloudnativepg_policy_is_recommended_until_one_covers_the_switchover():
    def is_recommended(*objects):
        report = build_report(cluster(instance(0, "primary"), CNPG_PDB, *objects))
        return any(example in each.remedy for each in report.notes)

    def shipped(values):
        text = (ROOT / example).read_text().replace("[primary, unhealthy]", values)
        document = yaml.safe_load(text)
        document["metadata"]["namespace"] = "shop"
        return decode_model(ResponderPolicy, document)

    example = "examples/policies/cloudnative-pg.yaml"
    assert is_recommended(STANDBY)
    assert is_recommended(STANDBY, shipped("[primary]"))
    assert not is_recommended(STANDBY, shipped("[primary, unhealthy]"))
    assert not is_recommended()


@pytest.mark.parametrize("expected", [2, 3], ids=["third pod not created", "all pods exist"])
def test_remedy_does_not_loosen_a_quorum_pdb_that_has_an_unready_pod(expected):
    pods = [pod(DB, n) for n in range(expected - 1)] + [with_status(pod(DB, 9), conditions=())]
    counts = {"current_healthy": expected - 1, "expected_pods": expected, "disruptions_allowed": 0}
    quorum = with_counts(pdb(DB, 3, 2), **counts)
    for budget in (quorum, owned(quorum, "acme.io/v1", "Store", "db"))[: expected - 1]:
        (problem,) = build_report(cluster(*pods, budget)).problems
        assert problem.remedy == "fix its unready pods, or wait for them"


@pytest.mark.parametrize(
    ("target", "budget", "name"),
    [
        (pod(WEB, 0, FAILOVER), pdb(WEB, 1, 1), "spent-budget"),
        (pod("shop/Job/web"), pdb(WEB, 1, 1, maxUnavailable=0), "spent-budget"),
        (pod(WEB, 0, FAILOVER), pdb(WEB, 1, 0), "stranding-budget"),
    ],
)
def test_no_remedy_edits_a_pdb_that_has_an_owner(target, budget, name):
    (unowned,) = build_report(cluster(target, budget)).problems
    assert any(each in unowned.remedy for each in PDB_EDITS)
    (problem,) = build_report(cluster(target, owned(budget, "apps/v1", "Deployment", "x"))).problems
    assert (problem.name, "Deployment/x" in problem.remedy) == (name, True)
    assert not any(each in problem.remedy for each in PDB_EDITS)


def test_remedy_for_several_pdbs_deletes_only_one_without_an_owner():
    mine = pdb(WEB, 2, 1)
    theirs = owned(pdb(WEB, 2, 1), "acme.io/v1", "Store", "x")
    theirs = structs.replace(theirs, metadata=structs.replace(theirs.metadata, name="theirs"))
    for budgets, start in (
        ((mine, theirs), "leave the pod out of web. If no other pod loses its PDB,"),
        ((theirs, theirs), "turn one off"),
    ):
        (problem,) = build_report(cluster(pod(WEB), *budgets)).problems
        assert problem.remedy.startswith(start)


def test_remedy_that_adds_replicas_also_says_to_raise_the_minimum_of_any_hpa():
    (problem,) = build_report(cluster(pod(WEB), pdb(WEB, 1, 1))).problems
    assert "run 2 replicas (with an HPA, raise its minimum)" in problem.remedy


@pytest.mark.parametrize("target", [pod(WEB, ownerReferences=[]), pod("shop/Job/web")])
def test_more_replicas_are_not_advised_for_a_job_or_bare_pod(target):
    assert "replicas" not in build_report(cluster(target, pdb(WEB, 1, 1))).problems[0].remedy


@pytest.mark.parametrize(
    ("fields", "is_named"),
    [
        ({}, True),
        ({"rules": (WebhookRule(("*",), ("*",), ("*/*",)),)}, True),
        ({"rules": (WebhookRule(("CREATE",), ("",), ("pods/*",)),)}, True),
        ({"rules": (WebhookRule(("*",), ("*",), ("*",)),)}, False),
        ({"rules": (WebhookRule(("UPDATE",), ("",), ("pods/eviction",)),)}, False),
        ({"rules": (WebhookRule(("*",), ("apps",), ("*/*",)),)}, False),
        ({"rules": (WebhookRule(("*",), ("*",), ("*/*",), "Cluster"),)}, False),
        ({"namespace_selector": LabelSelector({"team": "vms"})}, False),
        ({"object_selector": LabelSelector({"app": "web"})}, False),
        ({"name": "closed.gate.usher.dev"}, False),
    ],
)
def test_other_webhook_on_evictions_is_named(fields, is_named):
    webhook = Webhook(**{"name": "vms.acme.io", "rules": (EVICTIONS,)} | fields)
    report = build_report(cluster(pod(WEB), webhooks=(*WEBHOOKS, webhook)))
    subjects = ("Webhook/vms.acme.io",) if is_named else ()
    assert tuple(each.subjects[0] for each in report.notes) == subjects
    is_general = "*" in "".join(webhook.rules[0].resources)
    assert (report.problems, report.verdict.may_hang) == ((), () if is_general else subjects)
    assert last_line(report) == (UNCERTAIN_OUTAGE if is_named and not is_general else OUTAGE)


@pytest.mark.parametrize(
    ("workload", "metadata", "words"),
    [
        (WEB, {"deletionTimestamp": before(minutes=2)}, "after its grace period"),
        (WEB, {"deletionTimestamp": before(minutes=2), "finalizers": ["a.io/b"]}, "a.io/b"),
        (WEB, {"deletionTimestamp": before(seconds=5)}, ""),
        ("shop/DaemonSet/web", {"deletionTimestamp": before(minutes=2)}, ""),
    ],
)
def test_pod_that_is_overdue_in_terminating_blocks_its_node(workload, metadata, words):
    report = build_report(cluster(pod(workload, **metadata)), ["node-1"])
    subjects = ("shop/Pod/web-0",) if words else ()
    assert (report.verdict.hangs, report.nodes[0].causes) == (subjects, subjects)
    assert report.nodes[0].outcome == ("blocked" if words else "evicted")
    assert [(p.name, words in p.message) for p in report.problems] == [("stuck-pod", True)] * len(
        subjects
    )


@pytest.mark.parametrize(
    ("workload", "status", "outcome"),
    [
        (WEB, "Unknown", "blocked"),
        (WEB, "False", "may-block"),
        (WEB, "True", "evicted"),
        ("shop/DaemonSet/logs", "Unknown", "evicted"),
    ],
)
def test_node_that_is_not_ready_blocks_if_it_has_pods_to_evict(workload, status, outcome):
    conditions = [{"type": "Ready", "status": status}]
    document = {"metadata": {"name": "node-1"}, "status": {"conditions": conditions}}
    state = cluster(decode_model(Node, document), node("node-2"), pod(workload))
    report = build_report(state, ["node-1"])
    assert report.nodes[0].outcome == outcome
    assert [each.name for each in report.problems] == ["node-not-ready"] * (outcome != "evicted")


@pytest.mark.parametrize(
    ("phase", "node_name", "notes"),
    [("Pending", "node-1", ["bare-pod"]), ("Pending", "", []), ("Succeeded", "node-1", [])],
)
def test_bare_pod_needs_force_as_soon_as_it_has_a_node(phase, node_name, notes):
    bare = with_status(pod(WEB, node=node_name, ownerReferences=[]), phase=phase, conditions=())
    report = build_report(cluster(bare))
    assert ([each.name for each in report.notes], report.workloads) == (notes, ())
