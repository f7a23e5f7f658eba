"""Least privilege: the chart grants every permission that is needed, and no other."""

import json
import subprocess
import sys
from collections.abc import Iterator
from itertools import product
from pathlib import Path
from typing import Any, Final, NamedTuple

import pytest

from rules.model.lifecycle.denied_reports import DENIED_REPORT_ANNOTATION
from rules.model.policies import POLICY_API_VERSION
from tests.chart.cluster import NAMESPACE, RELEASE, Cluster, kill_group, running_cluster
from tests.chart.holds import Pods
from tests.chart.release import COVERAGE_POLICY, QUICK, Release
from tests.chart.scene import DRAINER, ROLES, Scene
from tests.e2e.times import ago
from tests.e2e.waiting import eventually
from tools.controlplane import Mode
from tools.controlplane.identities import SUPERUSER

pytestmark = pytest.mark.e2e

_ACCOUNTS: Final = {
    "sidecar": (RELEASE,),
    "separate": (RELEASE, f"{RELEASE}-controller", f"{RELEASE}-certs"),
}
"""Topology → the names of the accounts, which are those of their roles."""
_RBAC: Final = "/apis/rbac.authorization.k8s.io/v1"
_ROLES: Final = f"namespaces/{NAMESPACE}/roles"
_USER: Final = f"system:serviceaccount:{NAMESPACE}:"
_EVERYTHING: Final = {
    **ROLES,
    **QUICK,
    "replicas": 1,
    "registration.pods.policies": True,
    "controller": {
        "events": "all",
        "requestTTL": 1,
        "orphanTTL": 1,
        "nodeHealth": {"enabled": True, "evictionRate": 10, "secondaryEvictionRate": 10},
    },
}
"""Values that turn on every feature that needs a permission."""
_NODE: Final = "node-1"
_MERGE: Final = "application/merge-patch+json"
_NODE_HEALTH: Final = "/apis/lifecycle.k8s.io/v1alpha1/evictionrequests"


class Permission(NamedTuple):
    """One permission. ``name`` is "" if it applies to all objects."""

    account: str
    verb: str
    group: str
    resource: str
    name: str

    def __str__(self) -> str:
        named = f' "{self.name}"' if self.name else ""
        what = f'{self.verb} {self.resource}{named} of API group "{self.group}"'
        return f"{self.account}: {what}"


_LIFECYCLE: Final = "lifecycle.k8s.io"
_UNUSED: Final = {
    # Guards ask whether the webhook's account may do what the gate does in its name.
    Permission(RELEASE, "request", _LIFECYCLE, "evictionrequesters", "gate.usher.dev/eviction"),
    Permission(RELEASE, "create", "", "pods/eviction", ""),
    # After a conflict, when the watch is late.
    Permission(f"{RELEASE}-controller", "get", _LIFECYCLE, "evictions", ""),
}
"""Permissions that no request of this scenario uses."""
_FALLBACK: Final = Permission(RELEASE, "get", "", "namespaces", "")
"""Used only while the watch lacks a namespace. tests/e2e/test_mutations.py has only this one."""
_PROBE: Final = "usher-upstream-probe"
"""Deleted only after an upstream controller's answer; tests/upstream needs that permission."""
_LIMITS: Final = (
    "clusterrolebindings",
    "validatingadmissionpolicies",
    "validatingadmissionpolicybindings",
)
"""Read only for a role that grants a limited patch. test_e2e_patch_limits.py has all of those."""


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[Cluster]:
    with running_cluster(Mode.CRD_1_34, tmp_path, audit=True) as cluster:
        yield cluster


@pytest.mark.parametrize(
    "topology", ["sidecar", pytest.param("separate", marks=pytest.mark.exhaustive)]
)
def test_every_granted_permission_is_used_and_none_is_missing(
    cluster: Cluster, topology: str
) -> None:
    release = Release(cluster)
    release.install({**_EVERYTHING, "topology": topology})
    cluster.await_rollout()
    release.await_verdicts()
    _create_policies(cluster)
    scene = Scene(cluster, "shop")

    # Policies register a responder, and a user requests an eviction without the pod's UID.
    scene.create_pod("web-0")
    scene.ask("web-0")
    path = scene.await_turn("web-0")
    _send_a_denied_report(cluster, path)
    scene.finish(path)
    eventually(lambda: not cluster.exists("/api/v1/namespaces/shop/pods/web-0"), "it is evicted")
    unmark = ("evictionrequest", "drain-web-0", "-n", "shop", "usher.dev/filled-uid-")
    cluster.plane.kubectl("annotate", *unmark, check=True)  # the request then has a TTL
    eventually(lambda: scene.eviction("web-0") is None, "what has ended is deleted")

    # Another pod is evicted through pods/eviction, as by a drain tool.
    scene.create_pod("db-0")
    path = "/api/v1/namespaces/shop/pods/db-0"
    eventually(lambda: "nodeName" in cluster.call("GET", path)["spec"], "it has a node")
    scene.evict("db-0")
    turn = scene.await_turn("db-0")
    retry = ("POST", f"{path}/eviction", {"metadata": {"name": "db-0"}})
    # The gate patches its request to record a second caller.
    assert cluster.plane.request(*retry, identity=DRAINER)[0] == 429
    # While a responder works, the gate looks for PDBs that other pods share with its pod.
    pods = Pods(cluster, "shop")
    pods.create("plain-0")
    eventually(lambda: pods.evict("plain-0") == 201, "a pod without responders is evicted")
    cluster.call("DELETE", "/api/v1/nodes/shop")  # node health would count it as failed
    _check_with_the_checker_role(cluster)
    scene.finish(turn)
    eventually(lambda: cluster.plane.request(*retry)[0] == 201, "the retry is admitted")
    eventually(lambda: not cluster.exists("/api/v1/namespaces/shop/pods/db-0"), "it is evicted")

    _hold_a_requested_pod_to_its_limit(cluster)
    _evict_a_replica_with_a_volume(cluster)
    _evict_replicas_that_get_no_replacement(cluster)
    _let_a_node_fail_and_recover(cluster, scene)
    _leave_an_eviction_without_requests(cluster)
    # This comes last: a leader that takes over after more than 30 s suspends the TTLs for a while.
    _leave_a_policy_of_former_values(cluster)
    _turn_coverage_off(release)

    granted = {right for name in _ACCOUNTS[topology] for right in _granted(cluster, name)}
    granted = {
        right
        for right in granted
        if right.name != _PROBE
        and (right.resource not in _LIMITS or right.name == f"{RELEASE}-only-bundles")
    }
    granted.remove(_FALLBACK)
    if topology == "separate":
        assert granted >= _UNUSED
        granted -= _UNUSED
    try:
        eventually(lambda: not granted - _used(cluster), "every right is used")
    except AssertionError:
        unused = "\n".join(f"  {right}" for right in sorted(granted - _used(cluster)))
        pytest.fail(
            f"the chart grants what nothing here has used:\n{unused}\n"
            "Take it out of charts/usher/templates/_rights.tpl, or let this scenario need it.",
            pytrace=False,
        )
    assert _refused(cluster) == set()
    _check_policy_writes(cluster, topology)


def _check_policy_writes(cluster: Cluster, topology: str) -> None:
    """With surge off, the controller may write only its coverage policy."""
    account = RELEASE if topology == "sidecar" else f"{RELEASE}-controller"

    def write(name: str, *command: str) -> str:
        policy = {
            "apiVersion": POLICY_API_VERSION,
            "kind": "ClusterResponderPolicy",
            "metadata": {"name": name},
            "spec": {"podSelector": {}},
        }
        flags = ("-f", "-", "--dry-run=server", "--validate=false", f"--as={_USER}{account}")
        run = cluster.plane.kubectl(*command, *flags, stdin=json.dumps(policy))
        return run.stderr if run.returncode else ""

    apply, own = ("apply", "--server-side"), f"{RELEASE}-controller-coverage"
    eventually(lambda: write(own, *apply) == "", "it may apply its own policy")
    for name in ("new", "meshed", f"{RELEASE}-controller-surge"):
        assert "forbidden" in write(name, *apply)
        assert "forbidden" in write(name, "create")


def _send_a_denied_report(cluster: Cluster, path: str) -> None:
    """The webhook annotates the Eviction if it denies a report, here for its date."""
    heartbeat = {"op": "add", "path": "/status/responders/0/heartbeatTime", "value": ago(hours=-1)}
    command = ("patch", "eviction", path.removesuffix("/status").rpartition("/")[2], "-n", "shop")
    patch = ("--subresource=status", "--type=json", "-p", json.dumps([heartbeat]))
    assert "denied" in cluster.plane.kubectl(*command, *patch).stderr
    eventually(lambda: DENIED_REPORT_ANNOTATION in str(cluster.call("GET", path)), "it is recorded")


def _check_with_the_checker_role(cluster: Cluster) -> None:
    """``usher check`` reaches the gate, and is refused nothing."""
    plane = cluster.plane
    binding = ("clusterrolebinding", "checker", f"--clusterrole={RELEASE}-checker", "--user=viewer")
    plane.kubectl("create", *binding, check=True)
    eventually(lambda: plane.request("GET", "/api/v1/nodes", identity="viewer")[0] == 200, "bound")
    before = len(plane.audit_events())
    command = (
        sys.executable,
        "-m",
        "cli.main",
        "check",
        f"--kubeconfig={plane.kubeconfig('viewer')}",
    )
    run = subprocess.run(command, capture_output=True, text=True, check=False)
    assert run.returncode in (0, 1), run.stderr

    def calls() -> list[dict[str, Any]]:
        events = plane.audit_events()[before:]
        return [each for each in events if each["user"]["username"] == "viewer"]

    eventually(lambda: any("/eviction?" in each["requestURI"] for each in calls()), "it probes")
    refused = [e["requestURI"] for e in calls() if e.get("responseStatus", {}).get("code") == 403]
    assert refused == []


def _granted(cluster: Cluster, account: str) -> set[Permission]:
    """Return each permission of a ServiceAccount's roles. The webhook alone has only one role."""
    paths = [f"{_RBAC}/{scope}/{account}" for scope in ("clusterroles", _ROLES)]
    limited = f"{RELEASE}-only-bundles"
    (subject,) = cluster.call("GET", f"{_RBAC}/clusterrolebindings/{limited}")["subjects"]
    if subject["name"] == account:
        paths.append(f"{_RBAC}/clusterroles/{limited}")
    return {
        Permission(account, verb, group, resource, name)
        for role in (cluster.call("GET", path) for path in paths if cluster.exists(path))
        for rule in role["rules"]
        for group in rule["apiGroups"]
        for resource in rule["resources"]
        for name in rule.get("resourceNames", [""])
        for verb in rule["verbs"]
    }


def _events(cluster: Cluster) -> list[dict[str, Any]]:
    """Return the audit events of the accounts' requests."""
    events = cluster.plane.audit_events()
    return [event for event in events if event["user"]["username"].startswith(_USER)]


def _refused(cluster: Cluster) -> set[str]:
    return {
        f"{event['verb']} {event['requestURI']}"
        for event in _events(cluster)
        if event.get("responseStatus", {}).get("code") == 403
    }


def _used(cluster: Cluster) -> set[Permission]:
    used: set[Permission] = set()
    for event in _events(cluster):
        account = event["user"]["username"].removeprefix(_USER)
        target = event.get("objectRef", {})
        resource = target.get("resource", "")
        if "subresource" in target:
            resource = f"{resource}/{target['subresource']}"
        verbs = [event["verb"]]
        if event["verb"] == "patch" and event.get("responseStatus", {}).get("code") == 201:
            verbs.append("create")  # an apply that creates needs both
        for verb in verbs:
            for name in ("", target.get("name", "")):
                used.add(Permission(account, verb, target.get("apiGroup", ""), resource, name))
    return used


def _create_policies(cluster: Cluster) -> None:
    spec = {
        "podSelector": {},
        "responders": [{"name": "mesh.acme.io/drain", "priority": 5000}],
    }
    cluster.call(
        "POST",
        f"/apis/{POLICY_API_VERSION}/clusterresponderpolicies",
        {
            "apiVersion": POLICY_API_VERSION,
            "kind": "ClusterResponderPolicy",
            "metadata": {"name": "meshed"},
            "spec": {
                **spec,
                "podSelector": {"matchLabels": {"mesh": "yes"}},
                "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "shop"}},
            },
        },
    )
    cluster.call(
        "POST",
        f"/apis/{POLICY_API_VERSION}/namespaces/default/responderpolicies",
        {
            "apiVersion": POLICY_API_VERSION,
            "kind": "ResponderPolicy",
            "metadata": {"name": "meshed"},
            "spec": spec,
        },
    )


def _leave_a_policy_of_former_values(cluster: Cluster) -> None:
    """Surge is off, so the next leader deletes the surge policy."""
    path = f"/apis/{POLICY_API_VERSION}/clusterresponderpolicies"
    name = f"{RELEASE}-controller-surge"
    responders = [{"name": "mesh.acme.io/drain", "priority": 5000}]
    body = {
        "apiVersion": POLICY_API_VERSION,
        "kind": "ClusterResponderPolicy",
        "metadata": {"name": name},
        "spec": {"podSelector": {}, "responders": responders},
    }
    cluster.call("POST", path, body)
    for pod in cluster.pods("app.kubernetes.io/part-of=usher"):
        if any(each["name"] == "controller" for each in pod["spec"]["containers"]):
            kill_group(cluster.pid(pod["metadata"]["name"], "controller"))
    eventually(lambda: not cluster.exists(f"{path}/{name}"), "it is removed")


def _turn_coverage_off(release: Release) -> None:
    """The next leader deletes the coverage policy."""
    assert release.cluster.exists(COVERAGE_POLICY)
    release.upgrade({"registration.gate.coverNamespaces": False})
    eventually(lambda: not release.cluster.exists(COVERAGE_POLICY), "it is deleted")


def _hold_a_requested_pod_to_its_limit(cluster: Cluster) -> None:
    """The controller creates and deletes its EvictionHold, and both programs read it uncached."""
    scene, pods = Scene(cluster, "jobs"), Pods(cluster, "jobs")
    policy = {
        "apiVersion": POLICY_API_VERSION,
        "kind": "ResponderPolicy",
        "metadata": {"name": "jobs"},
        "spec": {"podSelector": {}, "wait": {"atMost": "3s"}},
    }
    cluster.call("POST", f"/apis/{POLICY_API_VERSION}/namespaces/jobs/responderpolicies", policy)
    uid = pods.create("job-0")
    scene.wait_for_gate("job-0")
    scene.ask("job-0", uid)
    eventually(lambda: not pods.names() and not pods.hold_statuses(), "pod and hold are gone")
    cluster.call("DELETE", "/api/v1/nodes/jobs")  # node health would count it as failed


def _evict_a_replica_with_a_volume(cluster: Cluster) -> None:
    """The controller reads its claim and its volume, to find out whether it goes last.

    It then reads the Events of their owner, which creates no replacement.
    """
    pods, path = Pods(cluster, "store"), "/api/v1/namespaces/store"
    policy = {
        "apiVersion": POLICY_API_VERSION,
        "kind": "ResponderPolicy",
        "metadata": {"name": "store"},
        "spec": {"podSelector": {}, "wait": {"atMost": "1h", "keepAvailable": True}},
    }
    cluster.call("POST", f"/apis/{POLICY_API_VERSION}/namespaces/store/responderpolicies", policy)
    claim = {
        "accessModes": ["ReadWriteMany"],
        "resources": {"requests": {"storage": "1Gi"}},
        "volumeName": "data",
    }
    claims = f"{path}/persistentvolumeclaims"
    cluster.call("POST", claims, {"metadata": {"name": "data"}, "spec": claim})
    owner = {"apiVersion": "acme.io/v1", "kind": "Database", "name": "db", "uid": "db"}
    spec = {
        "nodeName": "store",
        "terminationGracePeriodSeconds": 0,
        "containers": [{"name": "app", "image": "app"}],
        "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}],
    }
    ready = {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}
    for name in ("db-0", "db-1"):
        metadata = {"name": name, "ownerReferences": [owner | {"controller": True}]}
        cluster.call("POST", f"{path}/pods", {"metadata": metadata, "spec": spec})
        cluster.call("PATCH", f"{path}/pods/{name}/status", ready, content_type=_MERGE)
    pods.wait_for("db-0", 429)
    cluster.call(
        "PATCH", "/api/v1/nodes/store", {"spec": {"unschedulable": True}}, content_type=_MERGE
    )
    eventually(lambda: pods.evict("db-0") == 201, "it gets a turn")
    eventually(lambda: pods.evict("db-1") == 429, "the other waits for a replacement")
    reads_events = ("list", "", "events")
    eventually(lambda: reads_events in {each[1:4] for each in _used(cluster)}, "its cause is read")
    cluster.call("DELETE", f"{path}/pods/db-1")
    cluster.call("DELETE", "/api/v1/nodes/store")  # node health would count it as failed


def _evict_replicas_that_get_no_replacement(cluster: Cluster) -> None:
    """The controller asks each kind of owner for its size."""
    pods, path = Pods(cluster, "sizes"), "/api/v1/namespaces/sizes"
    policy = {
        "apiVersion": POLICY_API_VERSION,
        "kind": "ResponderPolicy",
        "metadata": {"name": "sizes"},
        "spec": {"podSelector": {}, "wait": {"atMost": "1h", "keepAvailable": True}},
    }
    cluster.call("POST", f"/apis/{POLICY_API_VERSION}/namespaces/sizes/responderpolicies", policy)
    containers = [{"name": "app", "image": "app"}]
    spec = {"nodeName": "sizes", "terminationGracePeriodSeconds": 0, "containers": containers}
    ready = {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}
    owners = {"web-hash": "ReplicaSet", "bare": "ReplicaSet", "db": "StatefulSet"}
    for (owner, kind), number in product(owners.items(), (0, 1)):
        # The garbage collector ignores an owner whose API group is not served.
        reference = {"apiVersion": "acme.io/v1", "kind": kind, "name": owner, "uid": owner}
        metadata = {
            "name": f"{owner}-{number}",
            "labels": {"pod-template-hash": "hash"},
            "ownerReferences": [reference | {"controller": True}],
        }
        cluster.call("POST", f"{path}/pods", {"metadata": metadata, "spec": spec})
        status = f"{path}/pods/{owner}-{number}/status"
        cluster.call("PATCH", status, ready, content_type=_MERGE)
    for owner in owners:
        pods.wait_for(f"{owner}-0", 429)
        eventually(lambda: pods.evict(f"{owner}-0") == 201, "it gets a turn")  # noqa: B023

    def sizes_read() -> set[str]:
        return {each.resource for each in _used(cluster) if each.resource.endswith("/scale")}

    eventually(lambda: len(sizes_read()) == len(owners), "each owner is asked")
    cluster.call("DELETE", f"{path}/pods")
    cluster.call("DELETE", "/api/v1/nodes/sizes")  # node health would count it as failed


def _let_a_node_fail_and_recover(cluster: Cluster, scene: Scene) -> None:
    """Node health requests the eviction of the node's pod, and then withdraws the request."""
    cluster.call("POST", "/api/v1/nodes", {"metadata": {"name": _NODE}})
    _set_ready(cluster, "True")
    scene.create_pod(
        "far-0",
        nodeName=_NODE,
        tolerations=[{"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 0}],
    )
    _set_ready(cluster, "Unknown")
    eventually(lambda: _asked(cluster), "the pod of the failed node is asked to leave")
    _set_ready(cluster, "True")
    eventually(lambda: not _asked(cluster), "that is withdrawn, and deleted")
    cluster.call("DELETE", "/api/v1/namespaces/shop/pods/far-0?gracePeriodSeconds=0")


def _asked(cluster: Cluster) -> bool:
    listed = cluster.call("GET", _NODE_HEALTH)["items"]
    return any(each["spec"]["requester"].startswith("node-health.") for each in listed)


def _set_ready(cluster: Cluster, status: str) -> None:
    key = "node.kubernetes.io/unreachable"
    taints = [] if status == "True" else [{"key": key, "effect": "NoExecute", "timeAdded": ago()}]
    path = f"/api/v1/nodes/{_NODE}"
    cluster.call("PATCH", path, {"spec": {"taints": taints}}, content_type=_MERGE)
    condition = {"type": "Ready", "status": status, "reason": "ByHand", "message": ""}
    body = {"status": {"conditions": [{**condition, "lastTransitionTime": ago()}]}}
    cluster.call("PATCH", f"{path}/status", body, content_type=_MERGE)


def _leave_an_eviction_without_requests(cluster: Cluster) -> None:
    """The Eviction fails as invalid, and has no owner."""
    uid = "9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11"
    body = {
        "apiVersion": "lifecycle.k8s.io/v1alpha1",
        "kind": "Eviction",
        "metadata": {"name": "pod-1-nobody"},
        "spec": {"target": {"pod": {"name": "nobody", "uid": uid}}},
    }
    path = "/apis/lifecycle.k8s.io/v1alpha1/namespaces/default/evictions"
    cluster.call("POST", path, body, identity=SUPERUSER)
    eventually(lambda: not cluster.exists(f"{path}/pod-1-nobody"), "it is deleted in time")
