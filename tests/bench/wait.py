"""``make bench-wait``: the controller's memory and writes while a policy holds many pods.

The baseline is the same controller with the same pods, before their eviction is requested.
"""

import argparse
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Final

from rules.policies import POLICY_API_VERSION, WAIT_RESPONDER
from tests.bench.contenders import peak_megabytes, processor_seconds
from tests.chart.registration import request_for
from tests.controller.program import NODE, Users, running
from tests.controlplane import Mode
from tests.e2e.api import Object
from tests.e2e.cluster import running_cluster

_HEARTBEAT_CYCLE_SECONDS: Final = 630
_WRITES: Final = "usher_controller_writes_total"
_POLICY: Final = {
    "apiVersion": POLICY_API_VERSION,
    "kind": "ClusterResponderPolicy",
    "metadata": {"name": "all"},
    "spec": {"podSelector": {}, "wait": {"atMost": "4h", "while": {}}},
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pods", type=int, nargs="?", default=5000)
    count = parser.parse_args().pods
    with (
        running_cluster(Mode.NATIVE) as cluster,
        tempfile.TemporaryDirectory() as folder,
        ThreadPoolExecutor(4) as pool,
    ):
        cluster.plane.start_kubelet(NODE)
        users = Users(cluster)
        users.call("POST", f"/apis/{POLICY_API_VERSION}/clusterresponderpolicies", _POLICY)
        pods = list(pool.map(lambda n: users.create_pod(f"job-{n}", WAIT_RESPONDER), range(count)))
        pending = f"{users.path('pods')}?limit=1&fieldSelector=status.phase!=Running"
        _wait_until(lambda: not users.call("GET", pending).body["items"])
        with running(cluster, Path(folder), "--no-leader-elect", "--log-level=info") as controller:
            _wait_until(lambda: controller.ask("/readyz")[0] == 200)
            baseline = peak_megabytes(controller.pid)
            list(pool.map(lambda pod: _request(users, pod), pods))
            _wait_until(lambda: controller.metric("usher_controller_waiting_pods") == count)
            _wait_until(lambda: controller.metric("usher_controller_queue_depth") == 0)
            writes, cpu = controller.metric(_WRITES), processor_seconds(controller.pid)
            time.sleep(_HEARTBEAT_CYCLE_SECONDS)
            rate = (controller.metric(_WRITES) - writes) / count / _HEARTBEAT_CYCLE_SECONDS
            cores = (processor_seconds(controller.pid) - cpu) / _HEARTBEAT_CYCLE_SECONDS
            added = peak_megabytes(controller.pid) - baseline
    print(f"{count} waiting pods add {added:.0f} MiB to {baseline:.0f} MiB")
    print(f"{rate * 300:.2f} writes per pod in five minutes; {cores:.3f} cores")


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
