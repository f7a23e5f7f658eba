"""A pool of unneeded nodes with pods and policies."""

import json

from tests.controller.program import Users
from tests.e2e.waiting import eventually
from tests.wait.scene import age_hold

CANDIDATE = {"key": "DeletionCandidateOfClusterAutoscaler", "effect": "PreferNoSchedule"}
TO_BE_DELETED = {"key": "ToBeDeletedByClusterAutoscaler", "effect": "NoSchedule"}
DISABLED = "cluster-autoscaler.kubernetes.io/scale-down-disabled"
OWNER = "usher.dev/scale-down-disabled"
PAUSED = {"key": "usher.dev/scale-down-paused", "effect": "PreferNoSchedule"}
BUSY = {"busy": "true"}


class Pool(Users):
    """Nodes are named without the namespace that their real names end with."""

    def real(self, node):
        return f"{node}.{self.namespace}"

    def add_node(self, node):
        self.cluster.plane.add_node(self.real(node), labels={"pool": self.namespace})

    def add_pod(self, name, node, app, **metadata):
        return self.create_pod(name, node=self.real(node), labels=BUSY | {"app": app}, **metadata)

    def schedule_pod(self, name, app, cpu, **spec):
        """Create a pod for the scheduler to place in this pool, and return its node."""
        container = {"name": "c", "image": "c", "resources": {"requests": {"cpu": cpu}}}
        spec |= {"containers": [container], "nodeSelector": {"pool": self.namespace}}
        metadata = {"name": name, "labels": {"app": app}}
        self.call("POST", self.path("pods"), {"metadata": metadata, "spec": spec})
        pod = self.wait_for("pods", name, lambda found: found["spec"].get("nodeName"))
        return pod["spec"]["nodeName"].partition(".")[0]

    def add_policy(self, app, **wait):
        policy = {"apiVersion": "usher.dev/v1alpha1", "kind": "ResponderPolicy"}
        spec = {"podSelector": {"matchLabels": {"app": app}}, "wait": {"atMost": "1h"} | wait}
        answer = self.cluster.create(
            self.namespace, policy | {"metadata": {"name": app}, "spec": spec}
        )
        assert answer.ok, answer.message

    def wait_for_pods(self):
        eventually(
            lambda: {pod["status"]["phase"] for pod in self.list("pods")} == {"Running"},
            "all pods run",
        )

    def nodes(self):
        items = self.call("GET", f"/api/v1/nodes?labelSelector=pool={self.namespace}").body["items"]
        return {each["metadata"]["name"].partition(".")[0]: each for each in items}

    def annotated(self, key=DISABLED):
        nodes = self.nodes().items()
        return {name for name, node in nodes if key in node["metadata"].get("annotations", {})}

    def wait_for_annotations(self, nodes, key=DISABLED):
        eventually(lambda: self.annotated(key) == set(nodes), f"only {nodes} have {key}")

    def annotate(self, node, annotations):
        self.patch(f"/api/v1/nodes/{self.real(node)}", {"metadata": {"annotations": annotations}})

    def apply_annotations(self, node, annotations, manager):
        metadata = {"name": self.real(node), "annotations": annotations}
        manifest = json.dumps({"apiVersion": "v1", "kind": "Node", "metadata": metadata})
        flags = ("--server-side", f"--field-manager={manager}", "--validate=false")
        self.cluster.plane.kubectl("apply", *flags, "-f", "-", stdin=manifest, check=True)

    def taints(self, node):
        return self.nodes()[node]["spec"].get("taints", [])

    def taint(self, node, *taints):
        """Set the autoscaler's own taints, and keep all others."""

        def attempt():
            found = self.nodes()[node]
            old = found["spec"].get("taints", [])
            others = [each for each in old if each not in (CANDIDATE, TO_BE_DELETED)]
            if [each for each in old if each not in others] == list(taints):
                return True
            found["spec"]["taints"] = [*others, *taints]
            return self.cluster.api("PUT", f"/api/v1/nodes/{self.real(node)}", found).ok

        eventually(attempt, "the node is updated without a conflict")

    def pods_on(self, node):
        pods = (
            each for each in self.list("pods") if each["spec"].get("nodeName") == self.real(node)
        )
        return [
            each["metadata"]["name"] for each in pods if "deletionTimestamp" not in each["metadata"]
        ]

    def finish_work(self, pod):
        self.patch(self.path("pods", pod), {"metadata": {"labels": {"busy": None}}})

    @property
    def holds_path(self):
        return f"/apis/usher.dev/v1alpha1/namespaces/{self.namespace}/evictionholds"

    def holds(self):
        items = self.call("GET", self.holds_path).body["items"]
        return {each["spec"]["pod"]["name"]: each["status"] for each in items}

    def age_clocks(self, pod, **span):
        age_hold(self, self.get("pods", pod), only_clocks=True, **span)

    def create_old_hold(self, pod, status):
        """Store a record with a status that an earlier release wrote. Return its limit."""
        uid = self.get("pods", pod)["metadata"]["uid"]
        (clock,) = status["clocks"]["policies"]
        clock["policy"] = "ResponderPolicy job"
        spec = {"pod": {"name": pod, "uid": uid}, "node": self.real(pod)}
        kind = {"apiVersion": "usher.dev/v1alpha1", "kind": "EvictionHold"}
        document = kind | {"metadata": {"name": uid}, "spec": spec, "status": status}
        self.call("POST", self.holds_path, document)
        return status["limitTime"]

    def is_usher_paused(self):
        return "paused: " in (self.cluster.plane.folder / "controller.log").read_text()

    def events(self, reason):
        return [each for each in self.list("events") if each["reason"] == reason]

    def evict(self, pod, query=""):
        path = self.path("pods", pod, "eviction") + query
        return self.cluster.api("POST", path, {"metadata": {"name": pod}}).code

    def wait_until_protected(self, pod):
        eventually(lambda: self.evict(pod, "?dryRun=All") == 429, "the gate sees the policy")
