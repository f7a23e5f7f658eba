"""A policy's ``wait`` delays a real ``kubectl drain``, with the chart's RBAC permissions."""

import base64
import re
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from pathlib import Path

import pytest
import yaml

from rules.policies import POLICY_API_VERSION, WAIT_RESPONDER
from rules.times import parse_time
from tests.chart.rendering import render
from tests.controlplane import Mode
from tests.controlplane.fake_kubelet import RUN_SECONDS
from tests.e2e.waiting import eventually
from tests.gate.scene import Node, controlled, gated

pytestmark = pytest.mark.e2e

VALUES = {"registration": {"pods": {"policies": True}}}
PAGE = (Path(__file__).parents[2] / "docs" / "policies.md").read_text(encoding="utf-8")
JOB_POLICY = yaml.safe_load(re.search(r"## Protect a Job.*?```yaml\n(.*?)```", PAGE, re.DOTALL)[1])
CONTAINERS = [{"name": "c", "image": "c"}]


@pytest.fixture(scope="module")
def cluster():
    with gated(Mode.CRD_1_30, VALUES, workloads=True) as (cluster, webhook):
        values = {**VALUES, "webhook": {"url": f"https://localhost:{webhook.usher.port}"}}
        bundle = base64.b64encode(webhook.usher.authority.pem_key_pair.certificate).decode()
        for configuration in render(values).all("MutatingWebhookConfiguration"):
            for hook in configuration["webhooks"]:
                hook["clientConfig"]["caBundle"] = bundle
                hook["timeoutSeconds"] = 30
            path = "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations"
            assert cluster.api("POST", path, configuration).ok
        yield cluster


@pytest.fixture
def drain(cluster):
    flags = ("--force", "--timeout=150s")
    with ThreadPoolExecutor() as pool:
        yield lambda node: pool.submit(cluster.plane.kubectl, "drain", node.name, *flags)


def protected_node(cluster, spec, *, cluster_wide=False):
    """A node whose namespace has a policy in effect."""
    node = Node(cluster)
    kind, path = "ResponderPolicy", f"namespaces/{node.namespace}/responderpolicies"
    spec = {"podSelector": {}, **spec}
    if cluster_wide:
        kind, path = "ClusterResponderPolicy", "clusterresponderpolicies"
        spec["namespaceSelector"] = {"matchLabels": {"kubernetes.io/metadata.name": node.namespace}}
    policy = {"apiVersion": POLICY_API_VERSION, "kind": kind, "metadata": {"name": node.namespace}}
    node.call("POST", f"/apis/{POLICY_API_VERSION}/{path}", {**policy, "spec": spec})
    metadata = {"name": "probe", "labels": {"batch.kubernetes.io/job-name": "probe"}}
    probe = {"metadata": metadata, "spec": {"containers": CONTAINERS}}
    dry_run = f"{node.path('pods')}?dryRun=All"
    eventually(
        lambda: WAIT_RESPONDER in str(cluster.api("POST", dry_run, probe).body),
        "the policy registers the responder",
    )
    return node


def running_pod(node):
    (pod,) = eventually(lambda: node.list("pods"), "the pod exists")
    name = pod["metadata"]["name"]
    node.wait_for("pods", name, lambda found: found["status"]["phase"] == "Running")
    return name


def start_job(node):
    spec = {"nodeName": node.name, "restartPolicy": "Never", "containers": CONTAINERS}
    template = {"metadata": {"annotations": {RUN_SECONDS: "inf"}}, "spec": spec}
    job = {"metadata": {"name": "backup"}, "spec": {"backoffLimit": 0, "template": template}}
    node.call("POST", node.path("jobs"), job)
    return running_pod(node)


def start_busy_pod(node):
    node.create_pod("runner", node=node.name, labels={"busy": "true"})
    return running_pod(node)


def report(node, field="heartbeatTime"):
    """The wait responder's status entry, once it has ``field``."""

    def entries():
        statuses = (each.get("status", {}) for each in node.list("evictions"))
        reports = (entry for status in statuses for entry in status.get("responders", ()))
        return [entry for entry in reports if entry["name"] == WAIT_RESPONDER and field in entry]

    return eventually(entries, f"the wait responder reports {field}")[0]


def wait_for_retry(node, pod):
    calls = node.evictions_called(429)[pod]
    eventually(lambda: node.evictions_called(429)[pod] > calls, "kubectl retries")


def test_drain_waits_for_a_job_that_fails_without_the_policy(cluster, drain, tmp_path):
    node, control = protected_node(cluster, JOB_POLICY["spec"]), Node(cluster)
    pod, _ = start_job(node), start_job(control)
    with controlled(cluster, tmp_path):
        draining = drain(node)
        assert drain(control).result().returncode == 0
        control.wait_for("jobs", "backup", lambda job: job["status"].get("failed") == 1)
        report(node)
        wait_for_retry(node, pod)
        node.patch(node.path("pods", pod, "status"), {"status": {"phase": "Succeeded"}})
        assert draining.result().returncode == 0
    assert "holds the pod until it ends; waiting until 20" in draining.result().stderr
    node.wait_for("jobs", "backup", lambda job: job["status"].get("succeeded") == 1)


def test_drain_waits_for_a_label(cluster, drain, tmp_path):
    wait = {"atMost": "4h", "while": {"matchLabels": {"busy": "true"}}}
    node = protected_node(cluster, {"wait": wait}, cluster_wide=True)
    pod = start_busy_pod(node)
    with controlled(cluster, tmp_path, "--wait-limit=1h") as controller:
        draining = drain(node)
        held = report(node)
        capped = parse_time(held["startTime"]) + timedelta(hours=1)
        assert parse_time(held["expectedCompletionTime"]) == capped
        wait_for_retry(node, pod)
        assert controller.metric("usher_controller_waiting_pods") == 1
        node.patch(node.path("pods", pod), {"metadata": {"labels": {"busy": "false"}}})
        assert draining.result().returncode == 0
        assert controller.metric("usher_controller_waiting_pods") == 0
    assert "while its labels match busy=true" in draining.result().stderr
    assert node.evictions_called(201) == {pod: 1}


def test_wait_ends_at_the_same_limit_after_a_leader_change(cluster, drain, tmp_path):
    node = protected_node(cluster, {"wait": {"atMost": "20s", "while": {}}})
    start_busy_pod(node)
    with controlled(cluster, tmp_path):
        draining = drain(node)
        held = report(node)
    with controlled(cluster, tmp_path):
        done = report(node, "completionTime")
        assert draining.result().returncode == 0
    assert done["message"].startswith("stopped waiting at the limit of 20s")
    assert done["startTime"] == held["startTime"]
    assert done["completionTime"] >= done["expectedCompletionTime"]
    assert done["expectedCompletionTime"] == held["expectedCompletionTime"]


def test_pending_pod_and_pod_on_a_failed_node_are_not_held(cluster, tmp_path):
    pending, failed = (protected_node(cluster, {"wait": {"atMost": "4h"}}) for _ in range(2))
    pod = start_busy_pod(failed)
    status = {"conditions": [{"type": "Ready", "status": "Unknown"}]}
    failed.patch(f"/api/v1/nodes/{failed.name}/status", {"status": status})
    with controlled(cluster, tmp_path):
        pending.request(pending.create_pod("runner", node=None), "drain")
        failed.request(failed.get("pods", pod), "drain")
        assert report(pending, "completionTime")["message"] == "the pod is not running"
        assert report(failed, "completionTime")["message"] == "the pod's node is not ready"
