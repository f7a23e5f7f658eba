"""A pool of unneeded nodes, and cluster-autoscaler 1.33's taints and calls for them."""

from collections import Counter

from tests.controller.program import Users
from tests.e2e.waiting import eventually

CANDIDATE = {"key": "DeletionCandidateOfClusterAutoscaler", "effect": "PreferNoSchedule"}
TO_BE_DELETED = {"key": "ToBeDeletedByClusterAutoscaler", "effect": "NoSchedule"}
DISABLED = "cluster-autoscaler.kubernetes.io/scale-down-disabled"
OWNER = "usher.dev/scale-down-disabled"
BUSY = {"busy": "true"}


class Pool(Users):
    """Nodes are named without the namespace that their real names end with."""

    def __init__(self, cluster):
        super().__init__(cluster)
        self.calls = Counter()
        """By pod name and status code."""

    def real(self, node):
        return f"{node}.{self.namespace}"

    def add_node(self, node):
        self.cluster.plane.add_node(self.real(node), labels={"pool": self.namespace})

    def add_pod(self, name, node, app, **metadata):
        return self.create_pod(name, node=self.real(node), labels=BUSY | {"app": app}, **metadata)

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

    def taint(self, node, *taints):
        self.patch(f"/api/v1/nodes/{self.real(node)}", {"spec": {"taints": list(taints)}})

    def finish_work(self, pod):
        self.patch(self.path("pods", pod), {"metadata": {"labels": {"busy": None}}})

    def holds(self):
        path = f"/apis/usher.dev/v1alpha1/namespaces/{self.namespace}/evictionholds"
        items = self.call("GET", path).body["items"]
        return {each["spec"]["pod"]["name"]: each["status"] for each in items}

    def events(self, reason):
        return [each for each in self.list("events") if each["reason"] == reason]

    def mark_unneeded(self):
        """Taint every node, but remove the taint from one whose scale-down is disabled."""
        disabled = self.annotated()
        for name in self.nodes():
            self.taint(name, *(() if name in disabled else (CANDIDATE,)))

    def scale_down(self):
        """Do what follows the unneeded time: drain the candidates in turn, with one call each."""
        self.mark_unneeded()
        for name in self.nodes().keys() - self.annotated():
            self.taint(name, CANDIDATE, TO_BE_DELETED)
            pods = [p for p in self.list("pods") if p["spec"]["nodeName"] == self.real(name)]
            if {self.evict(pod["metadata"]["name"]) for pod in pods} <= {201}:
                self.call("DELETE", f"/api/v1/nodes/{self.real(name)}")
            else:
                self.taint(name, CANDIDATE)

    def evict(self, pod):
        path = self.path("pods", pod, "eviction")
        code = self.cluster.api("POST", path, {"metadata": {"name": pod}}).code
        self.calls[pod, code] += 1
        return code
