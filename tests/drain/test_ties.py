"""Which pods can return only to their own node."""

import pytest

from drain.disruption.ties import is_tied

NODE, HOSTNAME, ZONE = "node-1", "kubernetes.io/hostname", "topology.kubernetes.io/zone"


def term(key, *values, operator="In", kind="matchExpressions"):
    return {kind: [{"key": key, "operator": operator, "values": list(values)}]}


@pytest.mark.parametrize(
    ("terms", "wanted"),
    [
        ([term(HOSTNAME, "ip-10-0-0-1")], True),
        ([term("topology.topolvm.io/node", NODE)], True),
        ([term("metadata.name", NODE, kind="matchFields")], True),
        ([term(ZONE, "a")], False),
        ([term(HOSTNAME, NODE, "node-2")], False),
        ([term(HOSTNAME, "node-2", operator="NotIn")], False),
        ([term(HOSTNAME, NODE), term(ZONE, "a")], False),
        ([term(HOSTNAME, NODE), term(HOSTNAME, "node-2")], False),
    ],
)
def test_node_affinity_of_a_pod_or_its_volume_ties_it_only_if_it_allows_one_node(terms, wanted):
    required = {"nodeSelectorTerms": terms}
    affinity = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": required}}
    assert is_tied(NODE, {}, affinity, []) is wanted
    assert is_tied(NODE, {}, {}, [{}, {"nodeAffinity": {"required": required}}]) is wanted


def test_node_selector_ties_a_pod_only_if_it_names_the_node():
    assert is_tied(NODE, {ZONE: "a", HOSTNAME: NODE}, {}, [])
    assert not is_tied(NODE, {ZONE: "a"}, {}, [])
