"""Deployments on three nodes in two zones, under the real scheduler."""

import json

from controller.add_ons.surge.registration import NAME, PRIORITY
from rules.model.api import RESPONDERS_ANNOTATION
from tests.controller.add_ons.surge.bed import Shop
from tests.e2e.waiting import eventually

ZONE = "topology.kubernetes.io/zone"
NEVER_AVAILABLE = 500


class Zones(Shop):
    """Zone a has the node to drain and a closed spare. Zone b has one node."""

    def __init__(self, cluster):
        super().__init__(cluster)
        self.far = f"far-{self.namespace}"
        cluster.plane.add_node(self.far)
        self.zones = {self.name: "a", self.other: "a", self.far: "b"}
        for node, zone in self.zones.items():
            labels = {ZONE: zone, "scenario": self.namespace}
            self.patch(f"/api/v1/nodes/{node}", {"metadata": {"labels": labels}})
            self._wait_for_capacity(node)

    def _wait_for_capacity(self, node):
        path = f"/api/v1/nodes/{node}"
        eventually(lambda: self.call("GET", path).body["status"].get("capacity"), "it has capacity")

    def template(self, **spec):
        responders = json.dumps([{"name": NAME, "priority": PRIORITY}])
        metadata = {"labels": {"app": "web"}, "annotations": {RESPONDERS_ANNOTATION: responders}}
        spec |= {"containers": [{"name": "c", "image": "c"}]}
        return {"metadata": metadata, "spec": spec | {"nodeSelector": {"scenario": self.namespace}}}

    def deploy_one_on_first_node(self, replicas):
        """Put the other pods in zone b, and leave only the spare node open."""
        self.cordon(self.far)
        self.deploy(template=self.template())
        self.cordon(self.name)
        self.cordon(self.far, is_on=False)
        self.scale(replicas)
        self.wait_until_settled(replicas)
        self.cordon(self.far)
        self.open()

    def on(self, node):
        return {p["metadata"]["name"] for p in self.pods() if p["spec"].get("nodeName") == node}

    def placement(self):
        return sorted(self.zones[pod["spec"]["nodeName"]] for pod in self.pods())

    def set_min_ready(self, seconds):
        self.patch(self.path("deployments", "web"), {"spec": {"minReadySeconds": seconds}})

    def set_unready(self, pod):
        status = {"conditions": [{"type": "Ready", "status": "False"}]}
        self.patch(self.path("pods", pod, "status"), {"status": status})
