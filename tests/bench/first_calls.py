"""``make bench NAME=gate``, second part: first calls for protected pods, paced and in a burst.

A pod's first call has no EvictionHold yet, so the pod is evicted if that call times out. Each
checkout's chart supplies the gate's registration and the webhook's arguments. One replica takes all
calls. Checkouts take turns on one real API server, so compare them only within one run.
"""

import argparse
import asyncio
import base64
import re
import ssl
import statistics
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, chdir, contextmanager
from pathlib import Path
from typing import Final, NamedTuple
from unittest.mock import patch

import aiohttp
from rich.console import Console
from rich.table import Table

from rules.model.policies import POLICY_API_VERSION
from tests.bench.contenders import processor_seconds
from tests.bench.gate import Drain
from tests.chart.registration import grant
from tests.controller.program import DRAINER, Users
from tests.controller.rights import CONTROLLER
from tests.e2e import rbac
from tests.e2e.cluster import Cluster, running_cluster
from tests.e2e.usher import Usher, running_usher
from tests.e2e.waiting import eventually, eventually_reach
from tools.controlplane import Mode
from tools.controlplane.process import ChildProcess
from tools.generate.rendering import Rendered, render

_PODS_PER_NODE: Final = 100
_PACED_PODS: Final = 250
"""One full node. Drain spreads their calls over five seconds."""
_SECRET: Final = "0" * 32
_REGISTRATION: Final = "/apis/admissionregistration.k8s.io/v1"
_GATE_KINDS: Final = {
    "MutatingWebhookConfiguration": "mutatingwebhookconfigurations",
    "ValidatingWebhookConfiguration": "validatingwebhookconfigurations",
    "ValidatingAdmissionPolicy": "validatingadmissionpolicies",
    "ValidatingAdmissionPolicyBinding": "validatingadmissionpolicybindings",
}
_LOCAL_FLAGS: Final = ("--port=", "--health-port=", "--tls-cert=", "--tls-key=")
_FAILED_OPEN: Final = re.compile(
    r"^apiserver_admission_webhook_fail_open_count\S* (\d+)", re.MULTILINE
)

_progress: Final = Console(stderr=True)


class Figures(NamedTuple):
    unprotected_ms: float
    """The median latency of a dry run for an unprotected pod."""
    paced_cpu_ms: float
    """The webhook's CPU time for a first call, including its EvictionHold and its Event."""
    burst_cpu_ms: float
    """The same in the burst, where not every call is recorded."""
    burst_seconds: float
    recorded: int
    timeouts: int
    evicted: int


class ProtectedPods(Users):
    """A namespace with running pods that a policy holds, on cordoned nodes."""

    def __init__(self, cluster: Cluster, count: int, *, is_protected: bool = True) -> None:
        super().__init__(cluster)
        self.names = [f"job-{number}" for number in range(count)]
        self._custom = f"/apis/{POLICY_API_VERSION}/namespaces/{self.namespace}"
        for number in range(0, count, _PODS_PER_NODE):
            node = {"metadata": {"name": self._node(number)}, "spec": {"unschedulable": True}}
            self.call("POST", "/api/v1/nodes", node)
        if is_protected:
            policy = {
                "apiVersion": POLICY_API_VERSION,
                "kind": "ResponderPolicy",
                "metadata": {"name": "jobs"},
                "spec": {"podSelector": {}, "wait": {"atMost": "4h"}},
            }
            self.call("POST", f"{self._custom}/responderpolicies", policy)
        self.reset()

    def _node(self, number: int) -> str:
        return f"{self.namespace}-{number // _PODS_PER_NODE}"

    def running(self) -> set[str]:
        pods = (each["metadata"] for each in self.list("pods"))
        return {pod["name"] for pod in pods if "deletionTimestamp" not in pod}

    def count_holds(self) -> int:
        return len(self.call("GET", f"{self._custom}/evictionholds").body["items"])

    def reset(self) -> None:
        """Delete the EvictionHolds and replace the evicted pods, so that every call is a first."""
        self.call("DELETE", f"{self._custom}/evictionholds")
        running = self.running()
        missing = [number for number, name in enumerate(self.names) if name not in running]
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(self._run_pod, missing))

    def _run_pod(self, number: int) -> None:
        name = self.names[number]
        self.cluster.api("DELETE", f"{self.path('pods', name)}?gracePeriodSeconds=0")
        self.create_pod(name, node=self._node(number))
        self.patch(self.path("pods", name, "status"), {"status": {"phase": "Running"}})


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("checkouts", type=Path, nargs="*", help="others to compare with")
    parser.add_argument("--calls", type=int, default=1000, help="first calls in the burst")
    parser.add_argument("--busy", type=int, default=12, help="programs that compete with the burst")
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    checkouts = [Path.cwd(), *(each.resolve() for each in options.checkouts)]
    runs: dict[Path, list[Figures]] = {checkout: [] for checkout in checkouts}
    with running_cluster(Mode.CRD) as cluster:
        grant(cluster, {})
        rbac.grant_everywhere(cluster, DRAINER, rbac.EVICT)
        _progress.print("creating pods")
        unprotected = ProtectedPods(cluster, _PACED_PODS, is_protected=False)
        paced, burst = ProtectedPods(cluster, _PACED_PODS), ProtectedPods(cluster, options.calls)
        for _ in range(options.rounds):
            for checkout in checkouts:
                with _gate(paced, checkout) as usher:
                    figures = Figures(
                        _median_latency_ms(unprotected),
                        _paced_cpu_ms(paced, usher),
                        *_measure_burst(burst, usher, options.busy),
                    )
                _progress.print(checkout.name, figures)
                runs[checkout].append(figures)
                paced.reset()
                burst.reset()
    _report(runs)
    if any(run.evicted for run in runs[checkouts[0]]):
        sys.exit("protected pods were evicted")


def _render(checkout: Path, port: int) -> Rendered:
    values = {
        "webhook": {"url": f"https://localhost:{port}"},
        "registration": {"gate": {"secret": _SECRET}},
        "serviceAccount": {"name": CONTROLLER.rpartition(":")[2]},
    }
    with patch("tools.generate.rendering.CHART", checkout / "charts/usher"):
        return render(values)


@contextmanager
def _gate(pods: ProtectedPods, checkout: Path) -> Iterator[Usher]:
    """Run the webhook of ``checkout``, and register its gate as its chart does by default."""
    cluster = pods.cluster
    (deployment,) = _render(checkout, 1).all("Deployment")
    _, *arguments = deployment["spec"]["template"]["spec"]["containers"][0]["args"]
    flags = [each for each in arguments if not each.startswith(_LOCAL_FLAGS)]
    flags += ["--kubeconfig", str(cluster.plane.kubeconfig(CONTROLLER))]
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        with (
            chdir(checkout),
            patch("tests.e2e.usher.UsherProcess", ChildProcess),
            patch.dict("os.environ", USHER_GATE_SECRET=_SECRET),
        ):
            usher = stack.enter_context(running_usher(folder, *flags))
        bundle = base64.b64encode(usher.authority.pem_key_pair.certificate).decode()
        for each in _render(checkout, usher.port).objects:
            if each["kind"] in _GATE_KINDS and each["metadata"]["name"] == "usher-gate":
                for hook in each.get("webhooks", ()):
                    hook["clientConfig"]["caBundle"] = bundle
                path = f"{_REGISTRATION}/{_GATE_KINDS[each['kind']]}"
                pods.call("POST", path, each)
                stack.callback(pods.call, "DELETE", f"{path}/usher-gate")
        name = pods.names[0]
        dry_run = f"{pods.path('pods', name, 'eviction')}?dryRun=All"

        def is_held() -> bool:
            answer = cluster.api("POST", dry_run, {"metadata": {"name": name}})
            return "start.gate.usher.dev" in answer.message

        eventually(is_held, "the gate is in effect")
        yield usher


def _median_latency_ms(pods: ProtectedPods) -> float:
    drain = Drain(pods, pods.names, {"dryRun": ["All"]})
    latencies = drain.send_calls(10)
    assert drain.codes == {201}, drain.codes
    return 1000 * statistics.median(latencies)


def _paced_cpu_ms(pods: ProtectedPods, usher: Usher) -> float:
    before = processor_seconds(usher.pid)
    drain = Drain(pods, pods.names, {})
    calls = len(drain.send_calls(5))
    assert drain.codes == {429}, drain.codes
    _wait_until_idle(usher)
    eventually_reach(min(calls, len(pods.names)), pods.count_holds, "every call is recorded")
    return 1000 * (processor_seconds(usher.pid) - before) / calls


def _measure_burst(
    pods: ProtectedPods, usher: Usher, busy: int
) -> tuple[float, float, int, int, int]:
    timeouts, before = _count_timeouts(pods.cluster), processor_seconds(usher.pid)
    seconds = asyncio.run(_burst(pods, busy))
    _wait_until_idle(usher)
    cpu_ms = 1000 * (processor_seconds(usher.pid) - before) / len(pods.names)
    evicted = len(pods.names) - len(pods.running())
    return cpu_ms, seconds, pods.count_holds(), _count_timeouts(pods.cluster) - timeouts, evicted


async def _burst(pods: ProtectedPods, busy: int) -> float:
    """Call for all pods at once, as an administrator, whom the API server does not throttle."""
    plane = pods.cluster.plane
    connector = aiohttp.TCPConnector(
        limit=0, ssl=ssl.create_default_context(cafile=plane.ca_file), keepalive_timeout=60
    )
    headers = {"Authorization": f"Bearer {plane.token()}"}
    async with aiohttp.ClientSession(plane.url, headers=headers, connector=connector) as session:

        async def connect() -> None:
            async with session.get("/version") as answer:
                await answer.read()

        async def evict(name: str) -> str:
            path = pods.path("pods", name, "eviction")
            try:
                async with session.post(path, json={"metadata": {"name": name}}) as answer:
                    await answer.read()
                    return str(answer.status)
            except aiohttp.ClientError:  # the API server's own timeout
                return "no answer"

        await asyncio.gather(*(connect() for _ in pods.names))
        with _busy_programs(busy):
            began = time.monotonic()
            codes = await asyncio.gather(*map(evict, pods.names))
            seconds = time.monotonic() - began
    _progress.print("the burst's HTTP status codes:", dict(Counter(codes)))
    return seconds


@contextmanager
def _busy_programs(count: int) -> Iterator[None]:
    """Run busy loops, each in its own session so that it gets as much CPU time as a server."""
    spin = "import time\nend = time.monotonic() + 120\nwhile time.monotonic() < end: pass"
    with ExitStack() as stack:
        for _ in range(count):
            program = subprocess.Popen([sys.executable, "-c", spin], start_new_session=True)
            stack.enter_context(program)
            stack.callback(program.kill)
        yield


def _wait_until_idle(usher: Usher) -> None:
    """Wait for the writes that continue after their calls were answered."""
    before = 0.0
    while (used := processor_seconds(usher.pid)) - before > 0.015:
        before = used
        time.sleep(1)


def _count_timeouts(cluster: Cluster) -> int:
    _, metrics = cluster.plane.request("GET", "/metrics")
    return sum(map(int, _FAILED_OPEN.findall(metrics)))


def _report(runs: dict[Path, list[Figures]]) -> None:
    """Print each figure of each round."""
    table = Table("", *(checkout.name for checkout in runs))
    for field in Figures._fields:
        cells = (
            ", ".join(f"{round(getattr(figures, field), 1):g}" for figures in rounds)
            for rounds in runs.values()
        )
        table.add_row(field.replace("_", " "), *cells)
    Console().print(table)


if __name__ == "__main__":
    main()
