"""CloudNativePG's operator, a synchronous database on local volumes, and a client that writes."""

import itertools
import json
import time

import yaml

from tests.builders import app_manifests
from tests.e2e.waiting import eventually
from tests.nodes.cluster import TIMEOUT
from tools.binaries import binary_path
from tools.nodes.database_images import OPERATOR, POSTGRESQL
from tools.nodes.layout import LOCAL_DISK

HOSTNAME = "kubernetes.io/hostname"
_SHORTEST_OUTAGE = 2
"""Seconds between two commits. The client commits about three times a second."""
_STEADY_COMMITS = 10


def install_operator(cluster, node):
    """Apply the release's own manifest, with the stand-in image and without its CPU limit."""
    (manifest,) = binary_path("cloudnative-pg").parent.glob("cnpg-*.yaml")
    items = list(yaml.load_all(manifest.read_text(), yaml.CSafeLoader))
    (pod,) = (each["spec"]["template"]["spec"] for each in items if each["kind"] == "Deployment")
    pod["nodeSelector"] = {HOSTNAME: node}
    (container,) = pod["containers"]
    container |= {"image": OPERATOR, "imagePullPolicy": "Never", "resources": {}}
    for variable in container["env"]:
        if variable["name"] == "OPERATOR_IMAGE_NAME":
            variable["value"] = OPERATOR
    text = json.dumps({"apiVersion": "v1", "kind": "List", "items": items})
    cluster.kubectl("apply", "--server-side", "-f", "-", stdin=text)
    cluster.kubectl("rollout", "status", "deployments", "-n", "cnpg-system", TIMEOUT)


def on_node(node):
    return {"matchExpressions": [{"key": HOSTNAME, "operator": "In", "values": [node]}]}


def _volume(node):
    spec = {
        "storageClassName": "local",
        "accessModes": ["ReadWriteOnce"],
        "capacity": {"storage": "1Gi"},
        "local": {"path": str(LOCAL_DISK)},
        "nodeAffinity": {"required": {"nodeSelectorTerms": [on_node(node)]}},
    }
    metadata = {"name": node}
    return {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": metadata, "spec": spec}


_TABLE = ["CREATE TABLE rows (id integer PRIMARY KEY)", "ALTER TABLE rows OWNER TO app"]
_CLUSTER = {
    "apiVersion": "postgresql.cnpg.io/v1",
    "kind": "Cluster",
    "metadata": {"name": "db"},
    "spec": {
        "instances": 2,
        "imageName": POSTGRESQL,
        "postgresql": {"synchronous": {"method": "any", "number": 1}},
        "storage": {"storageClass": "local", "size": "1Gi"},
        "bootstrap": {"initdb": {"postInitApplicationSQL": _TABLE}},
    },
}


def _client(node):
    password = {"secretKeyRef": {"name": "db-app", "key": "password"}}
    variables = [
        {"name": "PGHOST", "value": "db-rw"},
        {"name": "PGUSER", "value": "app"},
        {"name": "PGPASSWORD", "valueFrom": password},
        {"name": "PGCONNECT_TIMEOUT", "value": "2"},
    ]
    container = {"image": POSTGRESQL, "env": variables}
    return app_manifests.pod("client", "Writer", container=container, nodeName=node)


class Database:
    def __init__(self, cluster, namespace, nodes, client_node):
        self._namespace = namespace
        namespace.apply(*map(_volume, nodes))
        create = ("apply", "-n", namespace.name, "-f", "-")
        eventually(
            lambda: not cluster.attempt(*create, stdin=json.dumps(_CLUSTER)),
            "the operator's webhook answers",
        )
        self._wait_until_healthy()
        namespace.apply(_client(client_node))
        namespace.wait_until_ready(1, "app=client")

    def instance(self, role):
        """Return the pod that is the ``primary`` or the ``replica``."""
        (pod,) = self._namespace.pods(f"cnpg.io/instanceRole={role}")
        return pod

    def wait_until_steady(self):
        """Wait until both instances run and writes succeed, and return the last commit's time."""
        self._wait_until_healthy()
        since = time.time()

        def steady_commits():
            times = self._commit_times(since)[-_STEADY_COMMITS:]
            return times if len(times) == _STEADY_COMMITS and not _outages(times) else None

        return eventually(steady_commits, "the database accepts writes")[-1]

    def outages(self, since):
        """Return the seconds of each period in which the client could not commit."""
        return _outages(self._commit_times(since))

    def acknowledged_rows(self):
        return len(self._namespace.call("client", "commits"))

    def lost_rows(self):
        return self._namespace.call("client", "lost-rows")

    def _commit_times(self, since):
        commits = self._namespace.call("client", "commits")
        return [each["time"] for each in commits if each["time"] >= since]

    def _wait_until_healthy(self):
        for condition in ("jsonpath={.status.readyInstances}=2", "condition=Ready"):
            self._namespace.kubectl("wait", "cluster/db", f"--for={condition}", TIMEOUT)
        self._namespace.wait_until_ready(2, "cnpg.io/podRole=instance")


def _outages(times):
    gaps = (later - earlier for earlier, later in itertools.pairwise(times))
    return [gap for gap in gaps if gap >= _SHORTEST_OUTAGE]
