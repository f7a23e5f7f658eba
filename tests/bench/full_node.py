"""Measure what the drain of a full node costs the API server: python -m tests.bench.full_node

kubectl drains the same node twice: without a policy, and under keepAvailable. Usher is installed
both times. Each number of workloads and each start time gets a control plane of its own.
"""

import argparse
import heapq
import os
import tempfile
import time
from collections import Counter
from contextlib import closing, contextmanager
from pathlib import Path
from typing import NamedTuple

from rich.console import Console
from rich.table import Table

from tests.cli.check.bed import REGISTRATION, VALUES, installed
from tests.cli.check.pools import Pool
from tests.controller.add_ons.surge.bed import is_ready
from tests.controller.rights import CONTROLLER
from tests.e2e.cluster import Cluster
from tests.e2e.waiting import eventually_reach
from tests.outage.history import recording
from tests.outage.pool import OldPool
from tools.controlplane import ControlPlane, Mode
from tools.controlplane.fake_kubelet import START_SECONDS, START_STEPS, STOP_SECONDS
from tools.generate.rendering import render

QUICK_START, USUAL_START = 5, 40
"""The seconds in which a pod starts."""
MAX_REQUESTS_PER_POD = {QUICK_START: 45, USUAL_START: 60}
MAX_CPU_RATIO = 3
MAX_TIME_RATIO = 1.2
"""Relative to :func:`floor_seconds`."""
_KUBECTL_QPS, _KUBECTL_BURST = 5, 10
"""The defaults of client-go."""
_KUBECTL_RETRY_SECONDS = 5
_POLICY_KINDS = {
    "ValidatingAdmissionPolicy": "validatingadmissionpolicies",
    "ValidatingAdmissionPolicyBinding": "validatingadmissionpolicybindings",
}
_QUIET_SECONDS = 3
"""How long the controllers get to finish their writes, before and after a drain."""


class Result(NamedTuple):
    pods: int
    seconds: float
    cpu_seconds: float
    """The API server's CPU time."""
    requests: int
    ushers_requests: Counter[str]
    deployments_down: int

    @property
    def requests_per_pod(self) -> float:
        return self.ushers_requests.total() / self.pods

    @property
    def event_lists(self) -> int:
        return sum(n for kind, n in self.ushers_requests.items() if kind.endswith("list events"))


class FullNode(OldPool):
    """One old node and one new one. Of 16 workloads, 14 are Deployments of one pod.

    The others are a Deployment of two and a StatefulSet of one.
    """

    def __init__(self, cluster, folder, workloads, start_seconds):
        Pool.__init__(self, cluster)
        self._start_seconds = start_seconds
        self._folder = folder / self.namespace
        self._folder.mkdir()
        self.old = [self.add_node(capacity={"pods": "500"})]
        others = max(workloads // 16, 1)
        for number in range(workloads - 2 * others):
            self._deploy("deployments", f"single-{number}", 1)
        for number in range(others):
            self._deploy("deployments", f"pair-{number}", 2)
            self._deploy("statefulsets", f"db-{number}", 1)
        self.size = workloads + others
        self.wait_until_ready()
        self.add_node(capacity={"pods": "500"})

    def _deploy(self, resource, app, replicas):
        labels = {"app": app}
        annotations = {START_SECONDS: str(self._start_seconds), STOP_SECONDS: "2"}
        if self._start_seconds == USUAL_START:
            annotations[START_STEPS] = "true"
        metadata = {"labels": labels, "annotations": annotations}
        pod = {"containers": [{"name": "c", "image": "c"}], "tolerations": [self.taint]}
        template = {"metadata": metadata, "spec": pod}
        spec = {"replicas": replicas, "selector": {"matchLabels": labels}, "template": template}
        self.call("POST", self.path(resource), {"metadata": {"name": app}, "spec": spec})

    def wait_until_ready(self):
        eventually_reach(self.size, lambda: sum(map(is_ready, self.pods())), "the pods are ready")


@contextmanager
def cluster_with_usher(folder):
    plane = ControlPlane(Mode.CRD_1_30, workloads=True, audit=True, audit_bodies=False)
    with plane, closing(Cluster(plane)) as cluster:
        plane.start_controller_manager("--kube-api-qps=100", "--kube-api-burst=150")
        plane.start_scheduler()
        plane.start_kubelet()
        with installed(cluster, folder, "--surge-release-replicas"):
            chart = render(VALUES)
            for kind, resource in _POLICY_KINDS.items():
                for each in chart.all(kind):
                    answer = cluster.api("POST", f"{REGISTRATION}/{resource}", each)
                    assert answer.ok or answer.code == 409, (
                        answer.message
                    )  # installed with its role
            yield cluster


def api_server_cpu_seconds(plane) -> float:
    stat = Path(f"/proc/{plane.pids()['kube-apiserver']}/stat").read_text()
    user, system = stat.rpartition(")")[2].split()[11:13]
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")


def describe(event) -> str:
    target = event.get("objectRef", {})
    resource = "/".join(filter(None, (target.get("resource"), target.get("subresource"))))
    return f"{event['userAgent'].partition('/')[0]} {event['verb']} {resource}"


def measure(node: FullNode) -> Result:
    plane = node.cluster.plane
    time.sleep(_QUIET_SECONDS)
    with recording(node) as history:
        earlier_events = len(plane.audit_events())
        start, cpu = time.monotonic(), api_server_cpu_seconds(plane)
        node.kubectl_node_by_node()
        seconds = time.monotonic() - start
        node.wait_until_ready()
        time.sleep(_QUIET_SECONDS)
        cpu = api_server_cpu_seconds(plane) - cpu
    events = plane.audit_events()[earlier_events:]
    requests = [e for e in events if e["stage"] == "ResponseComplete" and e["verb"] != "watch"]
    ours = Counter(describe(each) for each in requests if each["user"]["username"] == CONTROLLER)
    down = sum(not app.startswith("db-") for app in history.went_down)
    return Result(node.size, seconds, cpu, len(requests), ours, down)


def floor_seconds(pods: int, start_seconds: int) -> float:
    """Compute how long kubectl's eviction calls take under a gate that costs no time.

    That gate holds each pod from its first call until a replacement has started.
    """
    calls = [(0.0, pod) for pod in range(pods)]
    first_calls, now, tokens = {}, 0.0, _KUBECTL_BURST
    while calls:
        wanted, pod = heapq.heappop(calls)
        sent = max(wanted, now, now + (1 - tokens) / _KUBECTL_QPS)
        tokens = min(tokens + (sent - now) * _KUBECTL_QPS, _KUBECTL_BURST) - 1
        now = sent
        if round(now - first_calls.setdefault(pod, now), 3) < start_seconds:
            heapq.heappush(calls, (now + _KUBECTL_RETRY_SECONDS, pod))
    return now


def compare(workloads: int, start_seconds: int) -> None:
    with tempfile.TemporaryDirectory() as folder, cluster_with_usher(Path(folder)) as cluster:
        plain = measure(FullNode(cluster, Path(folder), workloads, start_seconds))
        node = FullNode(cluster, Path(folder), workloads, start_seconds)
        node.keep_available()
        protected = measure(node)
    results = plain, protected
    floors = floor_seconds(plain.pods, 0), floor_seconds(plain.pods, start_seconds)
    title = f"{workloads} workloads, {plain.pods} pods, start in {start_seconds} s"
    table = Table(title, "kubectl", "keepAvailable")
    table.add_row("Deployments that went down", *(str(each.deployments_down) for each in results))
    table.add_row("duration of the drain (s)", *(f"{each.seconds:.1f}" for each in results))
    table.add_row("its floor (s)", *(f"{each:.1f}" for each in floors))
    table.add_row("API server's CPU time (s)", *(f"{each.cpu_seconds:.1f}" for each in results))
    table.add_row("requests of all clients", *(str(each.requests) for each in results))
    table.add_row("Usher's requests per pod", *(f"{each.requests_per_pod:.1f}" for each in results))
    table.add_row("Usher's lists of Events", *(str(each.event_lists) for each in results))
    table.add_section()
    for kind, count in protected.ushers_requests.most_common(12):
        counts = plain.ushers_requests[kind], count
        table.add_row(f"  {kind}", *(f"{each / plain.pods:.1f}" for each in counts))
    Console().print(table)
    cpu_ratio = protected.cpu_seconds / plain.cpu_seconds
    max_requests = MAX_REQUESTS_PER_POD[start_seconds]
    print(f"requests per pod: {protected.requests_per_pod:.1f} (target: {max_requests})")
    print(f"CPU time: {cpu_ratio:.2f} times kubectl's (target: {MAX_CPU_RATIO})")
    time_ratio = protected.seconds / floors[1]
    print(f"duration: {time_ratio:.2f} times its floor (target: {MAX_TIME_RATIO})")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("workloads", type=int, nargs="*", default=[80], help="on the node")
    starts = list(MAX_REQUESTS_PER_POD)
    parser.add_argument("--start", type=int, choices=starts, help="only pods that start this fast")
    arguments = parser.parse_args()
    for workloads in arguments.workloads:
        for start_seconds in [arguments.start] if arguments.start else starts:
            compare(workloads, start_seconds)
    print(f"load average: {os.getloadavg()[0]:.1f}")


if __name__ == "__main__":
    main()
