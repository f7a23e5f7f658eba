"""With the chart's pods running, held pods stay held through outages, upgrades and rollbacks."""

import os
import re
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from itertools import cycle
from tempfile import TemporaryDirectory
from urllib.request import ProxyHandler, build_opener

import pytest

from rules.policies import POLICY_API_VERSION, WAIT_RESPONDER
from tests.chart.cluster import RELEASE, running_cluster
from tests.chart.holds import STILL_HELD, Pods
from tests.chart.release import MERGE_PATCH, QUICK, Release, flags
from tests.chart.released import THIRD
from tests.chart.sandbox import ROOT
from tests.chart.scene import ROLES, Scene
from tests.chart.small import SMALL
from tests.controlplane import Mode
from tests.e2e.waiting import eventually, repeatedly

pytestmark = pytest.mark.e2e

# The gate's timeout and the readiness probe keep their defaults.
_QUICK_START = {name: value for name, value in QUICK.items() if "startup" in name}


@pytest.fixture(scope="module", params=[Mode.CRD_1_30, Mode.NATIVE], ids=str)
def cluster(request, tmp_path_factory):
    with running_cluster(request.param, tmp_path_factory.mktemp("held")) as cluster:
        yield cluster


@pytest.fixture
def release(cluster):
    release = Release(cluster)
    yield release
    release.clear()


@pytest.fixture
def values(cluster):
    return {**ROLES, "mode": "native"} if cluster.plane.mode is Mode.NATIVE else ROLES


def _protect_busy_pods(pods):
    policy = {
        "apiVersion": POLICY_API_VERSION,
        "kind": "ResponderPolicy",
        "metadata": {"name": "busy"},
        "spec": {
            "podSelector": {"matchLabels": {"app": "runner"}},
            "wait": {"atMost": "4h", "while": {"matchLabels": {"busy": "true"}}},
        },
    }
    path = f"/apis/{POLICY_API_VERSION}/namespaces/{pods.namespace}/responderpolicies"
    pods.cluster.call("POST", path, policy)


def _hold(pods, *names):
    """Retry evictions, as a drain does, until the gate has recorded each hold."""

    def are_held():
        waiting = sorted(set(names) - pods.held())
        assert [pods.evict(name) for name in waiting] == [429] * len(waiting), pods.answer
        return not waiting

    eventually(are_held, "the pods are held")


@contextmanager
def _frozen(cluster, *replicas):
    pids = [cluster.pid(pod["metadata"]["name"], "webhook") for pod in replicas]
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        for pid in pids:
            with suppress(ProcessLookupError):  # the liveness probe has restarted it
                os.kill(pid, signal.SIGCONT)


def _gate_calls(replica):
    url = f"http://{replica['status']['podIP']}:8080/metrics"
    with build_opener(ProxyHandler({})).open(url, timeout=60) as response:
        text = response.read().decode()
    return sum(map(float, re.findall(r"\nusher_webhook_gate_calls_total\S* (\S+)", text)))


def _wait_for_policy(pods, name):
    """API servers discover a new CRD within 30 seconds. Until then, the policy denies nothing."""
    with _frozen(pods.cluster, *pods.cluster.pods()):
        eventually(lambda: pods.try_evict(name) == 403, "the policy is in effect")
    pods.cluster.await_rollout()


def test_held_pods_stay_while_replicas_hang_or_stop(cluster, release, values):
    release.install({**values, **_QUICK_START})
    cluster.await_rollout()
    release.await_verdicts()
    scene, pods = Scene(cluster, "shop"), Pods(cluster, "shop")
    _protect_busy_pods(pods)
    databases, runners = ["db-0", "db-1"], [f"runner-{number}" for number in range(10)]
    for name in databases:
        pods.create(name, responder=True)
    for name in runners:
        pods.create(name, app="runner", busy="true")
    held = {*databases, *runners}
    scene.wait_for_gate("db-0")
    _hold(pods, *held)
    _wait_for_policy(pods, "db-0")

    with ThreadPoolExecutor(len(held)) as threads:

        def retry_all():
            codes = set(threads.map(pods.evict, held))
            assert codes <= {403, 429}
            return codes

        # API servers reuse connections, so freeze a replica that is known to get calls.
        before = {pod["metadata"]["name"]: _gate_calls(pod) for pod in cluster.pods()}
        eventually(lambda: retry_all() == {429}, "all replicas answer")
        busiest = max(cluster.pods(), key=lambda p: _gate_calls(p) - before[p["metadata"]["name"]])
        with _frozen(cluster, busiest):
            eventually(lambda: 403 in retry_all(), "a call reaches the frozen replica")
            pods.create("plain-0")
            eventually(lambda: pods.evict("plain-0") == 201, "other pods are evicted")
    assert pods.names() == held

    _scale(cluster, 0)
    pods.create("plain-1")
    code, errors = pods.drain()
    assert (code, pods.names()) == (1, held)
    assert all(f"pod {name} {STILL_HELD}" in errors for name in held)

    _scale(cluster, 1)
    scene.wait_for_gate("db-0")
    for name in runners[1:]:
        idle = {"metadata": {"labels": {"busy": "false"}}}
        path = f"/api/v1/namespaces/shop/pods/{name}"
        cluster.call("PATCH", path, idle, content_type=MERGE_PATCH)
    with ThreadPoolExecutor() as threads:
        drain = threads.submit(pods.drain, "--pod-selector=busy!=true", "--timeout=10m")
        for name in databases:
            scene.finish(scene.await_turn(name))
    assert drain.result()[0] == 0, drain.result()
    eventually(lambda: pods.held() == pods.names() == {"runner-0"}, "only the busy pod is held")

    release.uninstall()
    eventually(lambda: pods.evict("runner-0") == 201, "nothing blocks after the uninstallation")


def _scale(cluster, replicas):
    scale = ("scale", f"deployment/{RELEASE}", "-n", "usher-system", f"--replicas={replicas}")
    cluster.plane.kubectl(*scale, check=True)
    cluster.await_rollout()


@pytest.fixture(scope="module")
def released_source():
    """The source of 72d18a9, in a directory that containers can read."""
    git = ("git", "-c", "safe.directory=*", "archive", "72d18a9")
    archive = subprocess.run(git, cwd=ROOT, capture_output=True, check=False)
    if archive.returncode:
        pytest.skip("needs the repository's history")
    (ROOT / "build").mkdir(exist_ok=True)
    with TemporaryDirectory(dir=ROOT / "build") as folder:
        os.chmod(folder, 0o755)  # noqa: PTH101
        subprocess.run(["tar", "-x", "-C", folder], input=archive.stdout, check=True)
        yield folder


def test_upgrade_and_rollback_during_a_hold(cluster, release, values, released_source):
    # Generous, because 72d18a9 evicts the pod if a call times out on a loaded machine.
    patient = {
        "registration.gate.timeoutSeconds": 30,
        "webhook.drainSeconds": 10,
        "probes.readiness.failureThreshold": 30,
    }
    old_code = {"extraEnv": [{"name": "PYTHONPATH", "value": released_source}]}
    old_values = flags({**values, **SMALL, **patient, **old_code})
    release.helm("install", RELEASE, str(THIRD), "--create-namespace", *old_values)
    cluster.await_rollout()
    scene, pods = Scene(cluster, "upgraded"), Pods(cluster, "upgraded")
    for name in ("db-0", "db-1"):
        pods.create(name, responder=True)
    _protect_busy_pods(pods)
    pods.create("runner", responder=WAIT_RESPONDER, app="runner", busy="true")
    eventually(lambda: pods.try_evict("db-0") == 429, "the old gate is in effect")
    eventually(lambda: pods.evict("runner") == 429 and "busy=true" in str(pods.answer), "it waits")
    assert [pods.evict("db-0"), pods.evict("db-1")] == [429, 429]
    turns = {name: scene.await_turn(name) for name in ("db-0", "db-1")}
    assert pods.held() == set(), "72d18a9 does not label its holds"

    names = cycle(("db-1", "runner"))
    with repeatedly(lambda: pods.evict(next(names)), 0.2) as codes:
        release.upgrade({"extraEnv": []})
        cluster.await_rollout()
        _hold(pods, "db-0", "db-1", "runner")
        scene.finish(turns["db-0"])
        eventually(lambda: pods.evict("db-0") == 201, "the new gate admits the finished pod")

        release.helm("rollback", RELEASE)
        cluster.await_rollout()
    assert 429 in codes
    assert set(codes) <= {403, 429}
    assert pods.held() == {"db-1", "runner"}, "the label outlives the rollback"
    cluster.plane.kubectl("label", "pod", "-n", pods.namespace, "runner", "busy-", check=True)
    eventually(lambda: pods.evict("runner") == 201, "the old gate admits the idle runner")
    scene.finish(turns["db-1"])
    eventually(lambda: pods.evict("db-1") == 201, "the old gate admits the finished pod")
