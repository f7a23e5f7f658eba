"""With ``annotateHeldNodes``, the ServiceAccount can change only its own marks on a node."""

import json

import pytest

from tests.controller.add_ons.cluster_autoscaler.pool import (
    CANDIDATE,
    DISABLED,
    OWNER,
    PAUSED,
    TO_BE_DELETED,
    Pool,
)
from tests.controller.rights import CONTROLLER
from tests.e2e.api import MERGE_PATCH
from tests.e2e.cluster import running_cluster
from tests.e2e.waiting import eventually
from tools.controlplane import Mode
from tools.generate.rendering import NAMESPACE, render

pytestmark = pytest.mark.e2e

VALUES = {
    "controller": {"annotateHeldNodes": True},
    "serviceAccount": {"name": CONTROLLER.rpartition(":")[2]},
}
KINDS = ("ClusterRole", "ClusterRoleBinding", "ValidatingAdmissionPolicy")
OWN = {DISABLED: "true", OWNER: "true"}
TEAM = {"key": "acme.io/team", "value": "a", "effect": "NoSchedule"}
NODE_OWNER = {"apiVersion": "v1", "kind": "Node", "name": "other", "uid": "1"}


def taints(*each):
    return {"spec": {"taints": list(each) or None}}


DENIED = [
    ("bare", {"spec": {"unschedulable": True}}),
    ("bare", {"spec": {"unschedulable": True, "taints": [PAUSED]}}),
    ("bare", {"spec": {"providerID": "acme://1"}}),
    ("bare", {"spec": {"podCIDR": "10.0.0.0/24"}}),
    ("bare", taints(TO_BE_DELETED) | {"metadata": {"annotations": OWN}}),
    ("bare", taints(CANDIDATE)),
    ("bare", taints(PAUSED, CANDIDATE)),
    ("bare", taints(PAUSED | {"effect": "NoSchedule"})),
    ("bare", taints(PAUSED | {"effect": "NoExecute"})),
    ("bare", taints(PAUSED | {"value": "text"})),
    ("bare", {"metadata": {"labels": {"pool": None}}}),
    ("bare", {"metadata": {"finalizers": ["acme.io/stay"]}}),
    ("bare", {"metadata": {"ownerReferences": [NODE_OWNER]}}),
    ("bare", {"metadata": {"generateName": "other"}}),
    ("bare", {"metadata": {"annotations": OWN | {"acme.io/team": "b"}}}),
    ("tainted", taints()),
    ("tainted", taints(PAUSED)),
    ("tainted", taints(TEAM | {"value": "b"}, PAUSED)),
    ("tainted", {"spec": {"unschedulable": None}}),
    ("pinned", {"metadata": {"annotations": {"acme.io/team": None}}}),
    ("pinned", {"metadata": {"annotations": {DISABLED: None}}}),
    ("pinned", {"metadata": {"annotations": {DISABLED: "false"}}}),
    ("pinned", {"metadata": {"annotations": OWN}}),
]
ALLOWED = [
    ("bare", {"metadata": {"annotations": OWN}}),
    ("bare", taints(PAUSED)),
    ("tainted", taints(TEAM)),
]


@pytest.fixture(scope="module", params=[Mode.CRD_1_30, Mode.NATIVE], ids=str)
def pool(request):
    with running_cluster(request.param) as cluster:
        objects = [each for each in render(VALUES).objects if each["kind"].startswith(KINDS)]
        objects = [each for each in objects if "gate" not in each["metadata"]["name"]]
        text = json.dumps({"apiVersion": "v1", "kind": "List", "items": objects})
        flags = ("--validate=false", "--namespace", NAMESPACE)
        cluster.plane.kubectl("create", *flags, "-f", "-", stdin=text, check=True)
        pool = Pool(cluster)
        for name in ("bare", "tainted", "pinned"):
            pool.add_node(name)
            pool.patch(f"/api/v1/nodes/{pool.real(name)}", taints())  # a new node is not ready
        spec = {"taints": [TEAM, PAUSED], "unschedulable": True}
        pool.patch(f"/api/v1/nodes/{pool.real('tainted')}", {"spec": spec})
        pool.annotate("pinned", {DISABLED: "true", "acme.io/team": "a"})
        eventually(lambda: is_denied_by_policy(pool, *DENIED[0]), "the policy is in effect")
        yield pool


def send(pool, method, node, body=None, subresource=""):
    path = f"/api/v1/nodes/{pool.real(node)}{subresource}?dryRun=All"
    kind = MERGE_PATCH if method == "PATCH" else "application/json"
    return pool.cluster.api(method, path, body, identity=CONTROLLER, content_type=kind)


def is_denied_by_policy(pool, node, change):
    answer = send(pool, "PATCH", node, change)
    return not answer.ok and "Usher may change nothing" in answer.message


def test_service_account_can_set_and_remove_ushers_own_node_annotations_and_taint(pool):
    for node, change in ALLOWED:
        answer = send(pool, "PATCH", node, change)
        assert answer.ok, answer.message


def test_service_account_can_change_no_other_taint_or_field(pool):
    assert [each for each in DENIED if not is_denied_by_policy(pool, *each)] == []


def test_service_account_can_change_no_status_and_delete_no_node(pool):
    status = {"status": {"capacity": {"cpu": "999"}}}
    assert send(pool, "PATCH", "bare", status, "/status").code == 403
    assert (
        send(pool, "PATCH", "bare", status).body["status"].get("capacity", {}).get("cpu") != "999"
    )
    assert send(pool, "PUT", "bare", pool.nodes()["bare"]).code == 403
    assert send(pool, "DELETE", "bare").code == 403
