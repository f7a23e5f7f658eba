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


def policies_path(node):
    return f"/apis/usher.dev/v1alpha1/namespaces/{node.namespace}/responderpolicies"


def create_policy(node, number):
    return node.cluster.api("POST", policies_path(node), policy(number))


def test_quota_stops_one_tenant_counts_each_kind_and_lets_a_drain_end(node, tmp_path):
    def used():
        return node.get("resourcequotas", "usher").get("status", {}).get("used", {})

    def first_policy_is_counted():
        """The API server ignores a quota until its own cache has the quota's status."""
        assert create_policy(node, 0).code == 201
        if used()[POLICIES] == "1":
            return True
        node.call("DELETE", f"{policies_path(node)}/policy-0")
        return False

    assert "examples/tenant-quota.yaml" in page("security.md")
    node.cluster.plane.stop_controller_manager()
    node.cluster.plane.start_controller_manager("--controllers=resourcequota-controller")
    node.call("POST", node.path("resourcequotas"), QUOTA)
    entries = QUOTA["spec"]["hard"]
    eventually(lambda: used() == dict.fromkeys(entries, "0"), "each entry names a kind")
    # The API server counts from here on. A recount by the controller would miss an object that
    # is admitted but not yet in the controller's cache, and the quota would admit one more.
    node.cluster.plane.stop_controller_manager()
    eventually(first_policy_is_counted, "the quota applies")

    allowed = int(entries[POLICIES])
    assert {create_policy(node, number).code for number in range(1, allowed)} == {201}
    assert "exceeded quota: usher" in create_policy(node, allowed).message
    assert create_policy(Node(node.cluster), allowed).code == 201

    node.fill(plain=1, guarded=1)
    KubectlDrain(node, tmp_path).wait_with(node.respond)
    node.check_order()
    assert used() == dict.fromkeys(entries, "1") | {POLICIES: str(allowed)}
