"""A NodePool of the real Karpenter with its fake cloud provider, and what happens in it."""

import json
import os
import time
from collections import Counter, defaultdict
from contextlib import contextmanager
from typing import NamedTuple

from rules.policy.conditions.annotations import KARPENTER_MARK
from tests.controller.program import Users
from tests.e2e.waiting import eventually
from tools.controlplane import binary_path
from tools.controlplane.fake_kubelet import START_SECONDS, STOP_SECONDS
from tools.controlplane.process import ChildProcess

POOL_LABEL = "karpenter.sh/nodepool"
ALL_SIZES = (1, 2, 4, 8, 16)
"""The CPUs of the instance types."""
SINGLE_REPLICAS = tuple(f"one-{number}" for number in range(6))
DEPLOYMENTS = dict.fromkeys(SINGLE_REPLICAS, 1) | {"two": 2, "three": 3}
DATABASE = "db"
POD_COUNT = sum(DEPLOYMENTS.values()) + 1
_POD_SECONDS = 30
"""How long a replacement takes to start. Karpenter plans room several times meanwhile."""
_BOOT_SECONDS = 15


@contextmanager
def running(cluster, name, *flags):
    """Install the CRDs that are cached beside the binary, and run it. Yield how to restart it."""
    plane, program = cluster.plane, binary_path(name)
    plane.kubectl("create", "-f", str(program.parent), check=True)
    plane.kubectl("wait", "--for=condition=Established", "crd", "--all", check=True)
    process = ChildProcess(name, plane.folder / f"{name}.log")

    def start():
        process.start([str(program), *flags], os.environ | {"KUBECONFIG": str(plane.kubeconfig())})

    def restart():
        process.stop(patience=0)
        start()

    start()
    try:
        yield restart
    finally:
        process.stop(patience=0)
        print(process.tail())


class Outcome(NamedTuple):
    nodes_launched: int
    pods_created: int
    outages: Counter
    """How often each workload has lost its last ready pod."""


class Pool(Users):
    """A namespace whose pods fill one node of a NodePool with the default disruption settings."""

    def __init__(self, cluster, sizes=ALL_SIZES, single_seconds=_POD_SECONDS):
        """The single replicas take ``single_seconds`` to start."""
        super().__init__(cluster)
        name = self.namespace
        self._pool = f"/apis/karpenter.sh/v1/nodepools/{name}"
        self._node_class = f"/apis/karpenter.kwok.sh/v1alpha1/kwoknodeclasses/{name}"
        self._claims = f"/apis/karpenter.sh/v1/nodeclaims?labelSelector={POOL_LABEL}={name}"
        self._sizes, self._watches = sizes, {}
        for app, replicas in DEPLOYMENTS.items():
            seconds = single_seconds if replicas == 1 else _POD_SECONDS
            self._deploy("deployments", app, replicas, seconds)
        self._deploy("statefulsets", DATABASE, 1, _POD_SECONDS)

    def _deploy(self, resource, app, replicas, seconds):
        annotations = {START_SECONDS: str(seconds), STOP_SECONDS: "2"}
        requests = {"cpu": "700m" if replicas == 1 else "400m"}
        template = {
            "metadata": {"labels": {"app": app}, "annotations": annotations},
            "spec": {
                "containers": [{"name": "c", "image": "c", "resources": {"requests": requests}}],
                "nodeSelector": {POOL_LABEL: self.namespace},
            },
        }
        selector = {"matchLabels": {"app": app}}
        spec = {"replicas": replicas, "selector": selector, "template": template}
        self.call("POST", self.path(resource), {"metadata": {"name": app}, "spec": spec})

    def open(self):
        """Create the NodePool once all pods are pending, so that they share one node."""

        def are_all_pending():
            return sum("conditions" in pod["status"] for pod in self.list("pods")) == POD_COUNT

        eventually(are_all_pending, "all pods are unschedulable")
        self._create(self._node_class, "KWOKNodeClass", {"nodeRegistrationDelay": "1s"})
        node_class = {"group": "karpenter.kwok.sh", "kind": "KWOKNodeClass", "name": self.namespace}
        node = {"nodeClassRef": node_class, "requirements": _requirements(self._sizes)}
        self._create(self._pool, "NodePool", {"template": {"spec": node}})

    def _create(self, path, kind, spec):
        collection, _, name = path.rpartition("/")
        version = collection.removeprefix("/apis/").rpartition("/")[0]
        document = {"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec}
        self.call("POST", collection, document)

    def claims(self):
        return self.call("GET", self._claims).body["items"]

    def claim_names(self):
        return {claim["metadata"]["name"] for claim in self.claims()}

    def ready_pods(self):
        return sum(map(_is_ready, self.list("pods")))

    def marked_pods(self):
        annotations = (pod["metadata"]["annotations"] for pod in self.list("pods"))
        return sum(KARPENTER_MARK in each for each in annotations)

    def is_at_rest(self):
        return (
            not any(map(_is_changing, self.claims()))
            and self.ready_pods() == len(self.list("pods")) == POD_COUNT
        )

    def drift(self):
        self.patch(self._pool, {"spec": {"template": {"metadata": {"labels": {"image": "new"}}}}})

    def consolidate(self):
        """Allow smaller nodes. Needs a pool that was created with only a large size."""
        node = {"requirements": _requirements(ALL_SIZES)}
        self.patch(self._pool, {"spec": {"template": {"spec": node}}})

    def expire(self):
        """Do what Karpenter does at ``expireAfter``: no replacement is launched in advance."""
        self.call("DELETE", self._claims)

    @contextmanager
    def observed(self):
        """Record every change of the pods and NodeClaims, for :meth:`outcome`."""
        self.patch(self._node_class, {"spec": {"nodeRegistrationDelay": f"{_BOOT_SECONDS}s"}})
        plane = self.cluster.plane
        query = "watch=1&resourceVersion=0"
        paths = {"pods": f"{self.path('pods')}?{query}", "claims": f"{self._claims}&{query}"}
        kubectl = [str(plane.binary("kubectl")), f"--kubeconfig={plane.kubeconfig()}"]
        try:
            for kind, path in paths.items():
                watch = ChildProcess(kind, plane.folder / f"{self.namespace}-{kind}.log")
                self._watches[kind] = watch
                watch.start([*kubectl, "get", "--raw", path], os.environ)
            eventually(lambda: len(self._events("pods")) >= POD_COUNT, "the pods are watched")
            eventually(lambda: self._events("claims"), "the NodeClaim is watched")
            yield
        finally:
            for watch in self._watches.values():
                watch.stop(patience=0)

    def _events(self, kind):
        self._watches[kind].ensure_alive()
        complete, _, _ = self._watches[kind].log.read_text().rpartition("\n")
        return [json.loads(line) for line in complete.splitlines()]

    def outcome(self):
        ready, outages = defaultdict(set), Counter()
        for event in self._events("pods"):
            metadata = event["object"]["metadata"]
            app, uid = metadata["labels"]["app"], metadata["uid"]
            if _is_ready(event["object"]):
                ready[app].add(uid)
            elif uid in ready[app]:
                ready[app].remove(uid)
                outages.update([] if ready[app] else [app])
        return Outcome(self._added("claims") - 1, self._added("pods") - POD_COUNT, outages)

    def _added(self, kind):
        return sum(event["type"] == "ADDED" for event in self._events(kind))

    def close(self):
        self.call("DELETE", self._pool)
        self.call("DELETE", f"/api/v1/namespaces/{self.namespace}")


def stays_true(condition, seconds):
    """Whether ``condition`` holds for so long. Karpenter does not say when it has finished."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        if not condition():
            return False
        time.sleep(2)
    return True


def _requirements(sizes):
    allowed = {
        "node.kubernetes.io/instance-type": [f"c-{size}x-amd64-linux" for size in sizes],
        "karpenter.sh/capacity-type": ["on-demand"],
        "topology.kubernetes.io/zone": ["test-zone-a"],
    }
    return [{"key": key, "operator": "In", "values": values} for key, values in allowed.items()]


def _true_conditions(document):
    conditions = document.get("status", {}).get("conditions", ())
    return {each["type"] for each in conditions if each["status"] == "True"}


def _is_ready(pod):
    return "Ready" in _true_conditions(pod) and "deletionTimestamp" not in pod["metadata"]


def _is_changing(claim):
    conditions = _true_conditions(claim)
    is_leaving = "DisruptionReason" in conditions or "deletionTimestamp" in claim["metadata"]
    return is_leaving or "Initialized" not in conditions
