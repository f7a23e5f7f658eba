"""``make bench NAME=footprint``: the kubelet's figures for the chart's idle pods."""

import argparse
import json
import tempfile
import time
from datetime import datetime

from rich.console import Console
from rich.table import Table

from tests.nodes.cluster import SYSTEM, Cluster

_CASES = {
    "default": {},
    "surge": {"surge.enabled": True, "registration.pods.policies": True},
}
_SETTLE_SECONDS = 20
"""The kubelet's statistics are up to 15 seconds old, and must not include a pod's start."""


def _statistics(cluster):
    """Return the statistics of each pod and each of its containers, by pod and column."""
    found = {}
    for node in cluster.nodes:
        summary = cluster.kubectl("get", "--raw", f"/api/v1/nodes/{node}/proxy/stats/summary")
        for pod in json.loads(summary)["pods"]:
            if pod["podRef"]["namespace"] == SYSTEM:
                containers = {each["name"]: each for each in pod["containers"] or ()}
                found[pod["podRef"]["name"]] = {"pod": pod} | containers
    return found


def _cell(first, last):
    began, ended = (datetime.fromisoformat(each["cpu"]["time"]) for each in (first, last))
    nanoseconds = last["cpu"]["usageCoreNanoSeconds"] - first["cpu"]["usageCoreNanoSeconds"]
    millicores = nanoseconds / 1e6 / (ended - began).total_seconds()
    return f"{last['memory']['workingSetBytes'] / 2**20:.1f} {millicores:4.1f}m"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=120, help="per case (default: %(default)s)")
    seconds = parser.parse_args().seconds
    columns = ("pod", "webhook", "controller", "certs")
    table = Table("values", "role", *columns, title="Working set (MiB) and CPU", box=None)
    with tempfile.TemporaryDirectory() as home:
        cluster = Cluster(home)
        for case, values in _CASES.items():
            cluster.install(values)
            leader = cluster.leader(SYSTEM, "usher-controller")["metadata"]["name"]
            time.sleep(_SETTLE_SECONDS)
            first = _statistics(cluster)
            time.sleep(seconds)
            last = _statistics(cluster)
            for pod in (each["metadata"]["name"] for each in cluster.pods(SYSTEM)):
                cells = (_cell(first[pod][each], last[pod][each]) for each in columns)
                table.add_row(case, "leader" if pod == leader else "standby", *cells)
        cluster.helm("uninstall", "usher")
    Console().print(table)


if __name__ == "__main__":
    main()
