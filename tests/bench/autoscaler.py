"""``make bench NAME=autoscaler``: what ``--annotate-held-nodes`` costs, and how soon it reacts.

The baseline is a controller without the flag in the same cluster. Each node lists 50 images, as a
kubelet does at most.
"""

import argparse
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from tests.bench.contenders import peak_megabytes
from tests.controller.add_ons.cluster_autoscaler.pool import DISABLED, Pool
from tests.controller.program import running
from tests.e2e.waiting import eventually
from tests.fakes.programs.cluster_autoscaler import Autoscaler
from tests.gate.scene import gated
from tools.controlplane import Mode

_HELD = [f"held-{number}" for number in range(12)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("nodes", type=int, nargs="?", default=5000)
    count = parser.parse_args().nodes
    with gated(Mode.CRD_1_30) as (cluster, _), tempfile.TemporaryDirectory() as folder:
        pool = Pool(cluster)
        pool.add_policy("job")
        for name in _HELD:
            pool.add_node(name)
            pool.add_pod(name, name, "job")
        pool.wait_for_pods()
        with ThreadPoolExecutor(4) as threads:
            nodes = map(_node, range(count - len(_HELD)))
            list(threads.map(lambda node: pool.call("POST", "/api/v1/nodes", node), nodes))
        flags = ("--log-level=info", "--no-leader-elect")
        with running(cluster, Path(folder), *flags, identity="admin") as controller:
            eventually(lambda: controller.ask("/readyz")[0] == 200, "the controller is ready")
            baseline = peak_megabytes(controller.pid)
        flags += ("--annotate-held-nodes",)
        with running(cluster, Path(folder), *flags, identity="admin") as controller:
            for name in _HELD:
                pool.wait_until_protected(name)
                Autoscaler(pool, name).drain(name)
            pool.wait_for_annotations(_HELD)
            slowest = 0.0
            for name in _HELD:
                pool.patch(pool.path("pods", name, "status"), {"status": {"phase": "Succeeded"}})
                began = time.monotonic()
                eventually(partial(_is_released, pool, name), "the annotation is removed")
                slowest = max(slowest, time.monotonic() - began)
            added = peak_megabytes(controller.pid) - baseline
    print(f"{count} nodes add {added:.0f} MiB to the controller's peak of {baseline:.0f}")
    print(f"a node loses its annotation at most {slowest:.1f} s after its hold ends")


def _is_released(pool: Pool, name: str) -> bool:
    metadata = pool.call("GET", f"/api/v1/nodes/{pool.real(name)}").body["metadata"]
    return DISABLED not in metadata.get("annotations", {})


def _node(number: int) -> dict[str, object]:
    images = [
        {"names": [f"acme.example/app-{n}@sha256:{n:064}", f"acme.example/app-{n}:1"]}
        for n in range(50)
    ]
    labels = {f"acme.example/label-{n}": str(number) for n in range(20)}
    return {
        "metadata": {"name": f"node-{number}", "labels": labels},
        "status": {"images": images, "conditions": [{"type": "Ready", "status": "True"}]},
    }


if __name__ == "__main__":
    main()
