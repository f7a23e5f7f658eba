"""Drains that hang although each PDB seems fine, and remedies that would do harm."""

import pytest

from cli.forecast.preflight.closed_pdbs import with_sibling_pods
from cli.forecast.report.building import build_report
from cli.status.remaining import remaining_pods
from controller.add_ons.surge.deployments import AutoscalerObject
from drain.objects.node import Node
from rules.model.decode import decode_model
from rules.model.policies import SURGE_RESPONDER
from tests.builders.forecast_objects import (
    deployment,
    disk,
    pod_webhook,
    unready,
    unschedulable,
    with_counts,
    with_unready_pod,
)
from tests.builders.realistic_cluster import claim
from tests.cli.check.printing import OUTAGE, UNCERTAIN_OUTAGE, last_line
from tests.cli.check.scenes.hangs import DB, GUARD, NODES, WEB
from tests.cli.check.scenes.replacements import verdict
from tools.generate.check_scene import WEBHOOKS, ZONE, cluster, node, pdb, pod, service, volume
from tools.generate.status_scene import before

GPU = "example.com/gpu"
FITS = ("evicted", [])


def guarded(*objects, nodes=("node-1",), **fields):
    webhooks = (*WEBHOOKS, pod_webhook(**fields))
    state = cluster(*NODES, *objects, service("shop/Deployment/guard"), webhooks=webhooks)
    return build_report(state, nodes)


@pytest.mark.parametrize("nodes", [(), ("node-1",)], ids=["in turn", "pool"])
@pytest.mark.parametrize("replicas", [1, 2])
def test_drain_that_evicts_all_pods_of_a_webhook_that_covers_them_is_a_problem(nodes, replicas):
    report = guarded(*(pod(GUARD, n) for n in range(replicas)), nodes=nodes)
    (problem,) = report.problems
    assert (problem.name, GUARD in problem.message) == ("self-blocking-webhook", True)
    assert (report.verdict.may_hang, report.verdict.may_go_down) == (problem.subjects, (GUARD,))


@pytest.mark.parametrize(
    ("objects", "fields"),
    [
        ([pod(GUARD)], {"failurePolicy": "Ignore"}),
        ([pod(GUARD)], {"objectSelector": {"matchLabels": {"app": "web"}}}),
        ([pod(GUARD)], {"namespaceSelector": {"matchLabels": {"guarded": "true"}}}),
        ([pod(GUARD)], {"rules": []}),
        ([pod(GUARD), pod(GUARD, 1, node="node-2")], {}),
        ([pod(GUARD), pod(GUARD, 1), pdb(GUARD, 2, 1)], {}),
        ([pod(GUARD, 0, SURGE_RESPONDER)], {}),
        ([pod("shop/DaemonSet/guard")], {}),
    ],
)
def test_webhook_that_cannot_block_its_own_replacements_is_no_problem(objects, fields):
    for nodes in ((), ("node-1",)):
        assert guarded(*objects, nodes=nodes, **fields).problems == ()


@pytest.mark.parametrize(("desired", "problems"), [(1, ["self-blocking-webhook"]), (2, [])])
def test_webhook_is_reported_as_blocking_its_own_replacements_if_other_pods_satisfy_its_pdb(
    desired, problems
):
    labels = {"app": "guard", "part-of": "policy"}
    other = pod(WEB, node="node-2", labels={"part-of": "policy"})
    shared = pdb(GUARD, 2, desired, selector={"matchLabels": {"part-of": "policy"}})
    found = guarded(pod(GUARD, labels=labels), other, shared).problems
    assert [each.name for each in found if each.name != "spent-budget"] == problems


def test_webhook_with_a_url_is_not_checked():
    report = guarded(pod(GUARD), clientConfig={"url": "https://guard.acme.io"})
    (note,) = report.notes
    assert (note.name, note.subjects) == ("not-checked", ("Webhook/guard.acme.io",))
    assert last_line(report) == UNCERTAIN_OUTAGE


@pytest.mark.parametrize(
    ("host", "fields"),
    [
        ("localhost:5443", {}),
        ("127.0.0.1:9443", {}),
        ("[::1]", {}),
        ("guard.acme.io", {"failurePolicy": "Ignore"}),
        ("guard.acme.io", {"namespaceSelector": {"matchLabels": {"guarded": "true"}}}),
    ],
)
def test_webhook_with_a_url_gets_no_note_if_the_drain_cannot_block_it(host, fields):
    report = guarded(pod(GUARD), clientConfig={"url": f"https://{host}/pods"}, **fields)
    assert (report.notes, last_line(report)) == ((), OUTAGE)


def test_only_the_host_of_a_webhooks_url_is_kept():
    assert "s3cret" not in repr(pod_webhook(clientConfig={"url": "https://a.io/gate/s3cret"}))


@pytest.mark.parametrize(
    ("number", "on", "is_ordered", "expected"),
    [
        (0, "node-2", True, ("blocked", ["replacement-not-created"])),
        (0, "node-1", True, ("may-block", ["replacement-not-created"])),
        (9, "node-2", True, FITS),
        (0, "node-2", False, FITS),
    ],
    ids=["lower ordinal", "also evicted", "higher ordinal", "parallel"],
)
def test_ordered_stateful_set_waits_for_an_unready_pod(number, on, is_ordered, expected):
    pods = (unready(pod(DB, number, node=on)), pod(DB, 1), pod(DB, 2))
    pods += (pod(DB, 3, node="node-2"), pod(DB, 4, node="node-2"))
    ordered = frozenset([pods[0].workload_key] if is_ordered else [])
    budget = with_unready_pod(pdb(DB, 5, 3, maxUnavailable=2))
    assert verdict(*NODES, *pods, budget, workload=DB, ordered_sets=ordered) == expected


@pytest.mark.parametrize(("on", "outcome"), [("node-1", "may-block"), ("node-2", "blocked")])
def test_exhausted_pdb_may_allow_evictions_again_if_the_drain_replaces_its_unready_pod(on, outcome):
    pods = (pod(WEB), unready(pod(WEB, 1, node=on)), pod(WEB, 2, node="node-2"))
    budget = with_unready_pod(pdb(WEB, 3, 2, maxUnavailable=1))
    assert verdict(*NODES, *pods, budget) == (outcome, ["spent-budget"])


@pytest.mark.parametrize(
    ("nodes", "policy", "expected"),
    [
        (NODES[:1], "", ("may-block", ["unschedulable-replacement", "pending-replacement"])),
        (NODES[:1], "AlwaysAllow", ("evicted", ["pending-replacement"])),
        (NODES, "", FITS),
    ],
)
def test_pdb_may_block_an_unready_pod_after_the_last_ready_one_is_evicted(nodes, policy, expected):
    budget = with_unready_pod(pdb(WEB, 2, 0, maxUnavailable=2, unhealthyPodEvictionPolicy=policy))
    assert verdict(*nodes, pod(WEB), unready(pod(WEB, 1)), budget, nodes=()) == expected


def offering(name, allocatable):
    document = {"metadata": {"name": name}, "status": {"allocatable": allocatable}}
    return decode_model(Node, document)


@pytest.mark.parametrize("containers", ["containers", "initContainers"])
@pytest.mark.parametrize(
    ("old", "new", "fits"),
    [
        ({GPU: "2"}, {}, False),
        ({GPU: "2"}, {GPU: "0"}, False),
        ({GPU: "2"}, {GPU: "2"}, True),
        ({}, {}, True),
    ],
    ids=["none", "zero", "enough", "not a node's resource"],
)
def test_replacement_needs_a_node_that_offers_its_extended_resource(containers, old, new, fits):
    spec = {containers: [{"resources": {"limits": {GPU: "1", "cpu": "1"}}}]}
    objects = (offering("node-1", old | {"cpu": "4"}), offering("node-2", new), pdb(WEB, 2, 1))
    report = build_report(cluster(*objects, *(pod(WEB, n, spec=spec) for n in range(2))))
    assert report.workloads[0].outcome == ("evicted" if fits else "blocked")
    checked = [each for each in report.problems if each.name != "unchecked-replacement"]
    assert (len(checked) < len(report.problems)) is (not old)
    found = [(f"needs the resource {GPU}" in each.message, each.remedy) for each in checked]
    assert found == ([] if fits else [(True, "add a node that fits")])


def test_remedy_for_a_zonal_volume_does_not_advise_relaxing_a_constraint():
    objects = (node("node-1", {ZONE: "a"}), node("node-2", {ZONE: "b"}), pod(DB, spec=claim("a")))
    state = cluster(*objects, volumes={("shop", "a"): volume("a")})
    assert build_report(state, ["node-1"]).problems[0].remedy == "add a node that fits"


def autoscaler(maximum):
    spec = {"scaleTargetRef": {"kind": "Deployment", "name": "web"}, "maxReplicas": maximum}
    document = {"metadata": {"name": "web", "namespace": "shop"}, "spec": spec}
    return {"autoscalers": [decode_model(AutoscalerObject, document)]}


QUOTA = {"type": "ReplicaFailure", "status": "True", "message": "exceeded quota"}
FAILING = unschedulable(pod(WEB, 1, labels={"pod-template-hash": "5f7c"}))


@pytest.mark.parametrize(
    ("others", "facts", "cause"),
    [
        ([], {}, ""),
        ([], autoscaler(2), ""),
        ([], autoscaler(1), "allows no more than 1 replicas"),
        ([], disk("ReadWriteMany"), ""),
        ([], disk("ReadWriteOnce", nfs={}), "allows only one node to write"),
        ([], disk("ReadWriteOnce"), "allows only one node to write"),
        ([], deployment(paused=True), "is paused"),
        ([], deployment({"conditions": [QUOTA]}), "exceeded quota"),
        ([], deployment({"replicas": 2, "updatedReplicas": 1}), ""),
        ([FAILING], deployment({"replicas": 2, "updatedReplicas": 1}), "stuck in a rollout"),
        ([FAILING], {}, "scaling back down would delete it"),
    ],
)
def test_surge_is_predicted_to_unblock_a_pdb_only_if_the_surge_can_start(others, facts, cause):
    surged = pod(WEB, 0, SURGE_RESPONDER, spec=claim("data"))
    report = build_report(cluster(surged, *others, pdb(WEB, 1, 1), **facts))
    assert report.workloads[0].outcome == ("blocked" if cause else "held")
    assert [cause in each.message for each in report.problems] == [True] * bool(cause)


def test_blocking_pdb_names_the_claim_even_if_no_other_node_can_mount_it():
    nodes = (node("node-1", {ZONE: "a"}), node("node-2", {ZONE: "b"}))
    surged = pod(WEB, 0, SURGE_RESPONDER, spec=claim("data"))
    zonal = disk("ReadWriteOnce", **volume("a").spec)
    (problem,) = build_report(cluster(*nodes, surged, pdb(WEB, 1, 1), **zonal)).problems
    assert "surge cannot help, because PersistentVolumeClaim data" in problem.message


@pytest.mark.parametrize(
    ("target", "facts", "remedy"),
    [
        (pod(WEB), deployment(), "run 2 replicas"),
        (pod(WEB), deployment(strategy={"type": "Recreate"}), ""),
        (pod(WEB, spec=claim("data")), disk("ReadWriteOnce"), ""),
        (pod(WEB, spec=claim("data")), disk("ReadWriteOncePod"), ""),
        (pod(WEB, spec=claim("data")), disk("ReadWriteOnce", nfs={}), ""),
        (pod(WEB, spec=claim("data")), {}, ""),
        (pod(WEB, spec=claim("data")), disk("ReadWriteMany"), "run 2 replicas"),
        (pod("shop/StatefulSet/web", spec=claim("data")), disk("ReadWriteOnce"), ""),
        (pod("shop/StatefulSet/web", spec=claim("data-web-0")), {}, ""),
        (pod(WEB), autoscaler(1), "raise the minimum and maximum of"),
        (pod(WEB), autoscaler(2), "raise the minimum of"),
    ],
)
def test_remedy_adds_a_replica_only_where_one_can_run(target, facts, remedy):
    (problem,) = build_report(cluster(target, pdb(WEB, 1, 1), **facts)).problems
    assert remedy in problem.remedy
    assert ("replicas" in problem.remedy) == bool(remedy)


@pytest.mark.parametrize(("second_node", "may_hang"), [("node-1", True), ("node-2", False)])
def test_surge_may_hang_on_a_claim_that_only_one_node_has_mounted(second_node, may_hang):
    pods = [
        pod(WEB, number, SURGE_RESPONDER, node=name, spec=claim("data"))
        for number, name in enumerate(["node-1", second_node])
    ]
    report = build_report(cluster(*pods, pdb(WEB, 2, 2), **disk("ReadWriteOnce")))
    assert (report.verdict.hangs, bool(report.verdict.may_hang)) == ((), may_hang)
    assert any("unable to mount" in each.message for each in report.notes) == may_hang


def test_shared_claim_with_unknown_access_modes_is_not_blamed():
    pods = [pod(WEB, number, SURGE_RESPONDER, spec=claim("data")) for number in range(2)]
    report = build_report(cluster(*pods, pdb(WEB, 2, 2)))
    assert not report.verdict.may_hang
    assert not any("unable to mount" in each.message for each in report.notes)


@pytest.mark.parametrize(("second_node", "is_advised"), [("node-1", False), ("node-2", True)])
def test_third_replica_is_advised_only_if_two_nodes_mount_the_claim(second_node, is_advised):
    pods = (pod(WEB, spec=claim("data")), pod(WEB, 1, node=second_node, spec=claim("data")))
    (problem,) = build_report(cluster(*pods, pdb(WEB, 2, 2), **disk("ReadWriteOnce"))).problems
    assert ("run 3 replicas" in problem.remedy) == is_advised


@pytest.mark.parametrize(
    ("facts", "remedy"),
    [
        (disk("ReadWriteOnce"), "none"),
        (disk("ReadWriteMany") | deployment(strategy={"type": "Recreate"}), "none"),
        (disk("ReadWriteMany") | deployment(paused=True), "replica"),
        (disk("ReadWriteMany"), "policy"),
    ],
)
def test_second_replica_is_not_advised_for_a_workload_on_one_disk(facts, remedy):
    report = build_report(cluster(*NODES, pod(WEB, spec=claim("data")), **facts))
    assert [each.remedy for each in report.verdict.outages] == [remedy]


@pytest.mark.parametrize("is_back", [True, False])
def test_recent_eviction_in_a_pdbs_disrupted_pods_only_delays_the_drain(is_back):
    evicted = pod(DB, 0, node="node-2")
    pods = (evicted if is_back else unready(evicted), pod(DB, 1))
    budget = with_unready_pod(pdb(DB, 2, 1, maxUnavailable=1))
    budget = with_counts(budget, disrupted_pods={"db-0": before(seconds=30)})
    expected = ("evicted", ["recent-eviction"]) if is_back else ("blocked", ["spent-budget"])
    assert verdict(*NODES, *pods, budget, workload=DB) == expected
    (status,) = remaining_pods(pods[1:], with_sibling_pods(cluster(budget).context, pods))
    assert ("waits up to 2m" in status.message, status.state == "remaining") == (is_back, is_back)


def test_pdb_that_never_allows_a_disruption_is_reported_despite_a_replaced_pod():
    budget = with_counts(with_unready_pod(pdb(DB, 2, 2)), disrupted_pods={"db-0": before()})
    (problem,) = build_report(cluster(pod(DB, 0), pod(DB, 1), budget)).problems
    assert problem.remedy.startswith("if the workload may lose a pod, lower minAvailable to 1")
