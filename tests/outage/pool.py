"""A node pool with the usual kinds of workload, and the tools that drain it.

The first pods are bound by hand, so that every pool starts alike. The real scheduler places all
replacements.
"""

import json
import subprocess
import time
from functools import partial
from typing import NamedTuple

import yaml

from controller.add_ons.surge.registration import NAME, PRIORITY
from rules.model.api import RESPONDERS_ANNOTATION
from tests.cli.check.pools import Pool
from tests.controller.add_ons.surge.bed import is_ready
from tests.controller.program import now_timestamp
from tests.e2e.quick_usher import usher_command
from tests.e2e.waiting import eventually
from tests.gate.tools import KubectlDrain, UsherDrain
from tools import ROOT
from tools.controlplane.fake_kubelet import START_SECONDS

EXAMPLE_POLICY = ROOT / "examples/policies/keep-available.yaml"
_DRAIN_SECONDS = 480
"""A drain that takes longer is stuck. It must fail before the policy's ten minutes release it."""
_SURGE = {RESPONDERS_ANNOTATION: json.dumps([{"name": NAME, "priority": PRIORITY}])}


class Workload(NamedTuple):
    resource: str
    nodes: tuple[int, ...]
    """The old node of each replica."""

    @property
    def is_single_deployment(self):
        return self.resource == "deployments" and len(self.nodes) == 1


HEALTHY = {
    "single-a": Workload("deployments", (0,)),
    "single-b": Workload("deployments", (2,)),
    "pair": Workload("deployments", (0, 1)),
    "pair-on-one-node": Workload("deployments", (1, 1)),
    "large": Workload("deployments", (0, 0, 0, 1, 1, 1, 2, 2)),
    "with-pdb": Workload("deployments", (0, 2, 2)),
    "stateful-three": Workload("statefulsets", (0, 1, 2)),
    "stateful-one": Workload("statefulsets", (1,)),
}
BROKEN = {
    "broken-single": Workload("deployments", (0,)),
    "broken-pair": Workload("deployments", (0, 1)),
}
"""Workloads whose replacements never become ready."""


class OldPool(Pool):
    """Three old nodes that run ``workloads``, and one new node."""

    def __init__(self, cluster, folder, workloads, *, start_seconds, with_pdbs_and_surge=False):
        super().__init__(cluster)
        self.workloads = workloads
        self._folder = folder / self.namespace
        self._folder.mkdir()
        for app, workload in workloads.items():
            annotations = {START_SECONDS: "inf" if app in BROKEN else str(start_seconds)}
            if with_pdbs_and_surge and workload.is_single_deployment:
                annotations |= _SURGE
            self._create(app, workload, annotations)
        self.old = [f"{self.namespace}-{number}" for number in range(3)]
        # The scheduler cannot interfere before the nodes exist.
        for app in workloads:
            self._bind(app)
        for _ in range(4):
            self.add_node()
        self.wait_until_settled(workloads)
        for app in workloads if with_pdbs_and_surge else ["with-pdb"]:
            self.budget(app, maxUnavailable="25%")
        self.first_pods = self.pods()

    def _create(self, app, workload, annotations):
        labels = {"app": app}
        pod = {"containers": [{"name": "c", "image": "c"}], "tolerations": [self.taint]}
        spec = {
            "replicas": len(workload.nodes),
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels, "annotations": annotations}, "spec": pod},
        }
        if workload.resource == "statefulsets":
            spec["podManagementPolicy"] = "Parallel"
        self.call("POST", self.path(workload.resource), {"metadata": {"name": app}, "spec": spec})

    def _bind(self, app):
        """Put the pods on their nodes, and make them ready at once."""
        nodes = self.workloads[app].nodes
        eventually(lambda: len(self.pods(app)) == len(nodes), f"the pods of {app} exist")
        for pod, number in zip(self.pods(app), nodes, strict=True):
            name = pod["metadata"]["name"]
            path = self.path("pods", name)
            # The fake kubelet does not start a pod that has an address.
            self.call("PATCH", f"{path}/status", {"status": {"podIP": "10.0.0.1"}})
            binding = {"metadata": {"name": name}, "target": {"name": self.old[number]}}
            self.call("POST", f"{path}/binding", binding)
            ready = {"type": "Ready", "status": "True", "lastTransitionTime": now_timestamp()}
            status = {"phase": "Running", "startTime": now_timestamp(), "conditions": [ready]}
            self.call("PATCH", f"{path}/status", {"status": status})

    def wait_until_settled(self, apps):
        """Wait until each workload has its original number of pods, and all are ready."""

        def is_settled(app):
            return list(map(is_ready, self.pods(app))) == [True] * len(self.workloads[app].nodes)

        for app in apps:
            eventually(partial(is_settled, app), f"{app} has settled in {self.namespace}")

    def replicas(self, app):
        return self.call("GET", self.path(self.workloads[app].resource, app))["spec"]["replicas"]

    def keep_available(self, name="keep-available", selector=None, **wait):
        """Apply the example policy to this pool, optionally to some pods or with another limit."""
        policy = yaml.safe_load(EXAMPLE_POLICY.read_text(encoding="utf-8"))
        policy["metadata"] = {"name": f"{name}-{self.namespace}"}
        spec = policy["spec"]
        spec["namespaceSelector"] = {"matchLabels": {"kubernetes.io/metadata.name": self.namespace}}
        spec["podSelector"] = selector or spec["podSelector"]
        spec["wait"] |= wait
        policies = "/apis/usher.dev/v1alpha1/clusterresponderpolicies"
        assert self.call("POST", policies, policy)["spec"]["wait"] == spec["wait"]
        path = f"{policies}/{policy['metadata']['name']}"
        eventually(lambda: self.call("GET", path).get("status"), "the policy has a status")

    def start_rollout(self, apps, start_seconds):
        """Change each template, and return when each workload has a new pod."""
        metadata = {"annotations": {START_SECONDS: str(start_seconds)}, "labels": {"version": "2"}}
        for app in apps:
            path = self.path(self.workloads[app].resource, app)
            spec = {"template": {"metadata": metadata}}
            if self.workloads[app].is_single_deployment:
                spec["minReadySeconds"] = 15  # the remedy for the note unfinished-rollout
            self.call("PATCH", path, {"spec": spec})

        def updated_apps():
            labels = (pod["metadata"]["labels"] for pod in self.pods())
            return {each["app"] for each in labels if "version" in each}

        eventually(lambda: updated_apps() == set(apps), "the rollouts have begun")

    def predicted_outages(self):
        """The remedy for each workload that ``usher check`` expects to have no ready pod."""
        command = [*usher_command(), "check", *self.old, "-n", self.namespace]
        flags = ["-o", "json", "--kubeconfig", str(self.cluster.plane.kubeconfig())]
        done = subprocess.run(
            [*command, *flags], capture_output=True, text=True, check=False, start_new_session=True
        )
        assert done.returncode in (0, 1), done.stderr
        return {each["name"]: each["remedy"] for each in json.loads(done.stdout)["outages"]}

    def kubectl_node_by_node(self):
        """Cordon each node only for its drain, so that replacements also land on old nodes."""
        for number in range(len(self.old)):
            _wait(KubectlDrain(self.node(number), self._folder))

    def kubectl_all_at_once(self):
        self.cluster.plane.kubectl("cordon", *self.old, check=True)
        drains = [KubectlDrain(self.node(number), self._folder) for number in range(len(self.old))]
        for drain in drains:
            _wait(drain)

    def kubectl_after_cordoning_all(self):
        self.cluster.plane.kubectl("cordon", *self.old, check=True)
        self.kubectl_node_by_node()

    def usher_drain(self):
        _wait(UsherDrain(self.node(0), self._folder, *self.old[1:]))

    def drain_output(self):
        return "\n".join(log.read_text() for log in sorted(self._folder.glob("*.log")))


def _wait(drain):
    deadline = time.monotonic() + _DRAIN_SECONDS
    while not drain.has_ended():
        assert time.monotonic() < deadline, drain.text
        time.sleep(0.2)
    drain.wait()
