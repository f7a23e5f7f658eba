"""``make bench NAME=wait``: memory and writes while a policy holds many pods.

Half of the pods are held by explicit requests, and half by the gate, unless ``--called`` says
otherwise. The baseline is the same processes with the same pods, before any eviction.
"""

import argparse
import re
import tempfile
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Final

from rules.model.policies import POLICY_API_VERSION
from tests.bench.contenders import peak_megabytes, processor_seconds
from tests.chart.registration import registered, request_for
from tests.controller.program import Users, running
from tests.controller.rights import CONTROLLER
from tests.e2e.api import Object
from tests.e2e.cluster import Cluster, running_cluster
from tests.e2e.usher import running_usher
from tests.gate.scene import CONFIGURATIONS
from tools.controlplane import Mode

_HEARTBEAT_CYCLE_SECONDS: Final = 630
_PODS_PER_NODE: Final = 100
_ROUNDS: Final = 6
"""Rounds of retries per heartbeat cycle.

kubectl retries more often, which costs reads but no more writes.
"""
_WRITE_COUNT: Final = re.compile(
    r'^apiserver_request_total\{(?=.*,resource="eviction)'
    r'(?=.*verb="(?:POST|PUT|PATCH|APPLY)").* (\S+)$',
    re.MULTILINE,
)
_POLICY: Final = {
    "apiVersion": POLICY_API_VERSION,
    "kind": "ClusterResponderPolicy",
    "metadata": {"name": "all"},
    "spec": {"podSelector": {}, "wait": {"atMost": "4h"}},
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pods", type=int, nargs="?", default=5000)
    parser.add_argument("--called", type=float, default=0.5, help="the share that the gate holds")
    options = parser.parse_args()
    count = options.pods
    with (
        running_cluster(Mode.NATIVE) as cluster,
        tempfile.TemporaryDirectory() as folder,
        ThreadPoolExecutor(4) as pool,
    ):
        nodes = [f"node-{number}" for number in range(count // _PODS_PER_NODE + 1)]
        cluster.plane.start_kubelet(*nodes)
        users = Users(cluster)
        users.call("POST", f"/apis/{POLICY_API_VERSION}/clusterresponderpolicies", _POLICY)
        pods = list(
            pool.map(
                lambda n: users.create_pod(f"job-{n}", node=nodes[n // _PODS_PER_NODE]),
                range(count),
            )
        )
        split = round(count * options.called)
        called, requested = pods[:split], pods[split:]
        pending = f"{users.path('pods')}?limit=1&fieldSelector=status.phase!=Running"
        _wait_until(lambda: not users.call("GET", pending).body["items"])
        flags = ("--kubeconfig", str(cluster.plane.kubeconfig()), "--controllers", CONTROLLER)
        with (
            running(cluster, Path(folder), "--no-leader-elect", "--log-level=info") as controller,
            running_usher(Path(folder), *flags) as webhook,
        ):
            _wait_until(lambda: controller.ask("/readyz")[0] == 200)
            pids = {"controller": controller.pid, "webhook": webhook.pid}
            baselines = {name: peak_megabytes(pid) for name, pid in pids.items()}
            list(pool.map(lambda pod: _request(users, pod), requested))
            with registered(cluster, webhook):
                _raise_gate_timeout(users)
                _wait_until(lambda: _evict(users, pods[0], "?dryRun=All") == 429)

                def retry() -> None:
                    codes = Counter(pool.map(lambda pod: _evict(users, pod), called))
                    assert set(codes) <= {429}, codes

                retry()
                waiting = "usher_controller_waiting_pods"
                _wait_until(lambda: controller.metric(waiting) == len(requested))
                _wait_until(lambda: controller.metric("usher_controller_queue_depth") == 0)
                retry()
                assert webhook.metric("usher_webhook_gate_waiting_pods") == len(called)
                for name, pid in pids.items():
                    added = peak_megabytes(pid) - baselines[name]
                    print(f"{count} pods add {added:.0f} MiB to the {name}'s {baselines[name]:.0f}")
                rate, cores = _measure(cluster, controller.pid, retry)
    print(f"{rate * 300 / count:.2f} writes per pod in five minutes; controller: {cores:.3f} cores")


def _raise_gate_timeout(users: Users) -> None:
    """This registration lacks the chart's admission policy, so a timeout would evict a pod."""
    patch = {"webhooks": [{"name": "gate.usher.dev", "timeoutSeconds": 30}]}
    kind = "application/strategic-merge-patch+json"
    users.call("PATCH", f"{CONFIGURATIONS}/usher-gate", patch, content_type=kind)


def _measure(cluster: Cluster, pid: int, retry: Callable[[], None]) -> tuple[float, float]:
    """Return the writes and the controller's CPU seconds, per second."""
    writes, cpu, began = _writes(cluster), processor_seconds(pid), time.monotonic()
    for number in range(1, _ROUNDS + 1):
        due = began + number * _HEARTBEAT_CYCLE_SECONDS / _ROUNDS
        time.sleep(max(0, due - time.monotonic()))
        retry()
    elapsed = time.monotonic() - began
    return (_writes(cluster) - writes) / elapsed, (processor_seconds(pid) - cpu) / elapsed


def _writes(cluster: Cluster) -> float:
    """How often Evictions, EvictionRequests and EvictionHolds have been written."""
    return sum(map(float, _WRITE_COUNT.findall(cluster.plane.request("GET", "/metrics")[1])))


def _evict(users: Users, pod: Object, query: str = "") -> int:
    name = pod["metadata"]["name"]
    path = users.path("pods", name, "eviction") + query
    return users.cluster.api("POST", path, {"metadata": {"name": name}}).code


def _request(users: Users, pod: Object) -> None:
    name, uid = pod["metadata"]["name"], pod["metadata"]["uid"]
    users.call("POST", users.path("evictionrequests"), request_for(name, name, uid))


def _wait_until(condition: Callable[[], bool]) -> None:
    for _ in range(360):
        time.sleep(5)
        if condition():
            return
    raise TimeoutError("the cluster did not settle in 30 minutes")


if __name__ == "__main__":
    main()
