"""A fixture: one Helm release under Pod Security "restricted", which tests upgrade."""

import json

import pytest

from tests.e2e.objects import request
from tests.e2e.waiting import eventually
from tests.nodes.cluster import SYSTEM

_VALUES = {
    "surge.enabled": True,
    "registration.pods.policies": True,
    "controller.waitProbes": True,
    # The nodes may share two cores with all their pods.
    "registration.gate.timeoutSeconds": 20,
    "registration.validating.timeoutSeconds": 20,
    "registration.mutating.timeoutSeconds": 20,
    # Notice started pods sooner. The quick start runs with the default probes.
    "probes.startup": {"periodSeconds": 1, "failureThreshold": 300},
    "certificates.own.wait": "10s",
    # Request evictions 5 seconds after a node fails; the default toleration is 300.
    "controller.nodeHealth": {"enabled": True, "lead": 295},
}


class Release:
    def __init__(self, cluster):
        self._cluster = cluster
        self._values = None

    def upgrade(self, values):
        self._values = (self._values or _VALUES) | values
        self._cluster.install(self._values)
        eventually(lambda: not validated_write(self._cluster), "the API server trusts the webhook")

    def use(self, topology):
        """Prepare for a test. A taint outlasts its cause briefly, and affects scheduling."""
        cluster = self._cluster
        eventually(lambda: cluster.untainted_nodes() == cluster.nodes, "all nodes accept pods")
        if self._values is None or self._values["topology"] != topology:
            self.upgrade({"topology": topology})


@pytest.fixture(scope="module")
def release(cluster):
    labels = {"pod-security.kubernetes.io/enforce": "restricted"}
    metadata = {"name": SYSTEM, "labels": labels}
    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": metadata}
    cluster.kubectl("apply", "-f", "-", stdin=json.dumps(namespace))
    yield Release(cluster)
    cluster.helm("uninstall", "usher")


def validated_write(cluster):
    """Return the error of a write that fails whenever the webhook cannot be called.

    A policy or a pod would not do, because their webhooks fail open.
    """
    probe = json.dumps(request("probe"))
    return cluster.attempt("create", "--dry-run=server", "--validate=false", "-f-", stdin=probe)
