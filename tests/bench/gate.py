"""``make bench NAME=gate``: what the gate costs while nodes are drained.

The benchmark calls ``pods/eviction`` for every pod every 5 seconds, as kubectl drain does, on a
real API server. It first sends dry runs for pods without responders, alternately with and without
the gate. It then sends real calls for pods whose responders are active. It prints a table and
writes build/bench-gate.json.
"""

import argparse
import base64
import json
import os
import platform
import re
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any, Final

from rich.console import Console
from rich.table import Table

from tests.bench.contenders import processor_seconds
from tests.chart.registration import registered
from tests.controller.program import DRAINER, Users, running, states
from tests.controller.rights import CONTROLLER
from tests.e2e import rbac
from tests.e2e.api import Object
from tests.e2e.cluster import Cluster, running_cluster
from tests.e2e.usher import Usher, running_usher
from tests.e2e.waiting import eventually, eventually_reach
from tools.controlplane import Mode, binary_path

OUTPUT: Final = Path("build/bench-gate.json")
_PERIOD_SECONDS: Final = 5
"""kubectl drain's retry interval (k8s.io/kubectl, pkg/drain/drain.go)."""
_RESPONDERS: Final = ("db.acme.io/failover", "mesh.example.com/drain")
_CLIENTS: Final = 6
_CORES: Final = os.cpu_count() or 1
_NANOSECONDS: Final = 1e9
"""Nanoseconds per second."""
_MIN_IDLE_SHARE: Final = 0.15
"""The idle CPU share below which the gate's added latency cannot be measured.

Below it, calls mostly wait for a CPU. The threshold is our own choice.
"""
_DRY_RUN: Final = {"dryRun": ["All"]}
_progress: Final = Console(stderr=True)


@dataclass(frozen=True)
class Figures:
    """The results of one run of calls."""

    case: str
    calls: float
    """Answered calls per second."""
    p50: float
    """The median latency, in milliseconds."""
    p99: float
    idle: float
    """The idle share of all CPUs."""
    requests: float = 0
    """The gate's requests to the API server, per second."""
    processor: float = 0
    """The webhook's CPU usage, as a share of one core."""


class Drain:
    """Calls ``pods/eviction`` for each of the given pods, spread evenly over each period.

    vegeta keeps a constant rate however slow the responses are, as many concurrent drains do.
    """

    def __init__(self, users: Users, pods: list[str], options: Mapping[str, Any]) -> None:
        self.plane = users.cluster.plane
        self._rate = f"{len(pods)}/{_PERIOD_SECONDS}s"
        self._targets = "".join(
            json.dumps(
                {
                    "method": "POST",
                    "url": self.plane.url + users.path("pods", pod, "eviction"),
                    "body": _base64({"metadata": {"name": pod}, "deleteOptions": options}),
                }
            )
            + "\n"  # vegeta drops a line that has no newline
            for pod in pods
        )
        self.codes: set[int] = set()

    def send_calls(self, seconds: float) -> list[float]:
        """Send calls for ``seconds``, and return the latency of each.

        Calls that the API server throttled are left out. Their responses have a Retry-After header.
        """
        program = binary_path("vegeta")
        attack = [
            str(program), "attack", "-format", "json", "-max-body", "0",
            "-rate", self._rate, "-duration", f"{seconds}s",
            "-root-certs", str(self.plane.ca_file),
            "-header", "Content-Type: application/json",
            "-header", f"Authorization: Bearer {self.plane.token(DRAINER)}",
        ]  # fmt: skip
        results = subprocess.run(
            attack, input=self._targets.encode(), stdout=subprocess.PIPE, check=True
        ).stdout
        lines = subprocess.run(
            [program, "encode"], input=results, stdout=subprocess.PIPE, check=True
        ).stdout.splitlines()
        answers = [
            answer
            for answer in map(json.loads, lines)
            if "Retry-After" not in (answer["headers"] or ())
        ]
        self.codes |= {answer["code"] for answer in answers}
        return [answer["latency"] / _NANOSECONDS for answer in answers]


def _base64(document: Mapping[str, Any]) -> str:
    return base64.b64encode(json.dumps(document).encode()).decode()


def main() -> None:
    """Measure, and report."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--nodes", type=int, default=3)
    parser.add_argument("--pods", type=int, default=250, help="on each node")
    parser.add_argument("--seconds", type=float, default=30, help="of calls in one run")
    parser.add_argument("--rounds", type=int, default=3, help="runs with and without the gate")
    options = parser.parse_args()
    with running_cluster(Mode.CRD) as cluster:
        # The webhook and the controller share one account, as in the chart, so the webhook does
        # not review its own requests.
        rbac.grant_everywhere(cluster, CONTROLLER, *rbac.ASK, *rbac.CHECK_PODS)
        rbac.grant_everywhere(cluster, DRAINER, rbac.EVICT)
        runs = list(_runs(cluster, options))
    machine = {"cores": _CORES, "python": platform.python_version()}
    added = runs[1].p50 / runs[0].p50 - 1
    document = {"machine": machine, "added": added, "runs": [asdict(each) for each in runs]}
    OUTPUT.parent.mkdir(exist_ok=True)
    OUTPUT.write_text(json.dumps(document, indent=2) + "\n")
    console = Console()
    console.print(_table(runs))
    console.print(f"on {_CORES} cores, with Python {machine['python']}")
    console.print(f"The gate adds {added:.2f} times the ungated median (target: at most 1.0).")
    if runs[0].idle < _MIN_IDLE_SHARE:
        console.print(
            f"Without the gate this load left {runs[0].idle:.0%} of the machine idle: calls waited "
            "for processors, and what the gate adds can't be told. Try fewer nodes (--nodes).",
            style="yellow",
        )
    console.print(f"written to {OUTPUT}")


def _runs(cluster: Cluster, options: argparse.Namespace) -> Iterator[Figures]:
    users = Users(cluster)
    nodes = [f"node-{number}" for number in range(options.nodes)]
    for node in nodes:
        users.call(
            "POST", "/api/v1/nodes", {"metadata": {"name": node}, "spec": {"unschedulable": True}}
        )
    plain = _create(users, "web", nodes, options.pods)
    free, gated = [], []
    drain = Drain(users, plain, _DRY_RUN)
    for _ in range(options.rounds):
        free.append(_measure("no responders, without the gate", drain, options.seconds))
        with _gate(cluster) as usher:
            gated.append(_measure("no responders", drain, options.seconds, usher))
    assert drain.codes == {201}, drain.codes
    yield _median_run(free)
    yield _median_run(gated)
    waiting = _create(users, "db", nodes, options.pods, *_RESPONDERS)
    drain = Drain(users, waiting, {})
    with _gate(cluster) as usher:
        yield _measure("responders, first calls", drain, _PERIOD_SECONDS, usher)
        with tempfile.TemporaryDirectory() as folder, running(cluster, Path(folder)):

            def retry_all() -> int:
                """Retry every pod as a drain does, because a busy API server throttles calls."""
                drain.send_calls(_PERIOD_SECONDS)
                assert drain.codes == {429}, drain.codes
                return _count_active_evictions(users)

            eventually_reach(len(waiting), retry_all, "responders are at work")
        yield _measure("responders at work", drain, 2 * options.seconds, usher)
        assert drain.codes == {429}, drain.codes
        assert len(users.list("evictionrequests")) == len(waiting)


def _count_active_evictions(users: Users) -> int:
    return sum("Active" in states(eviction).values() for eviction in users.list("evictions"))


def _run_pod(users: Users, name: str, node: str, *responders: str) -> Object:
    """Create a pod and mark it Running: the gate admits Pending pods."""
    users.create_pod(name, *responders, node=node)
    return users.patch(users.path("pods", name, "status"), {"status": {"phase": "Running"}})


def _create(users: Users, name: str, nodes: list[str], number: int, *responders: str) -> list[str]:
    """Create ``number`` pods on each node, and return their names. No kubelet runs them."""
    names = [(f"{name}-{node}-{each}", node) for node in nodes for each in range(number)]
    _progress.print(f"creating {len(names)} pods")

    def create(pod: tuple[str, str]) -> Object:
        return _run_pod(users, pod[0], pod[1], *responders)

    with ThreadPoolExecutor(_CLIENTS) as pool:
        list(pool.map(create, names))
    return [pod for pod, _ in names]


@contextmanager
def _gate(cluster: Cluster) -> Iterator[Usher]:
    """Run the gate, register it as the chart does, and wait until it is in effect."""
    flags = ("--kubeconfig", str(cluster.plane.kubeconfig(CONTROLLER)))
    with (
        tempfile.TemporaryDirectory() as folder,
        running_usher(Path(folder), *flags, "--controllers", CONTROLLER) as usher,
        registered(cluster, usher),
    ):
        probe = Users(cluster)
        _run_pod(probe, "db-0", "node-0", _RESPONDERS[0])
        path = probe.path("pods", "db-0", "eviction") + "?dryRun=All"
        body = {"metadata": {"name": "db-0"}}
        eventually(lambda: cluster.api("POST", path, body).code == 429, "the gate is in effect")
        yield usher


def _measure(case: str, drain: Drain, seconds: float, usher: Usher | None = None) -> Figures:
    _progress.print(f"calling for {seconds:.0f} s: {case}")
    pid = usher.pid if usher is not None else None
    asked, worked = _requests(drain), processor_seconds(pid) if pid else 0
    began, idled = time.monotonic(), _idle_seconds()
    took = sorted(drain.send_calls(seconds))
    elapsed, idle = time.monotonic() - began, _idle_seconds() - idled
    return Figures(
        case=case,
        calls=len(took) / elapsed,
        p50=1000 * statistics.median(took),
        p99=1000 * took[int(0.99 * len(took))],
        idle=idle / elapsed / _CORES,
        requests=(_requests(drain) - asked) / elapsed if pid else 0,
        processor=(processor_seconds(pid) - worked) / elapsed if pid else 0,
    )


def _idle_seconds() -> float:
    """Return the idle time since boot, summed over all CPUs."""
    return float(Path("/proc/uptime").read_text().split()[1])  # proc_uptime(5)


def _requests(drain: Drain) -> float:
    """Count the API calls for pods, nodes and EvictionRequests. In a run, only the gate calls."""
    _, text = drain.plane.request("GET", "/metrics")
    found = re.findall(r"^apiserver_request_total\{(.*)\} (\S+)$", text, re.MULTILINE)
    ours = re.compile(
        r'(?=.*subresource="")(?=.*verb="(GET|LIST|POST|PATCH|APPLY)")'
        r'.*resource="(pods|nodes|evictionrequests)"'
    )
    return sum(float(value) for labels, value in found if ours.match(labels))


def _median_run(runs: list[Figures]) -> Figures:
    """Return the run with the median p50 latency."""
    return sorted(runs, key=lambda run: run.p50)[len(runs) // 2]


def _table(runs: list[Figures]) -> Table:
    table = Table(
        *("pods", "calls/s", "p50 ms", "p99 ms", "gate's requests/s", "webhook, cores", "idle")
    )
    for run in runs:
        table.add_row(
            run.case,
            f"{run.calls:.0f}",
            f"{run.p50:.1f}",
            f"{run.p99:.1f}",
            f"{run.requests:.0f}" if run.processor else "",
            f"{run.processor:.2f}" if run.processor else "",
            f"{run.idle:.0%}",
        )
    return table


if __name__ == "__main__":
    main()
