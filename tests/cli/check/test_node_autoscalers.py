"""A pool that Karpenter or cluster-autoscaler can grow has room."""

from datetime import timedelta

import pytest

from cli.forecast.objects.autoscalers import (
    NodeAutoscalers,
    NodeGroup,
    NodePool,
    parse_node_groups,
)
from cli.forecast.objects.storage import PersistentVolume
from cli.forecast.report.building import build_report
from drain.objects.workload import Workload
from rules.model.decode import decode_model
from tests.builders.forecast_objects import needs, sized
from tests.builders.node_autoscalers import IN_POOL, autoscaler_status, node_group, node_pool
from tests.builders.realistic_cluster import claim
from tests.cli.check.pools import node_affinity, node_terms
from tests.cli.check.scenes.outages import KEEP
from tests.cli.check.scenes.room import API, WEB, messages
from tools.generate.check_scene import HOSTNAME, ZONE, apart, cluster, pdb, pod, policy, volume
from tools.generate.status_scene import NOW

PORT = {"containers": [{"ports": [{"hostPort": 80}]}]}
MIG = "https://www.googleapis.com/compute/v1/projects/p/zones/z/instanceGroups/gke-c-main-1a2b-grp"


def karpenter(*pools):
    return NodeAutoscalers([decode_model(NodePool, each) for each in pools])


def check(autoscalers, *objects, old=None, **changes):
    old = old or sized("node-1", labels=IN_POOL | {ZONE: "a"})
    state = cluster(old, *objects, policy(WEB, wait=KEEP), node_autoscalers=autoscalers, **changes)
    return build_report(state, [old.metadata.name])


def predicted_problems(report):
    return [each for each in report.problems if each.name != "unchecked-replacement"]


def is_up(report):
    verdict = report.verdict
    return not (
        predicted_problems(report) or verdict.goes_down or verdict.may_go_down or verdict.outages
    )


@pytest.mark.parametrize(
    ("pool", "grows"),
    [
        (node_pool(), True),
        (node_pool(limits={"cpu": 8}), True),
        (node_pool(limits={"cpu": "7"}), False),
        (node_pool(limits={"nodes": 1}), False),
        (node_pool(replicas=1), False),
        (node_pool(status={}), False),
        (node_pool(metadata={"deletionTimestamp": "2026-07-01T00:00:00Z"}), False),
        (node_pool(template={"spec": {"taints": [{"key": "a", "effect": "NoSchedule"}]}}), False),
    ],
)
def test_karpenter_adds_a_node_if_its_pool_allows_it(pool, grows):
    report = check(karpenter(pool), pod(WEB, spec=needs(nodeSelector=IN_POOL)))
    assert is_up(report) is grows
    assert list(messages(report, "new-node")) == (["NodePool/main"] if grows else [])


def test_surge_helps_a_pdb_on_a_node_that_karpenter_is_already_removing():
    taints = [{"key": "karpenter.sh/disrupted", "effect": "NoSchedule"}]
    old = sized("node-1", labels=IN_POOL, taints=taints, unschedulable=True)
    report = check(karpenter(node_pool()), pod(WEB, spec=apart("web")), pdb(WEB, 1, 1), old=old)
    assert is_up(report)
    assert report.verdict.hangs == report.verdict.may_hang == ()


def test_node_pool_grows_only_up_to_its_limits():
    pods = [pod(WEB, n, spec=needs("2")) for n in range(3)]
    report = check(karpenter(node_pool(limits={"cpu": 8})), *pods)
    assert "which lack 2 CPU" in messages(report, "no-room")[WEB]


def test_node_pool_without_nodes_takes_the_pods_that_its_template_fits():
    pool = karpenter(node_pool(template={"metadata": {"labels": {"team": "shop"}}}))
    for team, fits in (("shop", True), ("bank", False)):
        target = pod(WEB, spec={"nodeSelector": {"team": team}})
        assert is_up(check(pool, target, old=sized("node-1", labels={"team": team}))) is fits


def test_new_node_fits_a_pod_with_a_zonal_volume_but_not_with_a_local_one():
    local = PersistentVolume(
        spec={"nodeAffinity": {"required": node_terms(HOSTNAME, "In", "node-1")}}
    )
    database = "shop/StatefulSet/db"
    for disk, down in ((volume("a"), ()), (local, (database,))):
        target = pod(database, spec=claim("data"))
        report = check(karpenter(node_pool()), target, volumes={("shop", "data"): disk})
        assert report.verdict.goes_down == down


def outcome(report):
    if predicted_problems(report):
        return "down"
    return "not checked" if report.verdict.not_checked else "up"


def requires(key, operator, *values, **more):
    requirement = {"key": key, "operator": operator, "values": values, **more}
    return karpenter(node_pool(template={"spec": {"requirements": [requirement]}}))


@pytest.mark.parametrize(
    ("pool", "zone", "expected"),
    [
        (requires(ZONE, "In", "a", "b"), "a", "up"),
        (requires(ZONE, "In", "a", "b"), "b", "not checked"),
        (requires(ZONE, "In", "b", "c"), "a", "down"),
        (requires(ZONE, "NotIn", "a"), "a", "down"),
        (karpenter(node_pool()), "b", "not checked"),
        (requires("cores", "Gte", "4"), "a", "up"),
        (requires("cores", "Gt", "4"), "a", "not checked"),
        (requires("cores", "Lte", "3"), "a", "not checked"),
        (requires("cores", "Exists", minValues=2), "a", "not checked"),
        (requires("cores", "Exists", future=1), "a", "not checked"),
        (requires("cores", "Future"), "a", "not checked"),
        (karpenter(node_pool(future=1)), "a", "not checked"),
    ],
)
def test_new_node_is_a_copy_of_one_that_the_node_pool_still_allows(pool, zone, expected):
    old = sized("node-1", labels=IN_POOL | {ZONE: "a", "cores": "4"})
    target, volumes = (
        pod("shop/StatefulSet/db", spec=claim("data")),
        {("shop", "data"): volume(zone)},
    )
    report = check(pool, target, old=old, volumes=volumes)
    assert outcome(report) == expected


def test_all_pods_that_compete_for_a_node_of_unknown_size_are_not_checked():
    pods = pod(WEB, spec=needs("3")), pod(API, spec=needs("3"))
    report = check(
        karpenter(node_pool()),
        sized("k1", "2", IN_POOL),
        sized("node-2"),
        *pods,
        old=sized("node-1", "16"),
    )
    assert (predicted_problems(report), report.verdict.not_checked) == ([], (API, WEB))


def test_karpenter_launches_no_node_for_a_pod_that_avoids_one_by_name():
    target = pod(WEB, spec=node_affinity(HOSTNAME, "NotIn", "other"))
    assert outcome(check(karpenter(node_pool()), target)) == "down"


def test_label_that_the_node_pool_no_longer_names_is_not_checked():
    old = sized("node-1", labels=IN_POOL | {"team": "shop"})
    target = pod(WEB, spec={"nodeSelector": {"team": "shop"}})
    assert outcome(check(karpenter(node_pool()), target, old=old)) == "not checked"


@pytest.mark.parametrize(
    ("specs", "daemon", "expected"),
    [
        ([needs("3")], needs("1"), "up"),
        ([needs("3500m")], needs("1"), "down"),
        ([needs("2")] * 4, {}, "up"),
        ([needs("2500m")] * 3, {}, "down"),
        ([needs() | apart("web")] * 2, {}, "up"),
        ([needs() | apart("web")] * 3, {}, "down"),
        ([needs() | PORT], PORT, "down"),
    ],
)
def test_each_new_node_has_the_room_that_its_daemon_sets_leave(specs, daemon, expected):
    groups = NodeAutoscalers((), [decode_model(NodeGroup, node_group("small", 1, 3))])
    full = sized("small-1", unschedulable=True)
    pods = (pod(WEB, n, spec=each) for n, each in enumerate(specs))
    agent = pod("kube-system/DaemonSet/agent", node="small-1", spec=daemon)
    assert outcome(check(groups, full, agent, *pods, old=sized("node-1", "16"))) == expected


def test_new_node_in_the_same_zone_does_not_help_surge_past_anti_affinity():
    report = check(karpenter(node_pool()), pod(WEB, spec=apart("web", ZONE)))
    assert report.verdict.goes_down == ()
    assert [each.remedy for each in report.verdict.outages] == ["room"]


def test_older_karpenter_is_detected_by_label_and_its_room_is_unchecked():
    report = check(NodeAutoscalers(node_pools=None), pod(WEB))
    assert is_up(report)
    assert "was not checked in NodePool/main" in messages(report, "unchecked-replacement")[WEB]


def test_unreadable_autoscaler_is_named_only_if_a_node_is_missing():
    hidden = NodeAutoscalers(doubts=["the permission to list nodepools is missing"])
    report = check(hidden, pod(WEB))
    assert report.verdict.goes_down == (WEB,)
    assert "list nodepools" in messages(report, "not-checked")["Free room"]
    assert check(hidden, pod(WEB), sized("node-2")).notes == ()


@pytest.mark.parametrize(
    ("name", "labels", "groups", "result"),
    [
        ("gke-c-main-1a2b-x7k2", {}, [(MIG, 1, 3), ("other", 1, 1)], "up"),
        ("gke-c-main-1a2b-x7k2", {}, [(MIG, 1, 1)], "down"),
        ("gke-c-main-1a2b-x7k2", {}, [(MIG, 1, 3, "Backoff")], "down"),
        ("aks-main-123-vmss000000", {}, [("aks-main-123-vmss", 1, 2)], "up"),
        ("ip-1", {"eks.amazonaws.com/nodegroup": "main"}, [("eks-main-5ec4", 1, 2)], "up"),
        ("ip-1", {}, [("workers", 2, 3)], "up"),
        ("ip-1", {}, [("workers", 2, 2)], "down"),
        ("ip-1", {}, [("workers", 1, 3)], "unknown"),
        ("ip-1", {}, [("workers", 1, 3), ("system", 1, 1)], "unknown"),
        ("ip-1", {}, [("workers", 2, 2), ("empty", 0, 3)], "unknown"),
    ],
)
def test_cluster_autoscaler_adds_a_node_to_a_group_below_its_maximum(name, labels, groups, result):
    found = NodeAutoscalers((), [decode_model(NodeGroup, node_group(*each)) for each in groups])
    control = sized("control", "0", {"node-role.kubernetes.io/control-plane": ""})
    objects = control, sized("full", "0"), pod(WEB, node=name, spec=needs())
    report = check(found, *objects, old=sized(name, labels=labels))
    assert is_up(report) is (result == "up")
    assert bool(messages(report, "not-checked")) is (result == "unknown")


def test_cluster_autoscaler_adds_no_node_for_an_expendable_pod():
    found = NodeAutoscalers((), [decode_model(NodeGroup, node_group("workers", 1, 3))])
    for priority, fits in ((-10, True), (-11, False)):
        report = check(found, pod(WEB, spec=needs(priority=priority)), old=sized("node-1"))
        assert is_up(report) is fits


def test_status_of_a_stopped_or_unhealthy_cluster_autoscaler_does_not_count():
    group = node_group("workers", 1, 3)
    (found,) = parse_node_groups(autoscaler_status(NOW, group), NOW)
    assert (found.name, found.size, found.spare_nodes) == ("workers", 1, 2)
    assert parse_node_groups(autoscaler_status(NOW - timedelta(minutes=11), group), NOW) == ()
    assert parse_node_groups(autoscaler_status(NOW, group, health="Unhealthy"), NOW) == ()


@pytest.mark.parametrize(
    ("name", "version", "node_labels", "is_named"),
    [
        ("karpenter", "1.11.3", IN_POOL, True),
        ("karpenter", "v0.37.0", IN_POOL, True),
        ("karpenter", "1.12.0", IN_POOL, False),
        ("karpenter", "latest", IN_POOL, False),
        ("karpenter", "1.11.3", {}, False),
        ("other", "1.11.3", IN_POOL, False),
    ],
)
def test_karpenter_that_is_too_old_for_surge_is_reported(name, version, node_labels, is_named):
    labels = {"app.kubernetes.io/name": name, "app.kubernetes.io/version": version}
    metadata = {"namespace": "kube-system", "name": name, "labels": labels}
    deployments = [decode_model(Workload, {"metadata": metadata})]
    objects = sized("node-2"), pod(WEB, spec=needs())
    old = sized("node-1", labels=node_labels)
    report = check(karpenter(node_pool()), *objects, old=old, deployments=deployments)
    assert bool(messages(report, "old-karpenter")) is is_named
