"""Pods on a node without a kubelet, and the calls that evict them."""

import json
from typing import Any, Final

from rules.model.api import API_VERSION, RESPONDERS_ANNOTATION
from rules.model.policies import POLICY_API_VERSION
from tests.chart.cluster import Cluster
from tests.chart.release import MERGE_PATCH
from tests.chart.scene import RESPONDER
from tests.e2e.objects import RESTRICTED
from tests.e2e.times import ago
from tests.e2e.waiting import eventually
from tools.controlplane import Mode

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
        self.holds = f"/apis/{POLICY_API_VERSION}/namespaces/{namespace}/evictionholds"
        self._path = f"/api/v1/namespaces/{namespace}/pods"
        for kind in ("namespaces", "nodes"):
            cluster.plane.request("POST", f"/api/v1/{kind}", {"metadata": {"name": namespace}})

    def create(self, name: str, *, responder: bool | str = False, **labels: str) -> str:
        """Create a running pod and return its UID. ``responder`` may name its responder."""
        metadata: dict[str, Any] = {"name": name, "labels": labels}
        spec = {
            "nodeName": self.namespace,
            "terminationGracePeriodSeconds": 0,
            "containers": [{"name": "app", "image": "app", **RESTRICTED}],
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

    def create_held(self, name: str, *, uid: str = "", phase: str = "Waiting") -> Any:
        """Create a pod, and the record that the gate would write for it. Return the record."""
        created = self.create(name)
        hold = {
            "apiVersion": POLICY_API_VERSION,
            "kind": "EvictionHold",
            "metadata": {"name": uid or created},
            "spec": {"pod": {"name": name, "uid": uid or created}, "node": self.namespace},
            "status": {"phase": phase, "clocks": {"startTime": ago()}},
        }
        eventually(lambda: self.cluster.exists(self.holds), "EvictionHolds are served")
        return self.cluster.call("POST", self.holds, hold)

    def names(self) -> set[str]:
        return {pod["metadata"]["name"] for pod in self.cluster.call("GET", self._path)["items"]}

    def hold_statuses(self) -> dict[str, dict[str, Any]]:
        """The status of each pod's EvictionHold."""
        found = self.cluster.call("GET", self.holds)["items"]
        return {each["spec"]["pod"]["name"]: each["status"] for each in found}

    def held(self) -> set[str]:
        """The pods that the admission policy keeps held."""
        statuses = self.hold_statuses().items()
        return {name for name, status in statuses if status["phase"] in ("Waiting", "Responding")}

    def evict(self, name: str, query: str = "", identity: str = "admin", **body: Any) -> int:
        """Call pods/eviction and return the status code. The response is kept in ``answer``."""
        path = f"{self._path}/{name}/eviction{query}"
        body = {"metadata": {"name": name}, **body}
        status, self.answer = self.cluster.plane.request("POST", path, body, identity=identity)
        return status

    def try_evict(self, name: str, **more: Any) -> int:
        """Return the status code of a dry run."""
        return self.evict(name, "?dryRun=All", **more)

    def set_fail_closed(self, value: str) -> None:
        """Label the namespace. With "false", its pods can be evicted while Usher is down."""
        label = f"usher.dev/fail-closed={value}"
        self.cluster.plane.kubectl("label", "--overwrite", "ns", self.namespace, label, check=True)

    def wait_for(self, name: str, status: int) -> None:
        eventually(lambda: self.try_evict(name) == status, f"evicting {name} gives {status}")

    def drain(self, *flags: str) -> tuple[int, str]:
        """Run kubectl drain and return its exit code and errors."""
        run = self.cluster.plane.kubectl("drain", self.namespace, "--force", *flags)
        return run.returncode, run.stderr
