"""Replacements that fit no node, without a cluster. test_e2e_random.py asks the real scheduler."""

import pytest

from cli.forecast.objects.storage import PersistentVolume
from cli.forecast.preflight.workloads import volumes_by_claim
from cli.forecast.report.building import build_report
from rules.model.decode import decode_model
from rules.model.policies import SURGE_RESPONDER
from tests.builders.forecast_objects import with_status
from tests.builders.realistic_cluster import LONGHORN, claim, custom_pod
from tests.cli.check.scenes.replacements import DB, OTHER, WEB, verdict
from tests.counted_calls import count_calls
from tools.generate.check_scene import (
    HOSTNAME,
    REQUIRED,
    ZONE,
    apart,
    cluster,
    node,
    pdb,
    pod,
    spread,
    volume,
)
from tools.generate.status_scene import FAILOVER, before

OLD = node("node-1", {"disk": "ssd", "cores": "8", ZONE: "a"})
GPU = {"key": "gpu", "value": "a100", "effect": "NoSchedule"}
CLAIM = {"volumes": [{"persistentVolumeClaim": {"claimName": "data"}}]}
FITS = ("evicted", [])
GOES_DOWN = ("evicted", ["no-remaining-node"])
MAY_BLOCK = ("may-block", ["unschedulable-replacement"])
SLA = {"key": "sla", "value": "950", "effect": "NoSchedule"}
NEEDS = "; a new node needs "


def terms(*lists, kind="matchExpressions"):
    def requirement(key, operator, *values):
        return {"key": key, "operator": operator, "values": values}

    return {"nodeSelectorTerms": [{kind: [requirement(*each)]} for each in lists]}


def affinity(*lists, **kind):
    return {"affinity": {"nodeAffinity": {REQUIRED: terms(*lists, **kind)}}}


def port(number=80, **more):
    return {"containers": [{"ports": [{"hostPort": number, **more}]}]}


@pytest.mark.parametrize(
    ("spec", "other", "cause"),
    [
        ({}, node("node-2"), ""),
        ({}, OLD, ". "),
        ({}, node("node-2", unschedulable=True), ", due to a cordon. "),
        ({"nodeSelector": {"disk": "ssd"}}, node("node-2"), f"{NEEDS}disk=ssd. "),
        ({"nodeSelector": {"disk": "ssd"}}, node("node-2", {"disk": "ssd"}), ""),
        (affinity((ZONE, "In", "a", "c")), node("node-2", {ZONE: "b"}), f"{NEEDS}{ZONE} in (a,c)"),
        (affinity((ZONE, "In", "a"), (ZONE, "In", "b")), node("node-2", {ZONE: "b"}), ""),
        (affinity(("cores", "Gt", "4")), node("node-2", {"cores": "4"}), f"{NEEDS}cores>4. "),
        (affinity(("cores", "Gt", "4")), node("node-2", {"cores": "x"}), f"{NEEDS}cores>4. "),
        (affinity(("cores", "Lt", "9")), node("node-2", {"cores": "4"}), ""),
        (affinity(("metadata.name", "In", "node-2"), kind="matchFields"), node("node-2"), ""),
        ({}, node("node-2", taints=[GPU]), ", due to the taint gpu. "),
        ({}, node("node-2", taints=[GPU | {"effect": "PreferNoSchedule"}]), ""),
        ({"tolerations": [GPU]}, node("node-2", taints=[GPU]), ""),
        (
            {"tolerations": [GPU | {"value": "t4"}]},
            node("node-2", taints=[GPU]),
            ", due to the taint gpu. ",
        ),
        (CLAIM, node("node-2", {ZONE: "b"}), f"{NEEDS}{ZONE}=a for its volume. "),
        (CLAIM, node("node-2", {ZONE: "a"}), ""),
        ({}, node("node-2", taints=[GPU | {"effect": "NoExecute"}]), ", due to the taint gpu. "),
        (
            {"tolerations": [GPU]},
            node("node-2", taints=[GPU | {"effect": "NoExecute"}]),
            ", due to the taint gpu. ",
        ),
        (
            {"tolerations": [SLA | {"operator": "Gt", "value": "900"}]},
            node("node-2", taints=[SLA]),
            "",
        ),
        (
            {"tolerations": [SLA | {"operator": "Lt", "value": "900"}]},
            node("node-2", taints=[SLA]),
            ", due to the taint sla. ",
        ),
        (
            spread("web", ZONE),
            node("node-2"),
            f", due to topology spread over {ZONE}, a label that nodes lack. ",
        ),
    ],
)
def test_problem_names_the_constraint_that_rules_out_the_other_node(spec, other, cause):
    volumes = {("shop", "data"): volume("a")}
    pods = [pod(WEB, n, spec=spec) for n in range(2)]
    for selection in ((), ("node-1",)):
        state = cluster(OLD, other, *pods, pdb(WEB, 2, 1), volumes=volumes)
        report = build_report(state, selection)
        assert report.workloads[0].outcome == ("blocked" if cause else "evicted")
        assert len(report.problems) == bool(cause)
        assert all(f"no remaining node{cause}" in each.message for each in report.problems)
        assert not any("PDB" in each.remedy for each in report.problems)
    # Without a PDB, the drain finishes and the pods stay Pending.
    assert verdict(OLD, other, *pods, volumes=volumes) == (GOES_DOWN if cause else FITS)
    in_turn = verdict(OLD, other, *pods, volumes=volumes, nodes=())
    assert in_turn == (("evicted", ["pending-replacement"]) if cause else FITS)


@pytest.mark.parametrize("budgets", [(), (pdb(WEB, 2, 1),)], ids=["no PDB", "PDB"])
def test_pod_that_tolerates_the_cordon_returns_and_is_not_checked_if_its_node_is_removed(budgets):
    pods = [pod(WEB, n, spec={"tolerations": [{"operator": "Exists"}]}) for n in range(2)]
    assert verdict(OLD, *pods, *budgets, nodes=()) == FITS
    finding = "unchecked-replacement" if budgets else "not-checked"
    assert verdict(OLD, *pods, *budgets) == ("evicted", [finding])


@pytest.mark.parametrize(
    ("own", "others", "fits"),
    [
        (port(), port(), False),
        (port(), port(81), True),
        (port(), port(protocol="UDP"), True),
        (port(hostIP="10.0.0.1"), port(hostIP="10.0.0.2"), True),
        (port(hostIP="10.0.0.1"), port(hostIP="10.0.0.1"), False),
        (port(hostIP="10.0.0.1"), port(hostIP="0.0.0.0"), False),
        (port(), port(hostIP="10.0.0.1"), False),
        (port(), {"initContainers": port()["containers"]}, True),
        (
            port(),
            {"initContainers": [port()["containers"][0] | {"restartPolicy": "Always"}]},
            False,
        ),
        (apart("proxy"), {}, True),
        (apart("proxy", namespaces=["other"]), {}, False),
        (apart("proxy", namespaceSelector={}), {}, False),
        (apart("proxy", namespaceSelector={"matchLabels": {"a": "b"}}), {}, True),
        (apart("proxy", ZONE, namespaces=["other"]), {}, True),
        ({}, apart("web", namespaces=["shop"]), False),
    ],
)
def test_pod_of_another_namespace_can_keep_a_replacement_out(own, others, fits):
    objects = (OLD, node("node-2"), pod(WEB, spec=own), pod(OTHER, node="node-2", spec=others))
    expected = [] if fits else ["no-remaining-node"]
    assert verdict(*objects, pdb(WEB, 2, 1), namespace="shop") == ("evicted", expected)


def test_required_anti_affinity_blocks_a_drain_without_a_free_node():
    nodes = [node(f"node-{n}") for n in range(4)]
    pods = [pod(DB, n, node=f"node-{n}", spec=apart("db")) for n in range(3)]

    def drain(count, *selection):
        return verdict(*nodes[:count], *pods, pdb(DB, 3, 2), nodes=selection, workload=DB)

    assert drain(3, "node-0") == GOES_DOWN
    assert drain(3, "node-0", "node-1") == ("blocked", ["unschedulable-replacement"])
    assert drain(3) == ("evicted", ["pending-replacement"])  # each node returns
    assert drain(4) == FITS
    assert drain(4, "node-0", "node-1", "node-2") == ("blocked", ["unschedulable-replacement"])


def test_pods_with_a_volume_in_each_zone_move_to_a_new_pool():
    nodes = [node(f"{pool}-{zone}", {ZONE: zone}) for pool in ("old", "new") for zone in "abc"]
    volumes = {("shop", zone): volume(zone) for zone in "abc"}
    for key in (HOSTNAME, ZONE):
        pods = [
            pod(DB, n, node=f"old-{zone}", spec=apart("db", key) | claim(zone))
            for n, zone in enumerate("abc")
        ]
        where = {"nodes": ("old-a", "old-b", "old-c"), "workload": DB, "volumes": volumes}
        assert verdict(*nodes, *pods, pdb(DB, 3, 2), **where) == FITS
        assert verdict(*nodes[:-1], *pods, pdb(DB, 3, 2), **where)[0] == "may-block"


def test_workloads_that_race_for_a_host_port_may_block():
    pods = [pod(WEB, n, node=f"node-{n}", spec=port()) for n in range(2)]
    objects = (*pods, pod(OTHER, node="node-2", spec=port()), pdb(WEB, 2, 1))
    nodes, old = [node(f"node-{n}") for n in range(6)], ("node-0", "node-1", "node-2")
    assert verdict(*objects, *nodes[:5], nodes=old)[0] == "may-block"
    assert verdict(*objects, *nodes, nodes=old) == FITS


def test_bare_pods_are_never_replaced():
    pods = [pod(WEB, n, ownerReferences=[]) for n in range(2)]
    report = build_report(cluster(OLD, node("node-2"), *pods, pdb(WEB, 2, 1)))
    assert "its lack of a controller" in report.problems[0].message


@pytest.mark.parametrize(("zone", "outcome"), [("a", "blocked"), ("b", "held")])
def test_surge_is_predicted_to_block_unless_the_replacement_fits_while_the_old_pod_runs(
    zone, outcome
):
    nodes, spec = (OLD, node("node-2", {ZONE: zone})), apart("web", ZONE)
    surged = pod(WEB, 0, SURGE_RESPONDER, spec=spec)
    report = build_report(cluster(*nodes, surged, pdb(WEB, 1, 1)))
    assert report.workloads[0].outcome == outcome
    assert all(
        f"no other node, due to required anti-affinity on {ZONE}" in p.message
        for p in report.problems
    )
    (problem,) = build_report(cluster(*nodes, pod(WEB, spec=spec), pdb(WEB, 1, 1))).problems
    assert ("use Usher's surge" in problem.remedy) == (outcome == "held")


def test_primary_with_a_switchover_is_not_blocked_by_a_replacement_that_fits_no_node():
    primary = pod(DB, 0, FAILOVER, spec={"nodeSelector": {"disk": "ssd"}})
    objects = (OLD, node("node-2"), primary, pod(DB, 1, node="node-2", labels={}), pdb(DB, 1, 1))
    assert verdict(*objects, workload=DB) == ("held", ["no-remaining-node"])


def test_drain_may_block_if_two_surged_pods_need_the_same_host_port_on_the_only_free_node():
    objects = [pod(each, 0, SURGE_RESPONDER, spec=port()) for each in (WEB, OTHER)]
    outcome, _ = verdict(OLD, node("node-2"), *objects, pdb(WEB, 1, 1))
    assert outcome == "may-block"


def test_drain_may_block_if_a_replacement_fits_only_the_zone_of_another_replica():
    """If the pod of zone b goes first, its replacement waits for the one that the PDB now holds."""
    nodes = [node(f"node-{n}", {ZONE: zone}) for n, zone in enumerate("aba")]
    pods = [pod(WEB, n, node=f"node-{n}", spec=apart("web", ZONE)) for n in range(2)]
    found = verdict(*nodes, *pods, pdb(WEB, 2, 1), nodes=("node-0", "node-1"))
    assert found == ("may-block", ["unschedulable-replacement"])


def zones(pool, letters):
    return [node(f"{pool}-{n}", {ZONE: zone}) for n, zone in enumerate(letters)]


def on_old_nodes(workload, count, spec):
    return [pod(workload, n, node=f"old-{n % 3}", spec=spec) for n in range(count)]


OLD_POOL = ("old-0", "old-1", "old-2")


@pytest.mark.parametrize(
    ("spec", "new", "expected"),
    [
        (spread("web"), "abc", FITS),
        (spread("web"), "a", MAY_BLOCK),
        (spread("web"), "ab", ("evicted", ["no-remaining-node"])),
        (spread("web", maxSkew=3), "a", FITS),
        (spread("web", nodeTaintsPolicy="Honor"), "a", FITS),
        (spread("web", nodeTaintsPolicy="Honor", minDomains=3), "a", MAY_BLOCK),
        (spread("web", whenUnsatisfiable="ScheduleAnyway"), "a", FITS),
        (spread("other"), "a", FITS),
        (spread("web", labelSelector={}), "a", FITS),
        (spread("web", ZONE), "abc", FITS),
        (spread("web", ZONE), "aab", MAY_BLOCK),
        (spread("web", ZONE, nodeTaintsPolicy="Honor"), "aab", FITS),
        (spread("web", ZONE) | affinity((ZONE, "NotIn", "c")), "ab", FITS),
        (
            spread("web", ZONE, nodeAffinityPolicy="Ignore") | affinity((ZONE, "NotIn", "c")),
            "ab",
            MAY_BLOCK,
        ),
        (spread("web", ZONE) | apart("web"), "abc", FITS),
        (spread("web", ZONE) | apart("web"), "a", ("blocked", ["unschedulable-replacement"])),
    ],
)
def test_hard_topology_spread_counts_the_emptied_nodes(spec, new, expected):
    objects = (*zones("old", "abc"), *zones("new", new), *on_old_nodes(WEB, 3, spec))
    assert verdict(*objects, pdb(WEB, 3, 2), nodes=OLD_POOL) == expected
    assert verdict(*objects, nodes=OLD_POOL) == (FITS if expected == FITS else GOES_DOWN)


def test_match_label_keys_leave_out_the_pods_of_another_revision():
    other = pod(WEB, 9, node="new-0", labels={"app": "web", "pod-template-hash": "9a"})
    for keys, expected in (([], GOES_DOWN), (["pod-template-hash"], FITS)):
        moving = pod(WEB, node="old-0", spec=spread("web", matchLabelKeys=keys))
        objects = (*zones("old", "a"), *zones("new", "a"), moving, other)
        assert verdict(*objects, nodes=("old-0",)) == expected


def test_replacements_with_zonal_volumes_fit_only_if_the_new_pool_has_every_zone():
    volumes = {("shop", zone): volume(zone) for zone in "abc"}
    pods = [
        pod(DB, n, node=f"old-{n % 3}", spec=spread("db", ZONE) | claim(zone))
        for n, zone in enumerate("abcabc")
    ]
    objects = (*zones("old", "abc"), *pods, pdb(DB, 6, 5))
    where = {"nodes": OLD_POOL, "workload": DB, "volumes": volumes}
    assert verdict(*objects, *zones("new", "abc"), **where) == FITS
    assert verdict(*objects, *zones("new", "ab"), **where)[0] == "blocked"


@pytest.mark.parametrize(
    ("spec", "causes"),
    [
        (lambda zone: apart("db") | claim(zone), ""),
        (lambda _: apart("db", ZONE), f", due to required anti-affinity on {ZONE}"),
        (lambda _: spread("db", ZONE), f", due to topology spread over {ZONE}"),
    ],
    ids=["volume", "anti-affinity", "spread"],
)
def test_problem_names_the_missing_zone_and_only_its_cause(spec, causes):
    pods = [pod(DB, n, node=f"old-{n}", spec=spec(zone)) for n, zone in enumerate("abc")]
    volumes = {("shop", zone): volume(zone) for zone in "abc"}
    state = cluster(*zones("old", "abc"), *zones("new", "aab"), *pods, volumes=volumes)
    (problem,) = build_report(state, OLD_POOL).problems
    assert f"no remaining node{causes}{NEEDS}{ZONE}=c" in problem.message


@pytest.mark.parametrize("key", [HOSTNAME, "topology.topolvm.io/node"])
def test_pods_with_local_volumes_share_one_finding(key):
    volumes = {
        ("shop", name): PersistentVolume(
            spec={"nodeAffinity": {"required": terms((key, "In", name))}}
        )
        for name in OLD_POOL
    }
    pods = [pod(DB, n, node=name, spec=claim(name)) for n, name in enumerate(OLD_POOL)]
    nodes = [node(name, {key: name}) for name in (*OLD_POOL, "new")]
    (problem,) = build_report(cluster(*nodes, *pods, volumes=volumes), OLD_POOL).problems
    assert problem.message == "has pods that fit no remaining node, due to a local volume"
    assert "add a node" not in problem.remedy


def test_surge_counts_the_old_pod_for_topology_spread():
    surged = pod(WEB, 0, SURGE_RESPONDER, node="old-0", spec=spread("web", ZONE))
    for new, outcome in (("a", "blocked"), ("b", "held")):
        objects = (*zones("old", "ab"), *zones("new", new), surged, pdb(WEB, 1, 1))
        assert verdict(*objects, nodes=("old-0", "old-1"))[0] == outcome


def stored_volume(phase, zone="", labels=None):
    spec = {"claimRef": {"namespace": "shop", "name": "data"}} | (volume(zone).spec if zone else {})
    document = {"metadata": {"labels": labels or {}}, "spec": spec, "status": {"phase": phase}}
    return decode_model(PersistentVolume, document)


@pytest.mark.parametrize(
    ("volumes", "labels", "expected"),
    [
        ([stored_volume("Bound", "a"), stored_volume("Released", "b")], {ZONE: "a"}, FITS),
        ([stored_volume("Bound", "a"), stored_volume("Released", "b")], {ZONE: "b"}, GOES_DOWN),
        ([stored_volume("Bound", "a"), stored_volume("Available", "b")], {ZONE: "b"}, GOES_DOWN),
        ([stored_volume("Released", "a")], {ZONE: "b"}, ("evicted", ["not-checked"])),
        ([stored_volume("Bound", labels={ZONE: "a"})], {ZONE: "b"}, GOES_DOWN),
        ([stored_volume("Bound", labels={ZONE: "a__b"})], {ZONE: "b"}, FITS),
        ([stored_volume("Bound", labels={ZONE: "a"})], {}, FITS),
        (
            [stored_volume("Bound", labels={"failure-domain.beta.kubernetes.io/zone": "b"})],
            {ZONE: "b"},
            FITS,
        ),
    ],
)
def test_replacement_fits_only_nodes_that_match_its_volumes_affinity_or_zone_label(
    volumes, labels, expected
):
    objects = (OLD, node("node-2", labels), pod(WEB, spec=CLAIM))
    assert verdict(*objects, volumes=volumes_by_claim(volumes)) == expected


def test_pods_of_another_scheduler_are_not_checked():
    pods = [pod(WEB, n, spec={"schedulerName": "fargate-scheduler"}) for n in range(2)]
    assert verdict(OLD, *pods, pdb(WEB, 2, 1)) == ("evicted", ["unchecked-replacement"])


def test_per_node_pod_of_a_custom_controller_is_not_reported():
    def problems(*pods):
        nodes = [node(f"node-{n}") for n in range(3)]
        return [each.subjects for each in build_report(cluster(*nodes, *pods), ["node-0"]).problems]

    def pinned(number):
        name = f"node-{number}"
        return {"node": name, "spec": {"nodeSelector": {HOSTNAME: name}}}

    labels = {"app": "agent", "pod-template-hash": "5f7c"}
    agents = [pod(f"a/Deployment/agent-{n}", labels=labels, **pinned(n)) for n in range(3)]
    assert problems(*agents) == []
    assert problems(*agents[:2]) == [("a/Deployment/agent-0",)]
    unrelated = [pod(f"a/Deployment/app-{n}", **pinned(n)) for n in range(3)]
    assert problems(*unrelated) == [("a/Deployment/app-0",)]
    custom = [custom_pod(f"a/Agent/x{n}", "acme.io/v1", labels={}, **pinned(n)) for n in range(3)]
    assert problems(*custom) == []
    assert problems(custom_pod("a/DaemonSet/logs", "apps.kruise.io/v1alpha1", **pinned(0))) == []
    assert problems(custom_pod("a/InstanceManager/im", LONGHORN, **pinned(0))) == []
    assert problems(pod("a/Deployment/rook-ceph-exporter", **pinned(0))) == []


def test_unready_pod_does_not_count_against_the_allowed_disruptions():
    """Only one healthy pod of the PDB has to leave, and the PDB allows that."""
    pods = [pod(WEB, n, spec={"nodeSelector": {"disk": "ssd"}}) for n in range(2)]
    objects = (OLD, node("node-2"), pod(WEB, 2, node="node-2"), pdb(WEB, 2, 1), pods[0])
    assert verdict(*objects, with_status(pods[1], conditions=())) == GOES_DOWN
    assert verdict(*objects, pods[1])[0] == "blocked"


@pytest.mark.parametrize("state", ["Succeeded", "Failed", "terminating"])
def test_finished_or_terminating_pod_takes_no_room_and_needs_none(state):
    def leaving(workload, name):
        if state == "terminating":
            return pod(workload, 1, node=name, spec=port(), deletionTimestamp=before())
        return with_status(pod(workload, 1, node=name, spec=port()), phase=state)

    nodes, running = (OLD, node("node-2")), pod(WEB, spec=port())
    assert verdict(*nodes, running, leaving(OTHER, "node-2")) == FITS
    assert verdict(*nodes, running, leaving(WEB, "node-1")) == FITS
    (workload,) = build_report(cluster(*nodes, running, leaving(WEB, "node-1"))).workloads
    assert workload.pods == 1


@pytest.mark.parametrize("key", [ZONE, HOSTNAME])
def test_large_deployment_with_a_spread_costs_in_proportion_to_its_replicas(key):
    def calls(size):
        nodes = [node(f"node-{n}", {ZONE: "abc"[n % 3]}) for n in range(size)]
        spec = spread("web", key, maxSkew=2)
        pods = [pod(WEB, n, node=f"node-{n % size}", spec=spec) for n in range(2 * size)]
        return count_calls(build_report, cluster(*nodes, *pods))

    assert calls(200) < 11 * calls(20)
