"""A chart that is rendered without a cluster gets its gate secret from the certificate agent."""

import base64
import json
import re
import ssl
from http.client import HTTPSConnection

import pytest

from tests.chart.cluster import CHART, NAMESPACE, RELEASE, running_cluster
from tests.chart.holds import Pods
from tests.chart.release import MERGE_PATCH, SECRET, Release, flags
from tests.chart.scene import ROLES, Scene
from tests.chart.shared_release import SMALL
from tests.e2e.waiting import eventually
from tools.controlplane import Mode

pytestmark = [pytest.mark.e2e, pytest.mark.exhaustive]

_EXPLICIT = "s3cret" * 6


def _render(cluster, values):
    version = cluster.call("GET", "/version")["gitVersion"]
    command = ("template", RELEASE, str(CHART), "--skip-tests", f"--kube-version={version}")
    return cluster.helm(*command, *flags({**SMALL, **ROLES, **values})).output


def _gate_path(release):
    return release.webhooks()["start.gate.usher.dev"]["clientConfig"]["service"].get("path", "")


def _post(release, path, name):
    """Send a review straight to the webhook pod that this test installed; return the status."""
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
        "name": name,
        "userInfo": {"username": "admin"},
        "object": {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}},
    }
    review = {"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": request}
    (pod,) = release.cluster.pods()
    connection = HTTPSConnection(pod["status"]["podIP"], 9443, context=context, timeout=60)
    try:
        connection.request("POST", path, json.dumps(review), {"Content-Type": "application/json"})
        return json.load(connection.getresponse())["response"]["status"]["code"]
    finally:
        connection.close()


@pytest.mark.parametrize(
    ("mode", "values", "style"),
    [
        (Mode.CRD_1_30, {}, ()),
        (Mode.NATIVE, {"mode": "native", "topology": "separate"}, ("--server-side",)),
    ],
    ids=["crd-1.30-client-side", "native-separate-server-side"],
)
def test_gate_gets_a_secret_when_installed_with_helm_template_and_kubectl(
    tmp_path, mode, values, style
):
    with running_cluster(mode, tmp_path) as cluster:
        release, kubectl = Release(cluster), cluster.plane.kubectl
        manifests = _render(cluster, values)
        kubectl("create", "namespace", NAMESPACE, check=True)
        kubectl("apply", *style, "-f", "-", stdin=manifests, check=True)
        cluster.await_rollout()
        path = eventually(lambda: _gate_path(release), "the agent writes the path")
        assert re.fullmatch("/gate/[a-z0-9]{40}", path)
        (webhook,) = cluster.pods()

        scene, pods = Scene(cluster, "shop"), Pods(cluster, "shop")
        for name in ("db-0", "db-1"):
            pods.create(name, responder=True)
        scene.wait_for_gate("db-0")
        for direct in ("/gate", "/gate/open", f"/gate/{'a' * 40}"):
            assert _post(release, direct, "db-0") == 429
        assert cluster.call("GET", pods.requests)["items"] == []
        scene.evict("db-0")

        diff = kubectl("diff", *style, "-f", "-", stdin=manifests)
        assert (diff.returncode, diff.stdout) == (0, ""), diff.stderr
        kubectl("apply", *style, "-f", "-", stdin=manifests, check=True)
        assert _gate_path(release) == path

        # Removing the key rotates the secret, without a restart.
        cluster.call("PATCH", SECRET, {"data": {"gate-secret": None}}, content_type=MERGE_PATCH)
        eventually(lambda: _gate_path(release) != path, "the agent writes a new path")
        scene.evict("db-1")
        (same,) = cluster.pods()
        assert same["status"]["containerStatuses"] == webhook["status"]["containerStatuses"]
        log = cluster.log(webhook["metadata"]["name"], "webhook")
        assert path.removeprefix("/gate/") not in log + json.dumps(webhook)

        # An explicit value wins, although the old agent runs until the rollout replaces it.
        manifests = _render(cluster, {**values, "registration.gate.secret": _EXPLICIT})
        force = ("--force-conflicts",) if style else ()
        kubectl("apply", *style, *force, "-f", "-", stdin=manifests, check=True)
        cluster.await_rollout()
        assert _gate_path(release) == f"/gate/{_EXPLICIT}"
        pods.create("db-2", responder=True)
        scene.evict("db-2")

        # With an empty variable, as the manual advises, the webhook reads it from a file.
        empty = [{"name": "USHER_GATE_SECRET", "value": ""}]
        as_file = {"registration.gate.secret": _EXPLICIT, "extraEnv": empty}
        manifests = _render(cluster, {**values, **as_file})
        kubectl("apply", *style, "-f", "-", stdin=manifests, check=True)
        cluster.await_rollout()
        assert "secretKeyRef" not in json.dumps(cluster.pods())
        pods.create("db-3", responder=True)
        scene.evict("db-3")
