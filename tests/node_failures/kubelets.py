"""Kubelets that renew their nodes' Leases and report on pods, until a test stops them.

Kubernetes' own controllers do all the rest. Usher's pods are left to tests/chart/kubelet.py.
"""

import time
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime

from tests.chart.cluster import NAMESPACE
from tests.e2e.times import ago
from tests.e2e.waiting import repeatedly
from tools.controlplane.fake_kubelet import CAPACITY

_LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
_STRATEGIC = "application/strategic-merge-patch+json"


@dataclass
class Life:
    """When a pod became ready and when its deletion began, in seconds since the epoch."""

    namespace: str
    app: str
    uid: str
    ready: float | None = None
    deleted: float | None = None


def is_ready(thing):
    conditions = thing["status"].get("conditions", ())
    return any((each["type"], each["status"]) == ("Ready", "True") for each in conditions)


def _ready_conditions():
    return [{"type": "Ready", "status": "True", "lastTransitionTime": ago()}]


class Kubelets:
    def __init__(self, cluster):
        self._cluster = cluster
        self._lives = {}
        self.stopped = set()
        """The nodes whose kubelet does nothing."""

    @contextmanager
    def running(self):
        with repeatedly(self._sync_nodes, 3), repeatedly(self._sync_pods, 1):
            yield

    def lives(self, namespace, app):
        """Return the pods that a workload has had, oldest first."""
        lives = list(self._lives.values())
        return [each for each in lives if (each.namespace, each.app) == (namespace, app)]

    def _sync_nodes(self):
        for node in self._cluster.call("GET", "/api/v1/nodes")["items"]:
            name = node["metadata"]["name"]
            if name in self.stopped:
                continue
            self._renew_lease(name)
            if not is_ready(node) or "capacity" not in node["status"]:
                resources = {"capacity": CAPACITY, "allocatable": CAPACITY}
                status = {"conditions": _ready_conditions(), **resources}
                path = f"/api/v1/nodes/{name}/status"
                self._cluster.call("PATCH", path, {"status": status}, content_type=_STRATEGIC)

    def _renew_lease(self, node):
        now = datetime.now(UTC).isoformat(timespec="microseconds")
        spec = {"holderIdentity": node, "renewTime": now}
        lease = {
            "apiVersion": "coordination.k8s.io/v1",
            "kind": "Lease",
            "metadata": {"name": node},
            "spec": spec,
        }
        path = f"{_LEASES}/{node}?fieldManager=kubelet"
        self._cluster.call("PATCH", path, lease, content_type="application/apply-patch+yaml")

    def _sync_pods(self):
        selector = f"spec.nodeName!=,metadata.namespace!={NAMESPACE}"
        pods = self._cluster.call("GET", f"/api/v1/pods?fieldSelector={selector}")["items"]
        self._record(pods)
        for pod in pods:
            if pod["spec"]["nodeName"] not in self.stopped:
                self._sync_pod(pod)

    def _record(self, pods):
        now, remaining = time.time(), set()
        for pod in pods:
            metadata = pod["metadata"]
            new = Life(metadata["namespace"], metadata["labels"]["app"], metadata["uid"])
            life = self._lives.setdefault(new.uid, new)
            if is_ready(pod) and life.ready is None:
                life.ready = now
            if "deletionTimestamp" not in metadata:
                remaining.add(life.uid)
        for life in self._lives.values():
            if life.uid not in remaining and life.deleted is None:
                life.deleted = now

    def _sync_pod(self, pod):
        """Start or stop a pod. If a write fails, the next round repeats it."""
        metadata, request = pod["metadata"], self._cluster.plane.request
        path = f"/api/v1/namespaces/{metadata['namespace']}/pods/{metadata['name']}"
        identity = {"uid": metadata["uid"]}
        if "deletionTimestamp" in metadata:
            request("DELETE", path, {"gracePeriodSeconds": 0, "preconditions": identity})
        elif not is_ready(pod):
            status = {"phase": "Running", "conditions": _ready_conditions()}
            patch = {"metadata": identity, "status": status}
            request("PATCH", f"{path}/status", patch, content_type=_STRATEGIC)
