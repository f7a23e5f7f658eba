"""Whether volumes fit another node, and which nodes the controller compares."""

import pytest

from drain.disruption.volume_ties import (
    MAX_COMPARED_NODES,
    known_nodes,
    nodes_to_compare,
    volume_affinities,
    volumes_fit,
)

ID, ZONE = "openebs.io/nodeid", "topology.kubernetes.io/zone"
WEB, AGENT = "Deployment/web", "DaemonSet/agent"


def term(key, operator, *values):
    return {"matchExpressions": [{"key": key, "operator": operator, "values": list(values)}]}


@pytest.mark.parametrize(
    ("affinities", "wanted"),
    [
        ([[term(ID, "In", "7")]], True),
        ([[term(ID, "In", "8")]], False),
        ([[term(ID, "In", "8"), term(ZONE, "In", "a")]], True),
        ([[term(ID, "In", "8")], [term(ZONE, "In", "a")]], False),
        ([[term("disk", "Exists")]], False),
        ([[term(ID, "NotIn", "8")]], True),
        ([[term(ID, "Gt", "6")]], True),
        ([[term(ID, "Lt", "6")]], False),
        ([[{}]], False),
    ],
)
def test_node_must_meet_one_term_of_each_volume(affinities, wanted):
    volumes = [{"nodeAffinity": {"required": {"nodeSelectorTerms": each}}} for each in affinities]
    assert volumes_fit(volume_affinities([{}, *volumes]), {ID: "7", ZONE: "a"}) is wanted


@pytest.mark.parametrize(
    ("key", "workload", "wanted"), [(ID, WEB, ["b"]), (ZONE, WEB, []), (ZONE, AGENT, ["b"])]
)
def test_zone_is_compared_only_if_every_node_runs_a_pod(key, workload, wanted):
    known = known_nodes([("a", workload), ("b", WEB), ("", WEB)])
    assert nodes_to_compare("a", [[term(key, "In", "x")]], known) == wanted
    assert nodes_to_compare("a", [], known) == []


def test_no_node_is_compared_in_a_large_cluster():
    pods = [(f"node-{number}", WEB) for number in range(MAX_COMPARED_NODES + 1)]
    assert len(known_nodes(pods[1:]).names) == MAX_COMPARED_NODES
    assert not known_nodes(pods).names
