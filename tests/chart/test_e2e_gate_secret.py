"""An upgrade adds the gate secret without a gap, and then only the API server starts responders."""

import base64
import json
import ssl
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPSConnection

import pytest

from tests.chart.cluster import RELEASE, Cluster, running_cluster
from tests.chart.release import Release, flags
from tests.chart.released import SECOND
from tests.chart.scene import ROLES, Scene
from tests.chart.small import SMALL
from tests.controlplane import Mode
from tests.e2e.waiting import eventually

pytestmark = pytest.mark.e2e

_REQUESTS = "/apis/lifecycle.k8s.io/v1alpha1/evictionrequests"
_EVICTION = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "db-0"}}
# Generous, so that an overloaded machine does not make the gate fail open.
_PATIENT = {
    "registration.gate.timeoutSeconds": 30,
    "webhook.drainSeconds": 10,
    "probes.readiness.failureThreshold": 30,
}


@pytest.fixture
def cluster(tmp_path) -> Iterator[Cluster]:
    with running_cluster(Mode.CRD_1_30, tmp_path) as cluster:
        yield cluster


def _evict(cluster: Cluster, query: str = "") -> int:
    path = f"/api/v1/namespaces/shop/pods/db-0/eviction{query}"
    return cluster.plane.request("POST", path, _EVICTION)[0]


def _gate_paths(release: Release) -> dict[str, str]:
    hooks = release.webhooks().items()
    return {name: hook["clientConfig"]["service"]["path"] for name, hook in hooks if "gate" in name}


def _post(release: Release, path: str) -> dict:
    """Send a review straight to the webhook pod that this test installed."""
    bundle = release.webhooks()["gate.usher.dev"]["clientConfig"]["caBundle"]
    context = ssl.create_default_context(cadata=base64.b64decode(bundle).decode())
    context.check_hostname = False
    request = {
        "uid": "1",
        "operation": "CREATE",
        "kind": {"group": "policy", "version": "v1", "kind": "Eviction"},
        "resource": {"group": "", "version": "v1", "resource": "pods"},
        "subResource": "eviction",
        "namespace": "shop",
        "name": "db-0",
        "userInfo": {"username": "admin"},
        "object": _EVICTION,
    }
    review = {"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": request}
    (pod,) = release.cluster.pods()
    connection = HTTPSConnection(pod["status"]["podIP"], 9443, context=context, timeout=60)
    try:
        connection.request("POST", path, json.dumps(review), {"Content-Type": "application/json"})
        return json.load(connection.getresponse())["response"]
    finally:
        connection.close()


def test_upgrade_to_a_gate_with_a_secret(cluster: Cluster) -> None:
    release = Release(cluster)
    values = flags({**SMALL, **ROLES, **_PATIENT})
    release.helm("install", RELEASE, str(SECOND), "--create-namespace", *values)
    cluster.await_rollout()
    scene = Scene(cluster, "shop")
    scene.create_pod("db-0")
    eventually(lambda: _evict(cluster, "?dryRun=All") == 429, "the gate holds the pod")

    done = threading.Event()

    def keep_evicting() -> set[int]:
        codes = set()
        while not done.wait(0.2):
            codes.add(_evict(cluster, "?dryRun=All"))
        return codes

    with ThreadPoolExecutor() as threads:
        codes = threads.submit(keep_evicting)
        try:
            release.upgrade({})
            cluster.await_rollout()
        finally:
            done.set()
    assert codes.result() == {429}
    paths = _gate_paths(release)
    assert paths["gate.usher.dev"] == "/gate", "the only path that old pods serve"
    secret = paths["start.gate.usher.dev"].removeprefix("/gate/")

    for path in ("/gate", f"/gate/{'a' * 40}"):
        assert _post(release, path)["status"]["code"] == 429
    assert cluster.call("GET", _REQUESTS)["items"] == []

    eventually(lambda: _evict(cluster) == 429 and scene.eviction("db-0"), "the responder starts")
    scene.finish(scene.await_turn("db-0"))
    eventually(lambda: _evict(cluster) == 201, "the retry evicts the pod")
    (pod,) = cluster.pods()
    log = cluster.log(pod["metadata"]["name"], "webhook")
    assert "wrong secret" in log
    assert secret not in log + json.dumps(pod)

    release.upgrade({})
    assert _gate_paths(release) == {"gate.usher.dev": f"/gate/{secret}"}
