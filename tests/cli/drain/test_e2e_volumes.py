"""``usher drain`` waits for the volumes of evicted pods. The tests write the VolumeAttachments."""

import json

import pytest

from tests.cli.drain.bed import Bed
from tests.cli.drain.drainer_role import FOR_VOLUMES, RULES, account_with_rules
from tests.cli.drain.terminal import Terminal
from tests.controller.program import prepared_cluster, running
from tests.e2e.waiting import eventually
from tools.controlplane import Mode

pytestmark = pytest.mark.e2e

ATTACHMENTS = "/apis/storage.k8s.io/v1/volumeattachments"
CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
FLAGS = ("--force", "--ignore-daemonsets")


@pytest.fixture(scope="module", params=[Mode.CRD_1_30], ids=str)
def cluster(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("volumes")
    with prepared_cluster(request.param) as cluster, running(cluster, folder) as controller:
        controller.wait_for_lead()
        yield cluster


class Disks(Bed):
    """A node with the pod ``db-0``, and a DaemonSet's pod that stays. All disks are attached."""

    def __init__(self, cluster):
        super().__init__(cluster)
        self.disk = self._attach("data")
        self._attach("logs")
        self._attach("agent-scratch")
        self._run_pod("db-0", [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}])
        owner = self._create_daemon_set()
        volumes = [
            {"name": "logs", "persistentVolumeClaim": {"claimName": "logs"}},
            {"name": "scratch", "ephemeral": {"volumeClaimTemplate": {"spec": CLAIM}}},
        ]
        self._run_pod("agent", volumes, ownerReferences=[owner])

    def _attach(self, claim):
        name = f"{self.node}-{claim}"
        body = {"metadata": {"name": claim}, "spec": CLAIM | {"volumeName": name}}
        path = f"/api/v1/namespaces/{self.users.namespace}/persistentvolumeclaims"
        assert self.cluster.api("POST", path, body).ok
        source = {"persistentVolumeName": name}
        spec = {"attacher": "disk.example.com", "nodeName": self.node, "source": source}
        assert self.cluster.api("POST", ATTACHMENTS, {"metadata": {"name": name}, "spec": spec}).ok
        return name

    def _create_daemon_set(self):
        labels = {"app": "agent"}
        pod = {
            "metadata": {"labels": labels},
            "spec": {"containers": [{"name": "c", "image": "c"}]},
        }
        spec = {"selector": {"matchLabels": labels}, "template": pod}
        path = f"/apis/apps/v1/namespaces/{self.users.namespace}/daemonsets"
        created = self.cluster.api("POST", path, {"metadata": {"name": "agent"}, "spec": spec})
        identity = {"name": "agent", "uid": created.body["metadata"]["uid"]}
        return {"apiVersion": "apps/v1", "kind": "DaemonSet", "controller": True, **identity}

    def _run_pod(self, name, volumes, **metadata):
        containers = [{"name": "c", "image": "c"}]
        spec = {"nodeName": self.node, "containers": containers, "volumes": volumes}
        body = {"metadata": {"name": name, **metadata}, "spec": spec}
        assert self.cluster.api("POST", self.users.path("pods"), body).ok
        self.users.wait_for("pods", name, lambda pod: pod["status"]["phase"] == "Running")

    def detach(self):
        assert self.cluster.api("DELETE", f"{ATTACHMENTS}/{self.disk}").ok


def test_node_is_drained_when_the_volumes_of_its_evicted_pods_are_detached(cluster):
    bed, _other_node = Disks(cluster), Disks(cluster)
    drained = f"node/{bed.node} drained"
    with Terminal(bed.command("drain", bed.node, *FLAGS), columns=140) as terminal:
        terminal.wait_for(f"node/{bed.node}: waiting for volumes to detach: {bed.disk}")
        assert (drained in terminal.text, bed.users.get("pods", "db-0")) == (False, None)
        bed.detach()
        assert terminal.end() == 0
        assert drained in terminal.text
        assert "Warning: node" not in terminal.text


def test_timeout_while_volumes_detach_fails_and_the_next_run_waits_again(cluster):
    bed = Disks(cluster)
    run = bed.run("evict", "db-0", "-n", bed.users.namespace, "--force")
    assert (run.returncode, "volumes" in run.stderr) == (0, False)
    run = bed.run("drain", bed.node, *FLAGS, "--timeout=1s", "-o", "json")
    assert (run.returncode, json.loads(run.stdout.splitlines()[-1])) == (
        1,
        {"left": [], "notPrepared": []},
    )
    assert f"not drained, still waiting for volumes to detach: {bed.disk}\n" in run.stderr
    bed.detach()
    run = bed.run("drain", bed.node, *FLAGS)
    assert (run.returncode, f"node/{bed.node} drained" in run.stdout) == (0, True)


@pytest.mark.parametrize("right", FOR_VOLUMES, ids=str)
def test_missing_permission_is_a_warning(cluster, right):
    bed = Disks(cluster)
    account = account_with_rules(cluster, f"lacks-{right.resource}", right.taken_from(RULES))
    eventually(lambda: bed.run("status", bed.node, kubeconfig=account).returncode == 0, "bound")
    run = bed.run("drain", bed.node, *FLAGS, kubeconfig=account)
    assert (run.returncode, f"node/{bed.node} drained" in run.stdout) == (0, True), run.stderr
    assert f"Warning: node/{bed.node}: cannot check that its volumes are detached" in run.stderr
    assert f"to {right}" in run.stderr
