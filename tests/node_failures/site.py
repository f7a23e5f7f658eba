"""A cluster with all of Kubernetes' controllers and its scheduler, with or without Usher."""

import os
import signal
import sys
from contextlib import ExitStack, contextmanager

from tests.chart.cluster import Cluster
from tests.chart.release import MERGE_PATCH, QUICK, Release
from tests.node_failures import guide
from tests.node_failures.kubelets import Kubelets
from tools.controlplane import ControlPlane, Mode
from tools.controlplane.process import ChildProcess

OWN_ZONE = "own-node"
"""Usher's only pod starts on this zone's first node."""
_POLICY = {
    "apiVersion": "usher.dev/v1alpha1",
    "kind": "ClusterResponderPolicy",
    "metadata": {"name": "busy"},
    "spec": {
        "podSelector": {"matchLabels": {"protection": "policy"}},
        "wait": {"atMost": "2h", "while": {"matchLabels": {"protection": "policy"}}},
    },
}


class Site:
    def __init__(self, plane, folder, stack):
        self.cluster = Cluster(plane, folder)
        self.kubelets = Kubelets(self.cluster)
        self._stack = stack
        self._has_usher = False

    def add_zone(self, zone):
        """Create a node for the zone's pods, and a cordoned one for their replacements."""
        plane, labels = self.cluster.plane, {"kubernetes.io/os": "linux"}
        plane.add_node(f"{zone}-first", zone=zone, labels=labels)
        plane.add_node(f"{zone}-spare", zone=zone, labels=labels, unschedulable=True)

    def node(self, name):
        return self.cluster.call("GET", f"/api/v1/nodes/{name}")

    def set_cordon(self, node, *, is_cordoned):
        patch = {"spec": {"unschedulable": is_cordoned}}
        self.cluster.call("PATCH", f"/api/v1/nodes/{node}", patch, content_type=MERGE_PATCH)

    def taint(self, node, taint):
        done = self.cluster.plane.kubectl("taint", "node", node, taint)
        assert done.returncode == 0, done.stderr

    def install_usher(self):
        """Install the chart with the guide's values, a policy and the live responder."""
        cluster = self.cluster
        spare = Cluster(cluster.plane, cluster.folder / "spare")
        spare.folder.mkdir()
        for machine, node in ((cluster, "first"), (spare, "spare")):
            machine.start_kubelet(f"--node={OWN_ZONE}-{node}", "--only-scheduled-in=usher-system")
            self._stack.callback(machine.stop_kubelet)
        placement = {"replicas": 1, "nodeSelector": {"topology.kubernetes.io/zone": OWN_ZONE}}
        Release(cluster).install(QUICK | guide.VALUES | placement)
        cluster.await_rollout()
        cluster.call("POST", "/apis/usher.dev/v1alpha1/clusterresponderpolicies", _POLICY)
        responder = ChildProcess("responder", cluster.folder / "responder.log")
        arguments = (str(cluster.plane.kubeconfig()), str(cluster.folder))
        responder.start(
            (sys.executable, "-m", "tests.node_failures.responder", *arguments), os.environ
        )
        self._stack.callback(responder.stop)
        self._has_usher = True

    def freeze_usher(self):
        """Suspend Usher's pod and its kubelet for good. Calls to it hang, as to a dead node."""
        if self._has_usher:
            self._stack.enter_context(self.cluster.paused_kubelet())
            for container in self.cluster.folder.glob("*/*.pid"):
                os.killpg(int(container.read_text()), signal.SIGSTOP)

    def responder_finished(self, pod_uid):
        """Return when the live responder finished its turn for a pod, or None."""
        record = self.cluster.folder / pod_uid
        return float(record.read_text()) if record.exists() else None


@contextmanager
def running_site(folder):
    defaults = [
        f"--default-{state}-toleration-seconds={guide.DEFAULT_SECONDS}"
        for state in ("not-ready", "unreachable")
    ]
    plane = ControlPlane(Mode.CRD_1_34, workloads=True, real_pods=True, extra_arguments=defaults)
    folder.mkdir()
    with plane, ExitStack() as stack:
        plane.start_controller_manager("--controllers=*", "--node-monitor-grace-period=20s")
        plane.start_scheduler()
        site = Site(plane, folder, stack)
        stack.enter_context(site.kubelets.running())
        site.add_zone(OWN_ZONE)
        yield site
