"""The users of the controller's end-to-end tests, and their permissions.

Only the admin, who sets up each test, has more permissions than its work needs. The webhook of
these tests has every guard set to deny.
"""

from typing import Final

from tests.e2e import rbac
from tests.e2e.api import Object
from tests.e2e.cluster import Cluster
from tests.e2e.guarded import ONCALL
from tests.e2e.waiting import eventually

CONTROLLER: Final = "system:serviceaccount:usher-system:usher-controller"
"""The controller under test."""
STRANGER: Final = "controller"
"""A second controller account, to which each test grants its own permissions."""
DRAINER: Final = "drainer"
"""The user who requests evictions."""
RESPONDERS: Final = {"db.acme.io/failover": "responder-a", "mesh.example.com/drain": "responder-b"}
"""Responder → who may respond under that name."""

PERMISSIONS: Final[list[Object]] = [
    {
        "apiGroups": ["lifecycle.k8s.io"],
        "resources": ["evictions", "evictionrequests"],
        "verbs": ["get", "list", "watch"],
    },
    {
        "apiGroups": ["lifecycle.k8s.io"],
        "resources": ["evictions", "evictions/status", "evictionrequests/status"],
        "verbs": ["create", "patch"],
    },
    {"apiGroups": ["lifecycle.k8s.io"], "resources": ["evictions"], "verbs": ["delete"]},
    {"apiGroups": [""], "resources": ["pods"], "verbs": ["get", "list", "watch"]},
    {"apiGroups": ["lifecycle.k8s.io"], "resources": ["evictionrequests"], "verbs": ["patch"]},
    {
        "apiGroups": ["lifecycle.k8s.io"],
        "resources": ["evictionrequesters"],
        "resourceNames": ["gate.usher.dev/eviction"],
        "verbs": ["request"],
    },
    {
        "apiGroups": [""],
        "resources": ["nodes", "persistentvolumeclaims", "persistentvolumes"],
        "verbs": ["get"],
    },
    {
        "apiGroups": ["apps"],
        "resources": ["deployments/scale", "replicasets/scale", "statefulsets/scale"],
        "verbs": ["get"],
    },
    {"apiGroups": ["policy"], "resources": ["poddisruptionbudgets"], "verbs": ["list", "watch"]},
    {"apiGroups": [""], "resources": ["namespaces"], "verbs": ["list", "watch"]},
    {
        "apiGroups": ["usher.dev"],
        "resources": ["responderpolicies", "clusterresponderpolicies"],
        "verbs": ["list", "watch"],
    },
    {
        "apiGroups": ["usher.dev"],
        "resources": ["responderpolicies/status", "clusterresponderpolicies/status"],
        "verbs": ["patch"],
    },
    {
        "apiGroups": ["usher.dev"],
        "resources": ["evictionholds"],
        "verbs": ["get", "list", "watch", "create", "update", "delete"],
    },
    {"apiGroups": [""], "resources": ["pods/eviction"], "verbs": ["create"]},
    {"apiGroups": [""], "resources": ["events"], "verbs": ["create", "list"]},
    {
        "apiGroups": ["coordination.k8s.io"],
        "resources": ["leases"],
        "verbs": ["get", "create", "update"],
    },
    {
        "apiGroups": ["rbac.authorization.k8s.io"],
        "resources": ["clusterroles"],
        "resourceNames": ["system:controller:evictionrequest-controller"],
        "verbs": ["get"],
    },
]
"""All that the controller needs with its default flags; a TTL needs :data:`DELETE` as well."""
UPSTREAM_PROBE: Final[list[Object]] = [
    {"apiGroups": ["lifecycle.k8s.io"], "resources": ["evictionrequests"], "verbs": ["create"]},
    {
        "apiGroups": ["lifecycle.k8s.io"],
        "resources": ["evictionrequests"],
        "resourceNames": ["usher-upstream-probe"],
        "verbs": ["delete"],
    },
    {
        "apiGroups": ["lifecycle.k8s.io"],
        "resources": ["evictionrequesters"],
        "resourceNames": ["probe.usher.dev/upstream"],
        "verbs": ["request"],
    },
]
"""What it also needs in its own namespace, if the upstream controller's ClusterRole exists."""
DELETE: Final[Object] = {
    "apiGroups": ["lifecycle.k8s.io"],
    "resources": ["evictions", "evictionrequests"],
    "verbs": ["delete"],
}
NODE_HEALTH: Final[list[Object]] = [
    {"apiGroups": [""], "resources": ["nodes"], "verbs": ["get", "list", "watch"]},
    {
        "apiGroups": ["lifecycle.k8s.io"],
        "resources": ["evictionrequests"],
        "verbs": ["create", "patch", "delete"],
    },
    {
        "apiGroups": ["lifecycle.k8s.io"],
        "resources": ["evictionrequesters"],
        "resourceNames": ["node-health.usher.dev/controller"],
        "verbs": ["request"],
    },
]
"""What ``--node-health`` needs beside :data:`PERMISSIONS`."""
DELETE_PODS: Final[Object] = {"apiGroups": [""], "resources": ["pods"], "verbs": ["delete"]}
"""What ``--node-health-deadline`` needs beside that."""
_REQUEST: Final[Object] = {
    "apiGroups": ["lifecycle.k8s.io"],
    "resources": ["evictionrequesters"],
    "verbs": ["request"],
}
"""For every requester name, because each request of these tests has its own."""
_REQUESTS: Final[Object] = {
    "apiGroups": ["lifecycle.k8s.io"],
    "resources": ["evictionrequests"],
    "verbs": ["*"],
}


def grant_controller(cluster: Cluster) -> None:
    """Grant the controller under test the permissions of examples/rbac/controller.yaml."""
    rbac.grant_everywhere(cluster, CONTROLLER, *PERMISSIONS)


def grant_users(cluster: Cluster) -> None:
    """Grant the other users their permissions, and wait until those are in effect."""
    for name, user in RESPONDERS.items():
        rbac.grant_everywhere(cluster, user, rbac.WRITE_STATUS, rbac.respond(name))
    rbac.grant_everywhere(cluster, ONCALL, _REQUESTS)
    rbac.grant_everywhere(cluster, DRAINER, _REQUESTS, _REQUEST, rbac.EVICT)
    # Permissions take effect in order, so it is enough to wait for the last one.
    path = "/apis/lifecycle.k8s.io/v1alpha1/evictionrequests?limit=1"
    eventually(lambda: cluster.api("GET", path, identity=DRAINER).ok, "the rights are in effect")
