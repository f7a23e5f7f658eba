"""Time usher check for ten times the pods, nodes and PDBs: python -m tests.bench.check

Each size is one namespace on a real API server, which is the worst case for matching selectors. The
time covers reading, checking and rendering, but not Python's start. It is taken for each node in
turn, and for half of the nodes together.
"""

import argparse
import asyncio
import json
import math
import time
from io import StringIO
from pathlib import Path

from rich.console import Console

from cli.forecast.reading.client import CheckClient
from cli.forecast.report.building import build_report
from cli.forecast.report.text import render
from cluster.client import _NODE_PAGE_SIZE, PAGE_SIZE
from cluster.connection.kubeconfig import find_kubeconfig
from drain.objects.key import Key
from rules.model.api import RESPONDERS_ANNOTATION
from tests.e2e.cluster import Cluster, running_cluster
from tests.e2e.times import ago
from tools.controlplane import Mode
from tools.generate.check_scene import HOSTNAME, apart, spread

TARGET = 15
PODS_PER_PDB = 5
PODS_PER_NODE = 10
ALLOCATABLE = {"cpu": "8", "memory": "32Gi", "pods": "110"}
ZONE = "topology.kubernetes.io/zone"
_RESPONDERS = {RESPONDERS_ANNOTATION: json.dumps([{"name": "acme.io/drain", "priority": 5000}])}


def constraints(workload: int, node: int) -> dict[str, object]:
    """Of every seven workloads, two have anti-affinity, two are pinned, and two must spread."""
    app = f"web-{workload}"
    pinned = {"nodeSelector": {HOSTNAME: f"node-{node}"}}
    zonal = {"nodeSelector": {ZONE: f"zone-{node % PODS_PER_PDB}"}} | apart(app)
    choices = ({}, apart(app), apart(app, ZONE), pinned, zonal, spread(app), spread(app, ZONE))
    return choices[workload % len(choices)]


def fill(cluster: Cluster, pods: int) -> str:
    """Store running pods in a new namespace. Every workload has a PDB and a responder."""
    namespace = cluster.new_namespace()
    for number in range(pods // PODS_PER_NODE):
        labels = {HOSTNAME: f"node-{number}", ZONE: f"zone-{number % PODS_PER_PDB}"}
        metadata = {"name": f"node-{number}", "labels": labels}
        size = {"metadata": metadata, "status": {"allocatable": ALLOCATABLE}}
        cluster.etcd.put("minions", {"apiVersion": "v1", "kind": "Node", **size})
    for number in range(pods):
        app = f"web-{number // PODS_PER_PDB}"
        labels = {"team": "shop", "app": app}
        common = {"namespace": namespace, "labels": labels, "creationTimestamp": ago(hours=1)}
        owner = {"apiVersion": "apps/v1", "kind": "StatefulSet", "name": app, "controller": True}
        own = {"name": f"pod-{number}", "annotations": _RESPONDERS, "ownerReferences": [owner]}
        node = number % (pods // PODS_PER_NODE)
        requests = {"cpu": f"{100 * (1 + number // PODS_PER_PDB % 4)}m", "memory": "256Mi"}
        container = {"name": "c", "image": "c", "resources": {"requests": requests}}
        spec = {"nodeName": f"node-{node}", "containers": [container]}
        pod = {
            "metadata": common | own,
            "spec": spec | constraints(number // PODS_PER_PDB, node),
            "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]},
        }
        cluster.etcd.put("pods", {"apiVersion": "v1", "kind": "Pod", **pod})
        if number % PODS_PER_PDB == 0:
            allowed = number // PODS_PER_PDB % 2  # half of the PDBs block
            counts = dict.fromkeys(("currentHealthy", "expectedPods"), PODS_PER_PDB)
            counts |= {"desiredHealthy": PODS_PER_PDB - allowed, "disruptionsAllowed": allowed}
            pdb = {
                "metadata": {"name": app, **common},
                "spec": {"selector": {"matchLabels": labels}, "maxUnavailable": allowed},
                "status": counts,
            }
            kind = {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget"}
            cluster.etcd.put("poddisruptionbudgets", kind | pdb)
    return namespace


async def measure(kubeconfig: Path, namespace: str, pods: int) -> tuple[float, float, int]:
    """Return the elapsed time, the CPU time and the number of API calls."""
    calls: list[object] = []
    start, cpu = time.monotonic(), time.process_time()
    found = find_kubeconfig(kubeconfig, "", {})
    async with CheckClient(found, "bench", observe=lambda *call: calls.append(call)) as client:
        state = await client.read_state(namespace, [Key("kube-system", "usher-controller")])
    half = [node.metadata.name for node in state.nodes[::2]]
    cases = (((), pods, "pending-replacement"), (half, pods // 2, "unschedulable-replacement"))
    for nodes, count, finding in cases:
        report = build_report(state, nodes)
        Console(file=StringIO(), width=80, soft_wrap=True).print(render(report))
        assert sum(workload.pods for workload in report.workloads) == count
        assert finding in {each.name for each in report.problems + report.notes}
    return time.monotonic() - start, time.process_time() - cpu, len(calls)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--pods", type=int, default=1000, help="of the smaller size")
    parser.add_argument("--rounds", type=int, default=3, help="the fastest one counts")
    options = parser.parse_args()
    sizes = (options.pods, 10 * options.pods)
    best = {}
    for pods in sizes:
        with running_cluster(Mode.CRD_1_30) as cluster:
            arguments = (cluster.plane.kubeconfig(), fill(cluster, pods), pods)
            rounds = [asyncio.run(measure(*arguments)) for _ in range(options.rounds)]
        best[pods] = [*map(min, zip(*rounds, strict=True))]
    print("  pods  nodes   PDBs  seconds  CPU seconds  API calls  without further pages")
    for pods, (seconds, cpu, calls) in best.items():
        nodes, pdbs = pods // PODS_PER_NODE, pods // PODS_PER_PDB
        pages = sum(math.ceil(count / PAGE_SIZE) - 1 for count in (pods, pdbs))
        pages += math.ceil(nodes / _NODE_PAGE_SIZE) - 1
        sizes_text = f"{pods:6} {nodes:6} {pdbs:6}"
        print(f"{sizes_text} {seconds:8.2f} {cpu:12.2f} {calls:10} {calls - pages:22}")
    (seconds, cpu, _), (more_seconds, more_cpu, _) = best.values()
    print(f"ratio {more_seconds / seconds:23.1f} {more_cpu / cpu:12.1f} (target: at most {TARGET})")


if __name__ == "__main__":
    main()
