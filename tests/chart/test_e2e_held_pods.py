"""With the chart's pods running, held pods stay held through outages, upgrades and rollbacks."""

import compileall
import os
import re
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from itertools import cycle
from tempfile import TemporaryDirectory
from urllib.request import ProxyHandler, build_opener

import pytest

from rules.model.policies import POLICY_API_VERSION, WAIT_RESPONDER
from tests.chart.cluster import RELEASE, running_cluster
from tests.chart.holds import STILL_HELD, Pods
from tests.chart.release import MERGE_PATCH, QUICK, Release, flags
from tests.chart.released import CHART_05C503A4, CHART_72D18A9, CHART_A20CA2D8, RELEASED
from tests.chart.sandbox import ROOT
from tests.chart.scene import ROLES, Scene
from tests.chart.shared_release import SMALL
from tests.e2e.waiting import eventually, repeatedly
from tests.fewer import IS_FEWER
from tools.controlplane import Mode
from tools.controlplane.process import ChildProcess

pytestmark = pytest.mark.e2e

# The readiness probe keeps its default. A call to a frozen replica must time out before that probe
# removes the replica.
_QUICK_START = {name: value for name, value in QUICK.items() if "startup" in name}
_QUICK_START["registration.gate.timeoutSeconds"] = 3
_DATABASES, _RUNNERS = ["db-0", "db-1"], [f"runner-{number}" for number in range(10)]
_LIMIT = r"waiting until (\S+) at most"
# Generous, because a call that times out on a loaded machine evicts a pod that has no record yet.
_PATIENT = {
    "registration.gate.timeoutSeconds": 30,
    "webhook.drainSeconds": 10,
    "probes.readiness.failureThreshold": 30,
}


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


def _lost_first_tries(cluster):
    metric = r'\napiserver_admission_webhook_fail_open_count\{name="start.gate.usher.dev"\S* (\S+)'
    return sum(map(float, re.findall(metric, cluster.call("GET", "/metrics"))))


def _wait_for_policy(pods, name):
    """API servers discover a new CRD within 30 seconds. Until then, the policy answers with 422."""
    with _frozen(pods.cluster, *pods.cluster.pods()):
        eventually(lambda: pods.try_evict(name) == 403, "the policy is in effect")
    pods.cluster.await_rollout()


def _install_and_fail(release, values, namespace):
    """Hold twelve pods, freeze one replica and then stop all. Return the scene and its pods."""
    cluster = release.cluster
    only_holds = {"registration.gate.coverNamespaces": False}
    release.install({**values, **_QUICK_START, **only_holds})
    cluster.await_rollout()
    release.await_verdicts()
    scene, pods = Scene(cluster, namespace), Pods(cluster, namespace)
    _protect_busy_pods(pods)
    for name in _DATABASES:
        pods.create(name, responder=True)
    for name in _RUNNERS:
        pods.create(name, app="runner", busy="true")
    held = {*_DATABASES, *_RUNNERS}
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
        lost = _lost_first_tries(cluster)
        with _frozen(cluster, busiest):
            eventually(
                lambda: retry_all() and _lost_first_tries(cluster) > lost,
                "a call reaches the frozen replica",
            )
            pods.create("plain-0")
            eventually(lambda: pods.evict("plain-0") == 201, "other pods are evicted")
    assert pods.names() == held

    _scale(cluster, 0)
    pods.create("plain-1")
    code, errors = pods.drain()
    assert (code, pods.names()) == (1, held)
    assert all(f"pod {name} {STILL_HELD}" in errors for name in held)
    return scene, pods


def _drain_idle_pods(pods):
    """On a loaded machine, a call can exceed this test's short timeout, which ends kubectl.

    The manual says to run the drain again after that denial.
    """
    for _ in range(3):
        code, errors = pods.drain("--pod-selector=busy!=true", "--timeout=10m")
        if code == 0 or STILL_HELD not in errors:
            break
    return code, errors


@pytest.mark.exhaustive
def test_held_pods_stay_while_replicas_hang_or_stop(cluster, release, values):
    scene, pods = _install_and_fail(release, values, "shop")
    _scale(cluster, 1)
    scene.wait_for_gate("db-0")
    for name in _RUNNERS[1:]:
        idle = {"metadata": {"labels": {"busy": "false"}}}
        path = f"/api/v1/namespaces/shop/pods/{name}"
        cluster.call("PATCH", path, idle, content_type=MERGE_PATCH)
    with ThreadPoolExecutor() as threads:
        drain = threads.submit(_drain_idle_pods, pods)
        for name in _DATABASES:
            scene.finish(scene.await_turn(name))
    assert drain.result()[0] == 0, drain.result()
    eventually(lambda: pods.held() == pods.names() == {"runner-0"}, "only the busy pod is held")

    release.uninstall()
    eventually(lambda: pods.evict("runner-0") == 201, "nothing blocks after the uninstallation")
    eventually(release.is_gone, "the pods are gone")
    if not IS_FEWER:  # test_e2e_backstop.py also checks a reinstallation
        _install_and_fail(release, values, "reinstalled")


def _scale(cluster, replicas):
    scale = ("scale", f"deployment/{RELEASE}", "-n", "usher-system", f"--replicas={replicas}")
    cluster.plane.kubectl(*scale, check=True)
    cluster.await_rollout()


@pytest.fixture
def released_source(chart):
    """The source that was released with ``chart``, in a directory that containers can read."""
    git = ("git", "-c", "safe.directory=*", "archive", chart.stem)
    archive = subprocess.run(git, cwd=ROOT, capture_output=True, check=False)
    if archive.returncode:
        pytest.skip("needs the repository's history")
    (ROOT / "build").mkdir(exist_ok=True)
    with TemporaryDirectory(dir=ROOT / "build") as folder:
        os.chmod(folder, 0o755)  # noqa: PTH101
        subprocess.run(["tar", "-x", "-C", folder], input=archive.stdout, check=True)
        # Containers cannot write bytecode, so each of their programs would compile its modules.
        compileall.compile_dir(folder, rx=re.compile("/(tests|tools|examples)/"), quiet=1)
        yield folder


def _from_each_release_since(first):
    """The cases of older releases than the last one run only before a release."""
    *older, last = RELEASED[RELEASED.index(first) :]
    before_a_release = [pytest.mark.exhaustive, pytest.mark.old_upgrade]
    charts = [*(pytest.param(each, marks=before_a_release) for each in older), last]
    return pytest.mark.parametrize("chart", charts, ids=lambda chart: chart.stem)


def _install_released(release, chart, source, values):
    old_code = {"extraEnv": [{"name": "PYTHONPATH", "value": f"{source}:{source}/sdk"}]}
    old_values = flags({**values, **SMALL, **_PATIENT, **old_code})
    release.helm("install", RELEASE, str(chart), "--create-namespace", *old_values)
    release.cluster.await_rollout()


@pytest.mark.exhaustive
@pytest.mark.old_upgrade
@pytest.mark.parametrize("chart", [CHART_72D18A9], ids=["72d18a9"])
def test_pods_stay_held_through_an_upgrade_and_a_rollback(
    cluster, release, values, chart, released_source
):
    _install_released(release, chart, released_source, values)
    scene, pods = Scene(cluster, "upgraded"), Pods(cluster, "upgraded")
    for name in ("db-0", "db-1"):
        pods.create(name, responder=True)
    _protect_busy_pods(pods)
    pods.create("runner", responder=WAIT_RESPONDER, app="runner", busy="true")
    eventually(lambda: pods.try_evict("db-0") == 429, "the old gate is in effect")
    eventually(lambda: pods.evict("runner") == 429 and "busy=true" in str(pods.answer), "it waits")
    assert [pods.evict("db-0"), pods.evict("db-1")] == [429, 429]
    turns = {name: scene.await_turn(name) for name in ("db-0", "db-1")}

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
    assert pods.held() == {"db-1", "runner"}, "the records outlive the rollback"
    cluster.plane.kubectl("label", "pod", "-n", pods.namespace, "runner", "busy-", check=True)
    eventually(lambda: pods.evict("runner") == 201, "the old gate admits the idle runner")
    scene.finish(turns["db-1"])
    eventually(lambda: pods.evict("db-1") == 201, "the old gate admits the finished pod")


class _BusyRunner(Pods):
    """A busy pod under a policy, and one way of evicting it: kubectl, usher or request."""

    def __init__(self, cluster, namespace, tool, source):
        self._scene = Scene(cluster, namespace)
        super().__init__(cluster, namespace)
        self._tool, self._source = tool, source
        self._drain = ChildProcess(tool, cluster.folder / f"{namespace}.log")
        _protect_busy_pods(self)
        self._uid = self.create("runner", app="runner", busy="true")
        if tool == "usher":  # it queues a pod that has a PDB
            ready = {"status": {"conditions": [{"type": "Ready", "status": "True"}]}}
            cluster.call("PATCH", f"{self._path}/runner/status", ready, content_type=MERGE_PATCH)
            flags = ("-n", namespace, "--selector=app=runner", "--min-available=0")
            cluster.plane.kubectl("create", "pdb", "runners", *flags, check=True)

    def __enter__(self):
        self._scene.wait_for_gate("runner")
        plane = self.cluster.plane
        if self._tool == "request":
            self._scene.ask("runner", self._uid)
            return self
        old_usher = [sys.executable, "-P", "-m", "cli.main"]
        program = old_usher if self._tool == "usher" else [str(plane.binary("kubectl"))]
        environment = {"KUBECONFIG": str(plane.kubeconfig()), "HOME": str(self.cluster.folder)}
        self._drain.start(
            [*program, "drain", self.namespace, "--force"],
            {**os.environ, **environment, "PYTHONPATH": f"{self._source}:{self._source}/sdk"},
        )
        return self

    def __exit__(self, *_):
        self._drain.stop(patience=0)

    def shown_limits(self):
        """The limits that the user has seen so far."""
        is_request = self._tool == "request"
        text = str(self._scene.eviction("runner")) if is_request else self._drain.log.read_text()
        return re.findall(_LIMIT, text)

    def gate_limit(self):
        """The limit that the gate enforces now."""

        def limits():
            assert self.try_evict("runner") in (403, 429), self.answer
            return re.findall(_LIMIT, self.answer["message"])

        return eventually(limits, f"the gate names the limit in {self.namespace}")[0]

    def finish(self):
        self.cluster.plane.kubectl("label", "pod", "-n", self.namespace, "runner", "busy-")

    def wait_until_gone(self):
        try:
            eventually(lambda: not self.names(), f"the pod in {self.namespace} leaves")
        except AssertionError as error:
            eviction = self._scene.eviction("runner")
            raise AssertionError(f"{error}\n{eviction}\n{self._drain.tail()}") from None


@_from_each_release_since(CHART_05C503A4)
def test_upgrade_keeps_hold_time_limits_and_rollback_shortens_none(
    cluster, release, values, chart, released_source
):
    _install_released(release, chart, released_source, values)
    case = f"from-{chart.stem}"  # all cases share a cluster
    with ExitStack() as drains:

        def start(version):
            """Hold one pod for each tool, and return the limits that are shown."""
            runners = [
                drains.enter_context(
                    _BusyRunner(cluster, f"{case}-{version}-{tool}", tool, released_source)
                )
                for tool in ("kubectl", "request", "usher")
            ]
            return {each: eventually(each.shown_limits, each.namespace)[0] for each in runners}

        old = start("old")
        old_usher = [*old][-1]
        assert "usher.dev/queued-time" in str(cluster.call("GET", old_usher.requests))
        # The drain of 0.3 kept its clock on its own request, where a tenant could write one too.
        restarted = {old_usher} if chart == CHART_05C503A4 else set()
        release.upgrade({"extraEnv": []})
        cluster.await_rollout()
        for runner, limit in old.items():
            eventually(runner.held, f"{runner.namespace} has a record")
            enforced = runner.gate_limit()
            assert enforced == runner.hold_statuses()["runner"]["limitTime"]
            assert enforced > limit if runner in restarted else enforced == limit
            assert set(runner.shown_limits()) <= {limit, enforced}

        new = start("new")
        restarted |= new.keys()
        release.helm("rollback", RELEASE)
        cluster.await_rollout()
        for runner, limit in (old | new).items():
            assert runner.names() == {"runner"}
            shown = runner.shown_limits()
            assert min(shown) == limit
            assert max(shown) == limit or runner in restarted, "no other hold starts again"
            runner.finish()
        for runner in old | new:
            runner.wait_until_gone()


@pytest.mark.exhaustive
@pytest.mark.parametrize("chart", RELEASED[-1:], ids=lambda chart: chart.stem)
def test_listed_responders_cover_their_namespace_from_the_upgrade_to_the_uninstallation(
    cluster, release, values, chart, released_source
):
    coverage = f"/apis/{POLICY_API_VERSION}/clusterresponderpolicies/usher-controller-coverage"
    _install_released(release, chart, released_source, values)
    scene, draining = Scene(cluster, "draining"), Pods(cluster, "draining")
    listing, plain = Pods(cluster, "listing"), Pods(cluster, "plain")
    for pods in (draining, listing):
        pods.create("db-0", responder=True)
    plain.create("web")
    scene.wait_for_gate("db-0")
    _hold(draining, "db-0")

    with repeatedly(lambda: draining.evict("db-0"), 0.5) as codes:
        release.upgrade({"extraEnv": []})
        cluster.await_rollout()
        eventually(
            lambda: cluster.exists(coverage) and "listing" in str(cluster.call("GET", coverage)),
            "the leader lists the namespace",
        )
        _scale(cluster, 0)
        listing.wait_for("db-0", 403)
        assert plain.try_evict("web") == 201

        release.helm("rollback", RELEASE, "--force-conflicts")
        cluster.await_rollout()
        cluster.plane.kubectl("delete", "clusterresponderpolicy", coverage.rpartition("/")[2])
        draining.wait_for("db-0", 429)
    assert set(codes) <= {403, 429}
    assert not cluster.exists(coverage)

    release.uninstall()
    for pods in (draining, listing):
        pods.wait_for("db-0", 201)
        assert (pods.drain()[0], pods.names()) == (0, set())


class _Replicas(Pods):
    """A ReplicaSet under ``keepAvailable``, with three ready pods on a cordoned node.

    Their replacements go to another node, and are not ready until the test says so.
    """

    ORIGINAL = ("web-0", "web-1", "web-2")

    def __init__(self, cluster, namespace):
        scene, spare = Scene(cluster, namespace), f"{namespace}-spare"
        super().__init__(cluster, namespace)
        cluster.call("POST", "/api/v1/nodes", {"metadata": {"name": spare}})
        for name in self.ORIGINAL:
            self.create(name, app="web")
            self.set_ready(name)
        selector = {"matchLabels": {"app": "web"}}
        template = {
            "metadata": {"labels": {"app": "web"}},
            "spec": {"nodeName": spare, "containers": [{"name": "app", "image": "app"}]},
        }
        path = self._add(
            "apps/v1", "ReplicaSet", "replicasets", replicas=3, selector=selector, template=template
        )
        eventually(
            lambda: cluster.call("GET", path)["status"].get("readyReplicas") == 3,
            "the ReplicaSet adopts the pods",
        )
        wait = {"atMost": "1h", "keepAvailable": True}
        self._add(
            POLICY_API_VERSION,
            "ResponderPolicy",
            "responderpolicies",
            podSelector=selector,
            wait=wait,
        )
        cluster.plane.kubectl("cordon", namespace, check=True)
        scene.wait_for_gate("web-0")

    def _add(self, api_version, kind, resource, **spec):
        path = f"/apis/{api_version}/namespaces/{self.namespace}/{resource}"
        body = {"apiVersion": api_version, "kind": kind, "metadata": {"name": "web"}, "spec": spec}
        self.cluster.call("POST", path, body)
        return f"{path}/web"

    def set_ready(self, name):
        ready = {
            "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
        }
        self.cluster.call("PATCH", f"{self._path}/{name}/status", ready, content_type=MERGE_PATCH)

    def delete(self, name):
        self.cluster.call("DELETE", f"{self._path}/{name}?gracePeriodSeconds=0")

    def remaining(self):
        return sorted(self.names().intersection(self.ORIGINAL))

    def retry(self):
        """Evict each remaining pod once, and return the status codes."""
        return [self.evict(name) for name in self.remaining()]

    def await_blocker(self):
        """Return the pending replacement, once the controller holds each remaining pod for it."""

        def blocker():
            assert 201 not in self.retry()
            statuses, names = self.hold_statuses(), self.remaining()
            assert names, "the pods were evicted early"
            pending = self.cluster.call("GET", f"{self._path}?fieldSelector=status.phase=Pending")
            for replacement in (pod["metadata"]["name"] for pod in pending["items"]):
                if all(replacement in statuses.get(name, {}).get("reason", "") for name in names):
                    return replacement
            return None

        return eventually(blocker, "the pods wait for the replacement")

    def limits(self):
        return {
            name: (status["clocks"]["policies"], status["limitTime"])
            for name, status in self.hold_statuses().items()
            if status["phase"] == "Waiting" and name in self.remaining()
        }


@pytest.mark.exhaustive
@_from_each_release_since(CHART_A20CA2D8)
def test_upgrade_during_a_drain_ends_no_keep_available_hold_early(
    cluster, release, values, chart, released_source
):
    _install_released(release, chart, released_source, values)
    pods = _Replicas(cluster, f"available-{chart.stem}")
    eventually(lambda: pods.evict("web-0") == 201, "the first pod goes")
    replacement = pods.await_blocker()
    limits = pods.limits()
    assert limits.keys() == {"web-1", "web-2"}

    with repeatedly(pods.retry, 0.5) as rounds:
        release.upgrade({"extraEnv": []})
        cluster.await_rollout()
        # Only the new controller can name the next replacement, which proves that it has decided.
        pods.delete(replacement)
        replacement = pods.await_blocker()
    assert {429} <= set().union(*rounds) <= {403, 429}
    assert pods.limits() == limits

    pods.set_ready(replacement)
    eventually(lambda: 201 in pods.retry(), "the second pod goes")
    replacement = pods.await_blocker()
    assert len(pods.remaining()) == 1
    pods.set_ready(replacement)
    eventually(lambda: pods.retry() == [201], "the last pod goes")
