"""Replacements that fit no node, without a cluster. test_e2e_random.py asks the real scheduler."""

import pytest

from cli._check.building import build_report
from rules.policies import SURGE_RESPONDER
from tools.generate.check_scene import HOSTNAME, REQUIRED, apart, cluster, node, pdb, pod
from tools.generate.status_scene import FAILOVER

WEB, DB, OTHER = "shop/Deployment/web", "shop/StatefulSet/db", "other/Deployment/proxy"
ZONE = "topology.kubernetes.io/zone"
OLD = node("node-1", {"disk": "ssd", "cores": "8", ZONE: "a"})
GPU = {"key": "gpu", "value": "a100", "effect": "NoSchedule"}
CLAIM = {"volumes": [{"persistentVolumeClaim": {"claimName": "data"}}]}
FITS = ("evicted", [])


def terms(*lists, kind="matchExpressions"):
    def requirement(key, operator, *values):
        return {"key": key, "operator": operator, "values": values}

    return {"nodeSelectorTerms": [{kind: [requirement(*each)]} for each in lists]}


def affinity(*lists, **kind):
    return {"affinity": {"nodeAffinity": {REQUIRED: terms(*lists, **kind)}}}


def port(number=80, **more):
    return {"containers": [{"ports": [{"hostPort": number, **more}]}]}


def verdict(*objects, nodes=("node-1",), workload=WEB, **changes):
    report = build_report(cluster(*objects, **changes), nodes)
    (found,) = (each for each in report.workloads if f"{each.namespace}/{each.name}" == workload)
    return found.outcome, [each.name for each in report.problems + report.notes]


@pytest.mark.parametrize(
    ("spec", "other", "cause"),
    [
        ({}, node("node-2"), ""),
        ({}, OLD, "the lack of another node"),
        ({}, node("node-2", unschedulable=True), "a cordon"),
        ({"tolerations": [{"operator": "Exists"}]}, OLD, ""),
        ({"nodeSelector": {"disk": "ssd"}}, node("node-2"), "its nodeSelector disk=ssd"),
        ({"nodeSelector": {"disk": "ssd"}}, node("node-2", {"disk": "ssd"}), ""),
        (affinity((ZONE, "In", "a", "c")), node("node-2", {ZONE: "b"}), "its node affinity"),
        (affinity((ZONE, "In", "a"), (ZONE, "In", "b")), node("node-2", {ZONE: "b"}), ""),
        (affinity(("cores", "Gt", "4")), node("node-2", {"cores": "4"}), "its node affinity"),
        (affinity(("cores", "Gt", "4")), node("node-2", {"cores": "x"}), "its node affinity"),
        (affinity(("cores", "Lt", "9")), node("node-2", {"cores": "4"}), ""),
        (affinity(("metadata.name", "In", "node-2"), kind="matchFields"), node("node-2"), ""),
        ({}, node("node-2", taints=[GPU]), "the taint gpu"),
        ({}, node("node-2", taints=[GPU | {"effect": "PreferNoSchedule"}]), ""),
        ({"tolerations": [GPU]}, node("node-2", taints=[GPU]), ""),
        ({"tolerations": [GPU | {"value": "t4"}]}, node("node-2", taints=[GPU]), "the taint gpu"),
        (CLAIM, node("node-2", {ZONE: "b"}), "its volume's node affinity"),
        (CLAIM, node("node-2", {ZONE: "a"}), ""),
    ],
)
def test_problem_names_the_constraint_that_rules_out_the_other_node(spec, other, cause):
    volumes = {("shop", "data"): {"required": terms((ZONE, "In", "a"))}}
    pods = [pod(WEB, n, spec=spec) for n in range(2)]
    for selection in ((), ("node-1",)):
        state = cluster(OLD, other, *pods, pdb(WEB, 2, 1), volumes=volumes)
        report = build_report(state, selection)
        assert report.workloads[0].outcome == ("blocked" if cause else "evicted")
        assert [f"due to {cause}. " in each.message for each in report.problems] == [True] * bool(
            cause
        )
    assert verdict(OLD, other, *pods, volumes=volumes) == FITS  # no PDB waits for them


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
    expected = [] if fits else ["pending-replacement"]
    assert verdict(*objects, pdb(WEB, 2, 1), namespace="shop") == ("evicted", expected)


def test_one_pod_per_node_blocks_the_second_drain():
    nodes = [node(f"node-{n}") for n in range(4)]
    pods = [pod(DB, n, node=f"node-{n}", spec=apart("db")) for n in range(3)]

    def drain(count, *selection):
        return verdict(*nodes[:count], *pods, pdb(DB, 3, 2), nodes=selection, workload=DB)

    assert drain(3, "node-0") == ("evicted", ["pending-replacement"])
    assert drain(3, "node-0", "node-1") == ("blocked", ["unschedulable-replacement"])
    assert drain(3) == ("may-block", ["unschedulable-replacement"])
    assert drain(4) == FITS
    assert drain(4, "node-0", "node-1", "node-2") == ("blocked", ["unschedulable-replacement"])


def test_pods_with_a_volume_in_each_zone_move_to_a_new_pool():
    nodes = [node(f"{pool}-{zone}", {ZONE: zone}) for pool in ("old", "new") for zone in "abc"]
    volumes = {("shop", zone): {"required": terms((ZONE, "In", zone))} for zone in "abc"}
    for key in (HOSTNAME, ZONE):
        pods = [
            pod(DB, n, node=f"old-{zone}", spec=apart("db", key) | {"volumes": [claim]})
            for n, zone in enumerate("abc")
            for claim in [{"persistentVolumeClaim": {"claimName": zone}}]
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
def test_surge_needs_room_beside_the_old_pod(zone, outcome):
    nodes, spec = (OLD, node("node-2", {ZONE: zone})), apart("web", ZONE)
    surged = pod(WEB, 0, SURGE_RESPONDER, spec=spec)
    report = build_report(cluster(*nodes, surged, pdb(WEB, 1, 1)))
    assert report.workloads[0].outcome == outcome
    assert all(f"anti-affinity on {ZONE}; a new node" in p.message for p in report.problems)
    (problem,) = build_report(cluster(*nodes, pod(WEB, spec=spec), pdb(WEB, 1, 1))).problems
    assert ("use surge" in problem.remedy) == (outcome == "held")


def test_primary_needs_no_replacement_to_pass_its_pdb():
    primary = pod(DB, 0, FAILOVER, spec={"nodeSelector": {"disk": "ssd"}})
    objects = (OLD, node("node-2"), primary, pod(DB, 1, node="node-2", labels={}), pdb(DB, 1, 1))
    assert verdict(*objects, workload=DB) == ("held", [])


def test_surges_that_race_for_one_node_may_block():
    objects = [pod(each, 0, SURGE_RESPONDER, spec=port()) for each in (WEB, OTHER)]
    outcome, _ = verdict(OLD, node("node-2"), *objects, pdb(WEB, 1, 1))
    assert outcome == "may-block"


def test_place_that_a_sibling_must_leave_first_may_block():
    """If the pod of zone b goes first, its replacement waits for the one that the PDB now holds."""
    nodes = [node(f"node-{n}", {ZONE: zone}) for n, zone in enumerate("aba")]
    pods = [pod(WEB, n, node=f"node-{n}", spec=apart("web", ZONE)) for n in range(2)]
    found = verdict(*nodes, *pods, pdb(WEB, 2, 1), nodes=("node-0", "node-1"))
    assert found == ("may-block", ["unschedulable-replacement"])
