"""What counts as a drain, and the narrower answer that clocks follow."""

import pytest

from drain.hold.node import TOLERATE_ALL, node_state
from drain.objects.node import Node
from drain.objects.tolerations import Toleration
from rules.model.decode import decode_model


def state(**node):
    return node_state(decode_model(Node, node), ())


def tainted(key, effect="NoSchedule"):
    return state(spec={"taints": [{"key": key, "effect": effect}]})


CORDONS = {
    "cordon": state(spec={"unschedulable": True}),
    "deletion": state(metadata={"deletionTimestamp": "2026-07-01T12:00:00Z"}),
    "Karpenter": tainted("karpenter.sh/disrupted"),
    "cluster-autoscaler": tainted("ToBeDeletedByClusterAutoscaler"),
}


@pytest.mark.parametrize("node", CORDONS.values(), ids=CORDONS)
def test_cordon_or_removal_is_a_drain_for_every_pod_and_for_clocks(node):
    assert node.is_cordoned
    assert node.is_drained_for(TOLERATE_ALL)


@pytest.mark.parametrize("key", ["example.com/draining", "example.com/under-pressure"])
def test_other_taint_is_a_drain_unless_it_is_tolerated_and_never_for_clocks(key):
    node = tainted(key)
    assert node.is_drained_for([Toleration("other", "Exists")])
    assert not node.is_drained_for([Toleration(key, "Exists")])
    assert not node.is_cordoned


@pytest.mark.parametrize(
    ("key", "effect"),
    [
        ("node.kubernetes.io/memory-pressure", "NoSchedule"),
        ("node.kubernetes.io/disk-pressure", "NoSchedule"),
        ("node.kubernetes.io/pid-pressure", "NoSchedule"),
        ("example.com/broken", "NoExecute"),
    ],
)
def test_taint_can_repel_a_pod_without_being_a_drain(key, effect):
    node = tainted(key, effect)
    assert node.repelling_taints(())
    assert not node.repelling_taints([Toleration(key, "Exists", effect=effect)])
    assert not node.is_drained_for(())


def test_pressure_does_not_hide_a_drain():
    keys = "node.kubernetes.io/disk-pressure", "example.com/draining"
    taints = [{"key": key, "effect": "NoSchedule"} for key in keys]
    assert state(spec={"taints": taints}).is_drained_for(())


@pytest.mark.parametrize("status", ["True", "False", "Unknown"])
def test_node_is_unreachable_if_its_readiness_is_unknown(status):
    node = state(status={"conditions": [{"type": "Ready", "status": status}]})
    assert node.is_unreachable is (status == "Unknown")
