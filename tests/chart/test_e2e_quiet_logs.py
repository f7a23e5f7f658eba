"""A healthy installation logs no warning and no error about itself, in any container."""

import json
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from rules.model.policies import POLICY_API_VERSION
from tests.chart.cluster import NAMESPACE, RELEASE, running_cluster
from tests.chart.holds import Pods
from tests.chart.release import MERGE_PATCH, QUICK, Release
from tests.chart.scene import ROLES, Scene
from tests.e2e.waiting import eventually
from tests.patience import PATIENCE
from tools.controlplane import Mode

pytestmark = [pytest.mark.e2e, pytest.mark.exhaustive]

USHER = (sys.executable, "-m", "cli.main")
CONTAINERS = ("webhook", "controller", "certs")
VALUES = {
    **QUICK,
    **ROLES,
    "replicas": 2,
    "webhook.drainSeconds": 3,
    "surge.enabled": True,
    "registration.pods.policies": True,
}


@pytest.mark.parametrize(
    ("mode", "topology"),
    [(Mode.CRD_1_34, "sidecar"), (Mode.CRD_1_30, "separate"), (Mode.NATIVE, "sidecar")],
)
def test_start_renewal_rotation_rollout_and_drain_log_no_warning(mode, topology, tmp_path):
    with running_cluster(mode, tmp_path) as cluster:
        release = Release(cluster)
        release.install(VALUES | {"topology": topology}, "--wait")
        release.await_verdicts()
        rotate(cluster, "--leaf")
        rotate(cluster)
        roll_out(cluster)
        drain(cluster)
        evict_under_a_pdb(cluster)
        lines = {container: log_lines(cluster, container) for container in CONTAINERS}
    assert all(lines.values())
    warnings = [line for each in lines.values() for line in each if line["level"] != "info"]
    # The policy's limit has cut this pod's work short, which its owner must learn.
    assert [(each["event"], each.get("pod"), each.get("outcome")) for each in warnings] == [
        ("pod left", "job-0", "unprepared")
    ], warnings


def log_lines(cluster, container):
    """Return the log of this container in every pod, including the pods that are gone."""
    logs = cluster.folder.glob(f"{NAMESPACE}_*/{container}.log")
    complete = (log.read_text().rpartition("\n")[0] for log in logs)
    return [json.loads(line) for text in complete for line in text.splitlines()]


def rotate(cluster, *flags):
    """Replace the certificate, and wait until every webhook has loaded the new one."""

    def count_reloads():
        return sum(each["event"] == "certificate loaded" for each in log_lines(cluster, "webhook"))

    wanted = count_reloads() + VALUES["replicas"]
    place = (f"--secret={NAMESPACE}/{RELEASE}-tls", f"--kubeconfig={cluster.plane.kubeconfig()}")
    subprocess.run([*USHER, "certs", "rotate", *place, *flags], check=True)
    eventually(lambda: count_reloads() >= wanted, "every webhook has the new certificate")


def roll_out(cluster):
    def names():
        return {pod["metadata"]["name"] for pod in cluster.pods("app.kubernetes.io/part-of=usher")}

    old = names()
    cluster.plane.kubectl("rollout", "restart", "deployment", "-n", NAMESPACE, check=True)
    eventually(lambda: not old & names(), "the old pods are gone")
    cluster.await_rollout()


def drain(cluster):
    """Drain a plain pod, one that a policy holds, and one with a responder."""
    scene, pods = Scene(cluster, "shop"), Pods(cluster, "shop")
    policy = {
        "apiVersion": POLICY_API_VERSION,
        "kind": "ResponderPolicy",
        "metadata": {"name": "jobs"},
        "spec": {"podSelector": {"matchLabels": {"app": "job"}}, "wait": {"atMost": "3s"}},
    }
    cluster.call("POST", f"/apis/{POLICY_API_VERSION}/namespaces/shop/responderpolicies", policy)
    pods.create("plain")
    pods.create("job-0", app="job")
    pods.create("db-0", responder=True)
    for name in ("job-0", "db-0"):
        pods.wait_for(name, 429)
    with ThreadPoolExecutor(1) as thread:
        drained = thread.submit(pods.drain, f"--timeout={PATIENCE}s")
        scene.finish(scene.await_turn("db-0"))
        code, errors = drained.result()
    assert (code, pods.names()) == (0, set()), errors


def evict_under_a_pdb(cluster):
    """The PDB refuses the controller's eviction of a pod until its replacement is ready."""
    scene, pods, path = Scene(cluster, "store"), Pods(cluster, "store"), "/api/v1/namespaces/store"

    def create_ready(name):
        uid = pods.create(name, app="web")
        ready = {"status": {"conditions": [{"type": "Ready", "status": "True"}]}}
        cluster.call("PATCH", f"{path}/pods/{name}/status", ready, content_type=MERGE_PATCH)
        return uid

    def is_refused():
        events = cluster.call("GET", f"{path}/events")["items"]
        return any(each["reason"] == "EvictionRefused" for each in events)

    pdb = ("pdb", "web", "--selector=app=web", "--min-available=1", "--namespace=store")
    cluster.plane.kubectl("create", *pdb, check=True)
    scene.ask("web-0", create_ready("web-0"))
    eventually(is_refused, "the PDB refuses the eviction")
    create_ready("web-1")
    eventually(lambda: scene.is_evicted("web-0"), "the pod is evicted")
