"""The ResourceQuota of the page on security, under Kubernetes' real quota controller."""

import pytest
import yaml

from tests.e2e.waiting import eventually
from tests.examples.shell import ROOT, page
from tests.gate.scene import Node, bed, cluster, controller, node
from tests.gate.tools import KubectlDrain

__all__ = ["bed", "cluster", "controller", "node"]
pytestmark = pytest.mark.e2e

QUOTA = yaml.safe_load((ROOT / "examples/tenant-quota.yaml").read_bytes())
POLICIES = "count/responderpolicies.usher.dev"


def policy(number):
    return {
        "apiVersion": "usher.dev/v1alpha1",
        "kind": "ResponderPolicy",
        "metadata": {"name": f"policy-{number}"},
        "spec": {
            "podSelector": {"matchLabels": {"app": "other"}},
            "wait": {"atMost": "1h"},
        },
    }


def create_policy(node, number):
    path = f"/apis/usher.dev/v1alpha1/namespaces/{node.namespace}/responderpolicies"
    return node.cluster.api("POST", path, policy(number))


def test_quota_stops_one_tenant_counts_each_kind_and_lets_a_drain_end(node, tmp_path):
    def used():
        return node.get("resourcequotas", "usher").get("status", {}).get("used", {})

    assert "examples/tenant-quota.yaml" in page("security.md")
    node.cluster.plane.stop_controller_manager()
    node.cluster.plane.start_controller_manager("--controllers=resourcequota-controller")
    node.call("POST", node.path("resourcequotas"), QUOTA)
    entries = QUOTA["spec"]["hard"]
    eventually(lambda: used() == dict.fromkeys(entries, "0"), "each entry names a kind")

    allowed = int(entries[POLICIES])
    assert [create_policy(node, number).code for number in range(allowed)] == [201] * allowed
    assert "exceeded quota: usher" in create_policy(node, allowed).message
    assert create_policy(Node(node.cluster), allowed).code == 201

    node.fill(plain=1, guarded=1)
    KubectlDrain(node, tmp_path).wait_with(node.respond)
    node.check_order()
    assert used() == dict.fromkeys(entries, "1") | {POLICIES: str(allowed)}
