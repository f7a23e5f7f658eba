"""Pods on a node without a kubelet, and the calls that evict them."""

import json
from typing import Any, Final

from rules.api import API_VERSION, RESPONDERS_ANNOTATION
from tests.chart.cluster import Cluster
from tests.chart.release import MERGE_PATCH
from tests.chart.scene import RESPONDER
from tests.controlplane import Mode

STILL_HELD: Final = "is still held, and Usher did not answer"
"""Part of the message with which the API server denies a call that the gate did not admit."""
NO_DIALING: Final = ("--enable-aggregator-routing=true",)
"""API server flags. A Service without pods then fails at once, with no call to its cluster IP."""


class Pods:
    """The running pods of one namespace, on a node of the same name."""

    def __init__(self, cluster: Cluster, namespace: str) -> None:
        self.cluster = cluster
        self.namespace = namespace
        self.requests = f"/apis/{API_VERSION}/namespaces/{namespace}/evictionrequests"
        self._path = f"/api/v1/namespaces/{namespace}/pods"
        for kind in ("namespaces", "nodes"):
            cluster.plane.request("POST", f"/api/v1/{kind}", {"metadata": {"name": namespace}})

    def create(self, name: str, *, responder: bool | str = False, **labels: str) -> str:
        """Create a running pod and return its UID. ``responder`` may name its responder."""
        metadata: dict[str, Any] = {"name": name, "labels": labels}
        spec = {
            "nodeName": self.namespace,
            "terminationGracePeriodSeconds": 0,
            "containers": [{"name": "app", "image": "app"}],
        }
        responders = [{"name": RESPONDER if responder is True else responder, "priority": 10_000}]
        if responder and self.cluster.plane.mode is Mode.NATIVE:
            spec["evictionResponders"] = responders
        elif responder:
            metadata["annotations"] = {RESPONDERS_ANNOTATION: json.dumps(responders)}
        pod = self.cluster.call("POST", self._path, {"metadata": metadata, "spec": spec})
        status = {"status": {"phase": "Running"}}
        self.cluster.call("PATCH", f"{self._path}/{name}/status", status, content_type=MERGE_PATCH)
        return str(pod["metadata"]["uid"])

    def names(self) -> set[str]:
        return {pod["metadata"]["name"] for pod in self.cluster.call("GET", self._path)["items"]}

    def held(self) -> set[str]:
        """The pods whose EvictionRequest is labeled as a hold."""
        found = self.cluster.call("GET", f"{self.requests}?labelSelector=usher.dev/held=true")
        return {each["spec"]["target"]["pod"]["name"] for each in found["items"]}

    def evict(self, name: str, query: str = "", identity: str = "admin", **body: Any) -> int:
        """Call pods/eviction and return the status code. The response is kept in ``answer``."""
        path = f"{self._path}/{name}/eviction{query}"
        body = {"metadata": {"name": name}, **body}
        status, self.answer = self.cluster.plane.request("POST", path, body, identity=identity)
        return status

    def try_evict(self, name: str, **more: Any) -> int:
        """Return the status code of a dry run."""
        return self.evict(name, "?dryRun=All", **more)

    def drain(self, *flags: str) -> tuple[int, str]:
        """Run kubectl drain and return its exit code and errors."""
        run = self.cluster.plane.kubectl("drain", self.namespace, "--force", *flags)
        return run.returncode, run.stderr
