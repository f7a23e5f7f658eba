"""Makes Usher stand down on an API server that has no upstream controller.

It handles no eviction. optional_1_38.py shows that the real controller answers in the same way.
"""

from contextlib import contextmanager

from controller.upstream.detector import ROLE
from controller.upstream.probe import MANAGER, NAME
from rules.model.api import API_VERSION
from tests.e2e.api import APPLY
from tests.e2e.waiting import repeatedly

_ROLES = "/apis/rbac.authorization.k8s.io/v1/clusterroles"


def probe_path(namespace):
    return f"/apis/{API_VERSION}/namespaces/{namespace}/evictionrequests/{NAME}"


def create_role(cluster):
    """Create the role, as an API server of 1.38 does if its feature gate is on."""
    assert cluster.api("POST", _ROLES, {"metadata": {"name": ROLE}}).code in (201, 409)


def remove_role(cluster):
    cluster.api("DELETE", f"{_ROLES}/{ROLE}")


@contextmanager
def answering_the_probe(cluster, namespace):
    """Create the upstream controller's role, and write the probe's status under its name.

    It tries each probe only once, like the real controller in its longest backoff.
    """
    path = f"{probe_path(namespace)}/status?fieldManager={MANAGER}&force=true"
    status = {
        "apiVersion": API_VERSION,
        "kind": "EvictionRequest",
        "metadata": {"name": NAME},
        "status": {"observedGeneration": 1},
    }
    tried = {None}

    def answer():
        uid = cluster.api("GET", probe_path(namespace)).body["metadata"].get("uid")
        if uid not in tried:
            tried.add(uid)
            cluster.api("PATCH", path, status, content_type=APPLY)

    create_role(cluster)
    try:
        with repeatedly(answer, 0.5):
            yield
    finally:
        remove_role(cluster)
        cluster.api("DELETE", probe_path(namespace))
