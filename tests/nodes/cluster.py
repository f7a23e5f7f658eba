"""Drives a cluster with kubectl and Helm, and through nothing but its kubeconfig."""

import json
import os
import subprocess
import tempfile
from contextlib import contextmanager
from pathlib import Path
from urllib.parse import urlencode

from tests.e2e.waiting import eventually
from tools import ROOT
from tools.binaries import binary_path

KUBECONFIG_VARIABLE = "USHER_TEST_KUBECONFIG"
SYSTEM = "usher-system"
TIMEOUT = "--timeout=10m"


class Cluster:
    def __init__(self, home):
        # A home of its own keeps kubectl's and Helm's caches apart from the user's.
        own = {"KUBECONFIG": os.environ[KUBECONFIG_VARIABLE], "HOME": str(home)}
        self.environment = os.environ | own
        self._kubectl = binary_path("kubectl-1.30")
        eventually(lambda: len(self.untainted_nodes()) == 3, "exactly three nodes have no taints")
        self.nodes = self.untainted_nodes()

    def untainted_nodes(self):
        nodes = self.get("nodes")["items"]
        return [each["metadata"]["name"] for each in nodes if not each["spec"].get("taints")]

    def run(self, *command, stdin=""):
        """Run a command that must succeed, and return its output."""
        done = subprocess.run(
            command, env=self.environment, input=stdin, capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, f"{command}\n{done.stdout}{done.stderr}"
        return done.stdout

    def kubectl(self, *arguments, stdin=""):
        return self.run(self._kubectl, *arguments, stdin=stdin)

    def attempt(self, *arguments, stdin=""):
        """Run kubectl and return its error, or None if it succeeded."""
        try:
            self.kubectl(*arguments, stdin=stdin)
        except AssertionError as error:
            return str(error)
        return None

    def helm(self, *arguments):
        return self.run(binary_path("helm"), *arguments, f"--namespace={SYSTEM}", TIMEOUT)

    def get(self, *arguments):
        return json.loads(self.kubectl("get", *arguments, "-o", "json"))

    def pods(self, namespace, selector=""):
        return self.get("pods", "-n", namespace, f"--selector={selector}")["items"]

    def watch_command(self, path, selector):
        """Return a command that prints the watch events of a collection, one per line."""
        query = urlencode({"watch": "true", "labelSelector": selector})
        return [self._kubectl, "get", "--raw", f"{path}?{query}"]

    def install(self, values):
        """Install or upgrade the chart, and wait until only its new pods are left."""
        values = {"image": {"registry": "registry.example.com"}} | values
        flags = [f"--set-json={name}={json.dumps(value)}" for name, value in values.items()]
        chart = ROOT / "charts/usher"
        self.helm("upgrade", "--install", "usher", chart, "--create-namespace", "--wait", *flags)
        self.kubectl("rollout", "status", "deployments", "-n", SYSTEM, TIMEOUT)
        eventually(
            lambda: not any("deletionTimestamp" in pod["metadata"] for pod in self.pods(SYSTEM)),
            "the old pods are gone",
        )

    def leader(self, namespace, lease):
        """Wait until an existing pod holds the Lease, and return that pod."""

        def holder():
            leases = self.get("leases", "-n", namespace, f"--field-selector=metadata.name={lease}")
            names = [each["spec"].get("holderIdentity", "") for each in leases["items"]]
            for pod in self.pods(namespace):
                if names and names[0].startswith(pod["metadata"]["name"]):
                    return pod
            return None

        return eventually(holder, f"a pod holds the Lease {lease}")

    @contextmanager
    def namespace(self, name):
        """Create a namespace in which pods can run the programs of ``apps.py``."""
        self.kubectl("create", "namespace", name)
        try:
            apps = Path(__file__).with_name("apps.py")
            self.kubectl("create", "configmap", "apps", "-n", name, f"--from-file={apps}")
            account = ("get", "serviceaccount", "default", "-n", name)
            eventually(lambda: not self.attempt(*account), "the namespace accepts pods")
            yield Namespace(self, name)
        finally:
            self.kubectl("delete", "namespace", name, "--wait=false")

    @contextmanager
    def cordoned(self, *nodes):
        self.kubectl("cordon", *nodes)
        try:
            yield
        finally:
            self.kubectl("uncordon", *nodes)

    @contextmanager
    def draining(self, node, *flags):
        """Run ``kubectl drain`` in the background, and uncordon the node afterwards."""
        command = [self._kubectl, "drain", node, "--ignore-daemonsets", TIMEOUT, *flags]
        with tempfile.NamedTemporaryFile() as log, self.cordoned(node):
            process = subprocess.Popen(command, env=self.environment, stdout=log, stderr=log)
            drain = Drain(process, Path(log.name))
            try:
                yield drain
            finally:
                process.kill()
                process.wait()
                print(drain.output)


class Drain:
    def __init__(self, process, log):
        self._process = process
        self._log = log

    @property
    def output(self):
        return self._log.read_text()

    def refusals(self, namespace, pod):
        """Return the gate's answers so far for the pods whose names start with ``pod``."""
        return [
            line
            for line in self.output.splitlines()
            if f'pods/"{pod}' in line and f'-n "{namespace}"' in line and "gate.usher.dev" in line
        ]

    def wait_for_refusals(self, namespace, *pods, count=1):
        """Wait until the gate has held each pod ``count`` more times."""
        goals = {pod: len(self.refusals(namespace, pod)) + count for pod in pods}

        def is_refused():
            assert self._process.poll() is None, "the drain has ended"
            return all(len(self.refusals(namespace, pod)) >= goals[pod] for pod in pods)

        eventually(is_refused, f"the gate holds {pods}")

    def finish(self):
        assert self._process.wait() == 0


class Namespace:
    def __init__(self, cluster, name):
        self._cluster = cluster
        self.name = name

    def kubectl(self, *arguments, stdin=""):
        return self._cluster.kubectl("-n", self.name, *arguments, stdin=stdin)

    def get(self, *arguments):
        return self._cluster.get("-n", self.name, *arguments)

    def pods(self, selector=""):
        return self._cluster.pods(self.name, selector)

    def apply(self, *objects):
        text = json.dumps({"apiVersion": "v1", "kind": "List", "items": objects})
        self.kubectl("apply", "-f", "-", stdin=text)

    def wait_until_ready(self, count, selector=""):
        eventually(
            lambda: sum(map(is_ready, self.pods(selector))) == count,
            f"{count} pods are ready in {self.name}",
        )

    def call(self, pod, path):
        """Call a program of ``apps.py`` through the API server, which needs no kubelet for it."""
        url = f"/api/v1/namespaces/{self.name}/pods/{pod}:8080/proxy/{path}"
        return json.loads(self._cluster.kubectl("get", "--raw", url))


def is_ready(pod):
    conditions = {each["type"]: each["status"] for each in pod["status"].get("conditions", ())}
    return conditions.get("Ready") == "True" and "deletionTimestamp" not in pod["metadata"]


def failed_calls(namespace, client, service):
    """Return the errors that a pod of ``apps.Traffic`` has had with a Service so far.

    A call to a pod that has exited may hang until its timeout, so wait for the current one to end.
    """

    def results():
        return namespace.call(client, "results")[service]

    before = results()
    eventually(lambda: results() != before, f"another call to {service} ends")
    return results()["errors"]


def restarts(pods):
    kinds = ("initContainerStatuses", "containerStatuses")
    return sum(c["restartCount"] for pod in pods for k in kinds for c in pod["status"].get(k, ()))
