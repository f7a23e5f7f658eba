"""A node of its own for each test, with pods on it, and ``usher`` as a process that drains it."""

import subprocess
from itertools import count
from pathlib import Path
from typing import Any, Final

from rules.model.lifecycle.request_metadata import DRAIN_REQUESTER
from tests.controller.program import Users, now_timestamp, states
from tests.e2e.api import Object
from tests.e2e.cluster import Cluster
from tests.e2e.quick_usher import usher_command
from tests.patience import PATIENCE

FAILOVER, PROXY = "db.acme.io/failover", "mesh.example.com/drain"
_numbers: Final = count(1)


class Bed:
    """One test's node and namespace in a shared cluster."""

    def __init__(self, cluster: Cluster, labels: dict[str, str] | None = None) -> None:
        self.cluster = cluster
        self.users = Users(cluster)
        self.node = f"drained-{next(_numbers)}"
        metadata = {"name": self.node, "labels": labels or {}}
        assert cluster.api("POST", "/api/v1/nodes", {"metadata": metadata}).ok

    def create_pod(self, name: str, *responders: str, **metadata: Any) -> Object:
        """Create a pod on the node, and wait until it runs."""
        pod = self.users.create_pod(name, *responders, node=self.node, **metadata)
        self.users.wait_for("pods", name, lambda found: found["status"]["phase"] == "Running")
        return pod

    def complete(self, name: str, responder: str) -> None:
        """Wait until ``responder`` is Active for the pod ``name``, and report its completion."""
        eviction = f"pod-1-{name}"
        self.users.wait_for("evictions", eviction, lambda e: states(e).get(responder) == "Active")
        assert self.users.get("pods", name) is not None, "the pod has not waited"
        self.users.report(eviction, responder, completionTime=now_timestamp())

    @property
    def is_cordoned(self) -> bool:
        """Whether the node is unschedulable."""
        spec = self.cluster.api("GET", f"/api/v1/nodes/{self.node}").body["spec"]
        return bool(spec.get("unschedulable"))

    def intents(self) -> dict[str, str]:
        """Return the intent of each pod's EvictionRequest, by pod name."""
        return {
            request["spec"]["target"]["pod"]["name"]: request["spec"]["intent"]
            for request in self.users.list("evictionrequests")
            if request["spec"]["requester"] == DRAIN_REQUESTER
        }

    def command(self, *arguments: str, kubeconfig: Path | None = None) -> list[str]:
        """The command line of ``usher ARGUMENTS`` on this cluster."""
        name, *others = arguments
        chosen = str(kubeconfig or self.cluster.plane.kubeconfig())
        return [*usher_command(), name, "--kubeconfig", chosen, *others]

    def run(self, *arguments: str, **more: Any) -> subprocess.CompletedProcess[str]:
        """Run ``usher`` without a terminal, and wait until it exits."""
        command = self.command(*arguments, **more)
        return subprocess.run(
            command, capture_output=True, text=True, timeout=PATIENCE, check=False
        )

    def drain(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        """Run ``usher drain`` on the node, and wait until it exits."""
        return self.run("drain", self.node, "--force", *arguments)
