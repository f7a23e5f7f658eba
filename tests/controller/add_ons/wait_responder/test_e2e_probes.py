"""The controller probes held pods on a real API server. Their endpoints are local test servers.

The controller runs in the test's process, so that every pod's address can be the loopback.
"""

import asyncio
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from datetime import timedelta

import pytest
from aiohttp import web

from cluster.client import Cluster
from cluster.connection.kubeconfig import find_kubeconfig
from cluster.event import EventLevel
from controller.add_ons.wait_responder import http_probe, prober
from controller.app import Controller
from controller.metrics import Metrics
from controller.settings import Settings
from rules.rule_parts.installation import WITHOUT_CHART
from tests.chart.registration import request_for
from tests.e2e.times import now
from tests.e2e.waiting import eventually, eventually_reach
from tests.gate.scene import Node, gated
from tests.gate.tools import KubectlDrain
from tests.wait.scene import (
    BUSY,
    age_hold,
    apply,
    busy_runner,
    cordon,
    hold_status,
    is_running,
    met_times,
    policy_for,
    wait_for_denial,
)
from tools.controlplane import Mode

pytestmark = pytest.mark.e2e

UNTIL = {"atMost": "30m", "until": {"httpGet": {"port": "admin", "path": "/safe-to-evict"}}}
HANGING = 500


@pytest.fixture(scope="module")
def cluster():
    with gated(Mode.CRD_1_30) as (cluster, webhook), webhook.replica("--wait-probes") as replica:
        webhook.route_gate_to(replica)
        yield cluster


@pytest.fixture(autouse=True)
def loopback(monkeypatch):
    monkeypatch.setattr(http_probe, "_pod_address", lambda _: "127.0.0.1")


@asynccontextmanager
async def probing_controller(cluster):
    kubeconfig = find_kubeconfig(cluster.plane.kubeconfig(), "", {})
    settings = Settings(
        kubeconfig,
        "test",
        None,
        events=EventLevel.NONE,
        installation=replace(WITHOUT_CHART, probes=True),
    )
    async with Cluster(kubeconfig, "usher-controller") as client:
        task = asyncio.create_task(Controller(client, settings, Metrics()).watch_and_reconcile())
        try:
            yield
        finally:
            task.cancel()
            with suppress(asyncio.CancelledError):
                await task


def create_member(node, name, port, owner=None):
    containers = [{"name": "c", "image": "c", "ports": [{"name": "admin", "containerPort": port}]}]
    metadata = {"name": name}
    if owner:
        reference = {"apiVersion": "v1", "kind": "ConfigMap", "controller": True}
        metadata["ownerReferences"] = [reference | {key: owner[key] for key in ("name", "uid")}]
    pod = {"metadata": metadata, "spec": {"nodeName": node.name, "containers": containers}}
    return node.call("POST", node.path("pods"), pod).body


def wait_until_all_run(node):
    pending = f"{node.path('pods')}?limit=1&fieldSelector=status.phase!=Running"
    eventually(lambda: not node.call("GET", pending).body["items"], "all pods run")


def wait_an_hour_for_a_window(node, pods, drain):
    """The window's policy holds the pods for longer than the probe's ``atMost``."""
    wait_for_denial(drain, "until a maintenance window opens")
    for pod in pods:
        age_hold(node, pod, only_clocks=True, hours=1)
    apply(node, window_policy(node, opens_in=timedelta(minutes=-1)))


def window_policy(node, opens_in):
    window = {"from": f"{now() + opens_in:%H:%M}", "for": "1h"}
    return policy_for(node, {"atMost": "24h", "windows": [window]}, cluster_wide=True)


@pytest.mark.parametrize("has_window", [False, True], ids=["alone", "after-a-window"])
async def test_drain_waits_for_a_passing_probe_of_each_pod(
    cluster, aiohttp_server, tmp_path, has_window
):
    node, pods, is_caught_up = Node(cluster), [], asyncio.Event()

    async def answer(_):
        running = await asyncio.to_thread(lambda: [is_running(node, pod) for pod in pods])
        return web.Response(status=200 if is_caught_up.is_set() and all(running) else 503)

    def problem(pod):
        return hold_status(node, pod).get("probeProblem")

    def scenario(port):
        owner = node.call("POST", node.path("configmaps"), {"metadata": {"name": "db"}}).body
        pods.extend(create_member(node, f"db-{n}", port, owner["metadata"]) for n in range(2))
        wait_until_all_run(node)
        apply(node, policy_for(node, UNTIL))
        if has_window:
            apply(node, window_policy(node, opens_in=timedelta(hours=3)))
        words = "maintenance window" if has_window else "no recent"
        eventually(lambda: words in node.evict("db-0").message, "the gate holds the pod")
        drain = KubectlDrain(node, tmp_path)
        if has_window:
            wait_an_hour_for_a_window(node, pods, drain)
        wait_for_denial(drain, "on port admin answers 200 (it answered 503)")
        is_caught_up.set()
        eventually(lambda: not all(is_running(node, pod) for pod in pods), "one pod is evicted")
        (left,) = (pod for pod in pods if is_running(node, pod))
        create_member(node, "db-2", port, owner["metadata"])
        eventually(lambda: problem(left) == "it answered 503", "the other pod is asked again")
        assert is_running(node, left)
        pods[:] = [left]
        drain.wait()

    app = web.Application()
    app.router.add_get("/safe-to-evict", answer)
    server = await aiohttp_server(app)
    async with probing_controller(cluster):
        await asyncio.to_thread(scenario, server.port)


def called_once(node, pod):
    name = pod["metadata"]["name"]
    eventually(lambda: node.evict(name, "?dryRun=All").code == 429, "the policy is in effect")
    assert node.evict(name).code == 429
    eventually(lambda: hold_status(node, pod), "the call is recorded")


def test_gate_resets_the_clock_after_two_hours_without_a_call_even_with_no_controller(cluster):
    """The control's second call comes after 100 minutes, and its clock has run out."""
    runners = [busy_runner(cluster, BUSY | {"atMost": "30m"}) for _ in range(2)]
    for (node, pod), minutes in zip(runners, (3 * 24 * 60, 100), strict=True):
        cordon(node)
        called_once(node, pod)
        age_hold(node, pod, minutes=minutes)
    (node, _), (control, _) = runners
    eventually(lambda: control.evict("runner").ok, "the gate has seen both records")
    assert node.evict("runner").code == 429


async def test_http_probe_that_passes_for_a_minute_resets_an_expired_clock(cluster, aiohttp_server):
    """The control's endpoint always answers 503. Both clocks run out before the probe passes."""
    answers = {"called": 503, "control": 503}
    node, wait = Node(cluster), UNTIL | {"atMost": "5m"}

    async def serve(name):
        async def answer(_):
            return web.Response(status=answers[name])

        app = web.Application()
        app.router.add_get("/safe-to-evict", answer)
        return (await aiohttp_server(app)).port

    def scenario(ports):
        pod, control = pods = [create_member(node, name, port) for name, port in ports.items()]
        wait_until_all_run(node)
        apply(node, policy_for(node, wait))
        for each in pods:
            called_once(node, each)
        for each in pods:
            eventually(lambda each=each: not met_times(node, each), "the endpoint has said no")
            age_hold(node, each, minutes=6)
        answers["called"] = 200
        eventually(lambda: met_times(node, pod), "the endpoint has said yes")
        age_hold(node, pod, minutes=1)
        eventually(lambda: not hold_start_of_probe(node, pod), "the clock is reset")
        answers["called"] = 503
        eventually(lambda: node.evict("called", "?dryRun=All").code == 429, "the yes has lapsed")
        assert node.evict("called").code == 429
        assert hold_start_of_probe(node, control)
        assert node.evict("control").code == 201

    ports = {name: await serve(name) for name in answers}
    async with probing_controller(cluster):
        await asyncio.to_thread(scenario, ports)


def hold_start_of_probe(node, pod):
    return hold_status(node, pod).get("clocks", {}).get("attemptTime")


@pytest.mark.exhaustive  # a stress test with 500 pods
async def test_hanging_endpoints_delay_no_other_eviction(cluster, monkeypatch):
    monkeypatch.setattr(http_probe, "TIMEOUT_SECONDS", 3600)
    node, other, connections = Node(cluster), Node(cluster), []

    def request(target, pod):
        name, uid = pod["metadata"]["name"], pod["metadata"]["uid"]
        assert cluster.api("POST", target.path("evictionrequests"), request_for(name, name, uid)).ok

    def hold_pods(port):
        apply(node, policy_for(node, UNTIL))
        pods = [create_member(node, f"db-{n}", port) for n in range(HANGING)]
        wait_until_all_run(node)
        for pod in pods:
            request(node, pod)

    def evict_another_pod():
        eventually_reach(HANGING, lambda: len(node.list("evictions")), "all pods are requested")
        eventually_reach(prober.MAX_CONCURRENT, lambda: len(connections), "the probes hang")
        request(other, other.run_pod("web"))
        other.wait_until_gone("pods", "web")
        assert len(connections) == prober.MAX_CONCURRENT
        assert len(node.list("pods")) == HANGING

    server = await asyncio.start_server(
        lambda _, writer: connections.append(writer), "127.0.0.1", 0
    )
    try:
        await asyncio.to_thread(hold_pods, server.sockets[0].getsockname()[1])
        async with probing_controller(cluster):
            await asyncio.to_thread(evict_another_pod)
    finally:
        server.close()
        for writer in connections:
            writer.close()
