"""Time usher drain and kubectl drain under a PDB: python -m tests.bench.drain

Each tool drains a node with one Deployment whose PDB has maxUnavailable: 1.
"""

import argparse
import subprocess
import sys
import time

from tests.controller.program import Users
from tests.e2e.cluster import Cluster
from tests.gate.scene import controlled, gated
from tools.controlplane import Mode
from tools.controlplane.fake_kubelet import START_SECONDS

TARGET = 1.1


def deploy(
    users: Users, resource: str, name: str, replicas: int, annotations: dict[str, str]
) -> None:
    """Create a workload and its PDB on the namespace's node pool, and wait until it is healthy."""
    selector = {"matchLabels": {"app": name}}
    template = {
        "metadata": {"labels": {"app": name}, "annotations": annotations},
        "spec": {
            "containers": [{"name": "c", "image": "c"}],
            "nodeSelector": {"pool": users.namespace},
        },
    }
    specs = {
        resource: {"replicas": replicas, "selector": selector, "template": template},
        "poddisruptionbudgets": {"maxUnavailable": 1, "selector": selector},
    }
    for kind, spec in specs.items():
        users.call("POST", users.path(kind), {"metadata": {"name": name}, "spec": spec})
    users.wait_for("poddisruptionbudgets", name, lambda pdb: pdb["status"]["disruptionsAllowed"])


def measure(cluster: Cluster, tool: list[str], pods: int, start_seconds: float) -> float:
    users = Users(cluster)
    node, pool = users.namespace, {"pool": users.namespace}
    cluster.plane.add_node(node, labels=pool)
    deploy(users, "deployments", "web", pods, {START_SECONDS: str(start_seconds)})
    cluster.plane.add_node(f"{node}-spare", labels=pool)
    command = [*tool, "drain", node, "--timeout=20m", f"--kubeconfig={cluster.plane.kubeconfig()}"]
    start = time.monotonic()
    subprocess.run(command, check=True, capture_output=True)
    return time.monotonic() - start


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--pods", type=int, default=6)
    parser.add_argument("--start-seconds", type=float, default=10, help="until a pod is ready")
    options = parser.parse_args()
    with (
        gated(Mode.CRD_1_30, workloads=True) as (cluster, _),
        controlled(cluster, cluster.plane.folder / "controller"),
    ):
        plane = cluster.plane
        plane.start_scheduler()
        tools = (
            [str(plane.binary("kubectl")), f"--cache-dir={plane.folder / 'cache'}"],
            [sys.executable, "-m", "cli.main"],
        )
        kubectl, usher = (measure(cluster, t, options.pods, options.start_seconds) for t in tools)
    print(f"kubectl drain  {kubectl:.1f} s\nusher drain    {usher:.1f} s")
    print(f"ratio          {usher / kubectl:.2f} (target: at most {TARGET})")


if __name__ == "__main__":
    main()
