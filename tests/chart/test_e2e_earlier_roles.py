"""Under a role that lacks a permission, as an earlier release's does, no pod goes unchecked."""

import time
from contextlib import contextmanager

import pytest

from cluster.responses.missing_permissions import _MOMENT_SECONDS
from tests.chart.release import MERGE_PATCH
from tests.e2e.waiting import eventually
from tests.gate.scene import Node, gated
from tests.gate.tools import KubectlDrain
from tests.wait.scene import BUSY, apply, policy_for
from tools.controlplane import Mode
from tools.generate.rendering import NAMESPACE, RELEASE

pytestmark = [pytest.mark.e2e, pytest.mark.exhaustive]

_RBAC = "/apis/rbac.authorization.k8s.io/v1"
CLUSTER_ROLE = f"{_RBAC}/clusterroles/{RELEASE}"
ROLE = f"{_RBAC}/namespaces/{NAMESPACE}/roles/{RELEASE}"


@pytest.fixture(scope="module")
def bed():
    with gated(Mode.CRD_1_30) as bed:
        yield bed


@contextmanager
def _without(cluster, role, resource):
    def set_rules(rules):
        assert cluster.api("PATCH", role, {"rules": rules}, content_type=MERGE_PATCH).ok

    rules = cluster.api("GET", role).body["rules"]
    others = [each for each in rules if resource not in each["resources"]]
    assert others != rules
    set_rules(others)
    try:
        yield lambda: set_rules(rules)
    finally:
        set_rules(rules)


@pytest.mark.parametrize(
    ("role", "resource", "permission"),
    [
        (CLUSTER_ROLE, "responderpolicies", "responderpolicies"),
        (CLUSTER_ROLE, "poddisruptionbudgets", "list poddisruptionbudgets"),
        (ROLE, "leases", "get leases"),
    ],
    ids=["policies", "PDBs", "pause"],
)
def test_drain_names_the_permission_and_goes_on_once_it_is_granted(
    bed, tmp_path, role, resource, permission
):
    cluster, webhook = bed
    node = Node(cluster)
    node.run_pod("idle")
    apply(node, policy_for(node, BUSY))
    with _without(cluster, role, resource) as grant, webhook.replica() as replica:
        webhook.route_gate_to(replica)

        def is_named():
            answer = node.evict("idle", "?dryRun=All")
            return answer.code == 429 and f"{permission} of API group" in answer.message

        eventually(is_named, "the new replica names the permission")
        time.sleep(_MOMENT_SECONDS)  # longer than a starting API server refuses requests
        drain = KubectlDrain(node, tmp_path)
        eventually(lambda: drain.count("is missing; a Role has to grant it") >= 2, "it retries")
        assert node.get("pods", "idle") is not None

        grant()
        drain.wait()
        assert node.list("pods") == []
