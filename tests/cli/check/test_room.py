"""``usher check`` says whether replacements find room, and whom they may preempt."""

import random

import pytest

from cli.forecast.report.building import build_report
from tests.builders.forecast_objects import needs, sized
from tests.cli.check.printing import printed
from tests.cli.check.scenes.outages import KEEP
from tests.cli.check.scenes.room import API, DISK, GPU, OTHER, PAGES, WEB, drained, messages
from tools.generate.check_scene import ZONE, apart, cluster, pdb, pod, policy

SIDECAR = {"restartPolicy": "Always", "resources": {"requests": {"cpu": "1"}}}


def test_full_cluster_names_the_missing_room_and_the_wait():
    pods = (pod(each, spec=needs("1500m", {"memory": "1Gi"})) for each in (WEB, API))
    report = drained(sized("node-2", "1"), *pods, policy(WEB, wait=KEEP | {"atMost": "10m"}))
    lack = "may find no room on the remaining nodes, which lack 3 CPU and 2Gi of memory"
    assert messages(report, "no-room") == {
        WEB: f"{lack}. The drain then waits up to 10m, and evicts it anyway",
        API: f"{lack}. Its pods then stay Pending",
    }
    assert (report.verdict.goes_down, report.verdict.may_go_down) == ((), (API, WEB))
    assert [each.remedy for each in report.verdict.outages] == ["room"]


@pytest.mark.parametrize(
    ("wanted", "allocatable", "missing"),
    [
        (needs("2"), {}, None),
        (needs("2001m"), {}, "2.001 CPU"),
        (needs("0", {"memory": "17Gi"}), {}, "17Gi of memory"),
        (needs("0"), {"cpu": "1"}, None),
        (needs("0"), {"pods": "1"}, "1 of the nodes' maximum of pods"),
        (needs("0", {GPU: "2"}), {GPU: "2"}, None),
        (needs("0", {GPU: "2"}), {GPU: "1"}, f"2 {GPU}"),
        (needs("1", overhead={"cpu": "2"}), {}, "3 CPU"),
        (needs("0", {DISK: "2Gi"}), {DISK: "2Gi"}, None),
        (needs("0", {DISK: "2Gi"}), {DISK: "1Gi"}, f"2Gi of {DISK}"),
        (needs("0", {PAGES: "4Mi"}), {PAGES: "2Mi"}, f"4Mi of {PAGES}"),
        (needs("1", resources={"requests": {"cpu": "3"}}), {}, "3 CPU"),
        ({"resources": {"limits": {"cpu": "3"}}}, {}, "3 CPU"),
        (needs("1", initContainers=needs("2")["containers"]), {}, None),
        (needs("1", initContainers=[SIDECAR, *needs("2")["containers"]]), {}, "3 CPU"),
        (needs("2", initContainers=[SIDECAR]), {}, "3 CPU"),
    ],
)
def test_requests_are_compared_with_what_other_pods_leave_free(wanted, allocatable, missing):
    old = sized("node-1", allocatable={GPU: "2", DISK: "9Gi", PAGES: "8Mi"})
    nodes = old, sized("node-2", allocatable=allocatable)
    state = cluster(*nodes, pod(WEB, spec=wanted), pod(OTHER, node="node-2", spec=needs("2")))
    found = messages(build_report(state, ["node-1"]), "no-room")
    assert list(found) == ([WEB] if missing else [])
    assert not missing or f"which lack {missing}." in found[WEB]


def test_lack_of_capacity_is_a_problem_only_if_the_drain_waits_for_the_replacement():
    nodes = sized("node-1"), sized("node-2", "1")
    pods = pod(WEB, spec=needs("2")), pod(API, spec=needs("2"))
    report = build_report(cluster(*nodes, *pods, policy(WEB, wait=KEEP)))
    assert [(each.name, each.subjects) for each in report.problems] == [("no-room", (WEB,))]
    assert list(messages(report, "no-room-until-uncordon")) == [API]


def test_missing_room_under_a_pdb_may_hang_the_drain():
    pods = (pod(WEB, n, spec=needs("2")) for n in range(3))
    report = drained(sized("node-2", "3"), *pods, pdb(WEB, 3, 2))
    assert report.verdict.may_hang == (WEB,)
    (problem,) = report.problems
    assert problem.message.endswith("lack 4 CPU. Its PDB then blocks the drain, with no time limit")


def test_fragmented_free_room_is_reported_if_some_eviction_orders_do_not_fit():
    nodes = sized("node-2", "5"), sized("node-3", "5")
    pods = [pod(w, n, spec=needs(cpu)) for w, cpu in ((WEB, "2"), (API, "3")) for n in range(2)]
    assert API in messages(drained(*nodes, *pods), "no-room")
    assert messages(drained(*nodes, sized("node-4", "3"), *pods), "no-room") == {}


def test_only_nodes_that_pass_the_filters_have_room():
    taints = [{"key": "gpu", "effect": "NoSchedule"}]
    nodes = sized("node-2", "1", {ZONE: "a"}), sized("node-3"), sized("node-4", taints=taints)
    zonal = pod(WEB, spec=needs("2", nodeSelector={ZONE: "a"}))
    assert list(messages(drained(*nodes, zonal, pod(API, spec=needs("2"))), "no-room")) == [WEB]
    spec = needs("2") | apart("web")
    siblings = pod(WEB, spec=spec), pod(WEB, 1, node="node-3", spec=spec)
    assert list(messages(drained(*nodes, *siblings), "no-room")) == [WEB]


def test_pods_that_get_no_replacement_need_no_room():
    daemon = pod("shop/DaemonSet/logs", spec=needs("2"))
    bare = pod("shop/Pod/debug", spec=needs("2"), ownerReferences=[])
    assert drained(sized("node-2", "1"), daemon, bare, pod(WEB, spec=needs("1"))).problems == ()


def test_pods_of_other_namespaces_take_room_but_are_not_reported():
    pods = pod(WEB, spec=needs("2")), pod("bank/Deployment/ledger", spec=needs("2"))
    report = drained(sized("node-2", "3"), *pods, namespace="shop")
    assert report.verdict.may_go_down == (WEB,)


@pytest.mark.parametrize(
    ("spec", "down"),
    [
        ({"priority": 1000}, OTHER),
        ({"priority": 1000, "preemptionPolicy": "Never"}, API),
        ({"priority": 0}, API),
    ],
)
def test_replacement_may_preempt_a_pod_with_a_lower_priority(spec, down):
    residents = (
        pod(OTHER, node="node-2", spec=needs()),
        pod("shop/Deployment/without-requests", node="node-2"),
        pod("shop/Deployment/critical", node="node-2", spec=needs(priority=2000)),
    )
    report = drained(sized("node-2", "2"), *residents, pod(API, spec=needs(**spec)))
    assert report.verdict.may_go_down == (down,)


@pytest.mark.parametrize(
    ("api_priority", "taken", "down"),
    [
        (1000, "6", (API, OTHER, WEB)),
        (0, "6", (API, OTHER)),
        (1000, "4", (OTHER, WEB)),
        (0, "4", (OTHER,)),
    ],
)
def test_replacement_that_preempts_competes_for_the_free_room_too(api_priority, taken, down):
    """Only node-2 can take web, but the scheduler may put api there first."""
    nodes = sized("node-2", "4"), sized("node-3", "6")
    residents = (
        pod(OTHER, node="node-2", spec=needs("1")),
        pod("shop/Deployment/critical", node="node-3", spec=needs(taken, priority=2000)),
    )
    api = pod(API, spec=needs("2", priority=api_priority))
    web = pod(WEB, spec=needs("4", priority=1000))
    assert drained(*nodes, *residents, api, web).verdict.may_go_down == down


@pytest.mark.parametrize(("priority", "down"), [(0, ()), (1000, (OTHER,))])
def test_replacement_may_preempt_a_pod_that_it_cannot_run_beside(priority, down):
    residents = pod(OTHER, node="node-2"), pod(WEB, node="node-2")
    target = pod(API, spec=apart("other") | {"priority": priority})
    assert drained(sized("node-2"), *residents, target).verdict.may_go_down == down


def test_check_says_that_evictions_fail_if_ushers_pods_are_preempted():
    labels = {"app.kubernetes.io/part-of": "usher"}
    usher = pod("usher-system/Deployment/usher", node="node-2", spec=needs(), labels=labels)
    report = drained(sized("node-2", "1"), usher, pod(API, spec=needs(priority=1000)))
    (note,) = (each for each in report.notes if each.name == "may-be-preempted")
    assert "evictions fail" in note.message
    assert "priorityClassName=system-cluster-critical" in note.remedy


def test_check_predicts_that_a_preempted_pod_stays_down_for_the_whole_drain():
    nodes = sized("node-1", "2"), sized("node-2", "1")
    pods = pod(API, spec=needs(priority=1000)), pod(WEB, spec=needs())
    other, keep = pod(OTHER, node="node-2", spec=needs()), KEEP | {"atMost": "90s"}
    report = build_report(cluster(*nodes, *pods, other, policy(WEB, wait=keep)))
    assert list(messages(report, "no-room")) == [WEB]
    assert messages(report, "may-be-preempted") == {
        OTHER: f"may be preempted by the replacement of {API}, and stay down for that whole "
        "drain of up to 1m30s"
    }


def test_without_the_pods_of_other_namespaces_room_is_not_checked():
    report = drained(sized("node-2", "1"), pod(WEB, spec=needs("2")), room_doubt="list pods")
    assert report.problems == ()
    assert "Free room was not checked without the permission to list pods" in printed(report, 200)
    assert "cannot rule out a hang" in printed(report)


@pytest.mark.parametrize(
    ("label", "platform", "keeps_zone"),
    [
        ("cloud.google.com/gke-nodepool", "GKE", True),
        ("eks.amazonaws.com/nodegroup", "EKS", True),
        ("kubernetes.azure.com/agentpool", "AKS", False),
    ],
)
def test_upgrade_that_adds_a_node_first_has_that_room(label, platform, keeps_zone):
    def check(selection=(), zones="ab", **spec):
        nodes = (sized(f"node-{n}", labels={label: "main", ZONE: zones[n - 1]}) for n in (1, 2))
        pods = pod(WEB, spec=needs("3", **spec)), pod(WEB, 1, node="node-2", spec=needs("3"))
        return build_report(
            cluster(*nodes, *pods, pdb(WEB, 2, 1), pod(API, spec=needs())), selection
        )

    report = check()
    assert (report.problems, report.verdict.may_go_down) == ((), ())
    assert list(messages(report, "new-node")) == [platform]
    assert (check(nodeSelector={ZONE: "a"}).verdict.goes_down == ()) is keeps_zone
    assert check(zones="aa", nodeSelector={ZONE: "a"}).verdict.may_go_down == ()
    # Selected nodes are removed, and nothing replaces them.
    assert WEB in messages(check(["node-1"]), "no-room")


def mixed_cluster(dice, cpu):
    """Seventy single replicas of all sizes on ten nodes in three zones. Some keep to one zone."""
    nodes = [sized(f"node-{n}", cpu, {ZONE: "abc"[n % 3]}) for n in range(10)]
    pods = []
    for number in range(70):
        zone = {ZONE: "abc"[number % 10 % 3]} if dice.random() < 0.2 else {}
        spec = needs(dice.choice(["100m", "250m", "500m", "1"]), nodeSelector=zone)
        pods.append(pod(f"shop/Deployment/web-{number}", node=f"node-{number % 10}", spec=spec))
    return cluster(*nodes, *pods, policy(WEB, wait=KEEP, podSelector={}))


@pytest.mark.parametrize("seed", range(5))
def test_with_ample_room_no_workload_is_named(seed):
    state = mixed_cluster(random.Random(seed), "12")
    for selection in ((), [f"node-{n}" for n in range(5)]):
        report = build_report(state, selection)
        assert (report.problems, report.notes, report.verdict.may_go_down) == ((), (), ())


def test_report_of_a_full_cluster_fits_one_screen():
    report = build_report(mixed_cluster(random.Random(0), "1"))
    assert len(report.verdict.may_go_down) == 70
    assert len(printed(report).splitlines()) <= 40
