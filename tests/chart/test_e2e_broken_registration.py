"""The certificate agent and ``usher check`` name what is broken, and their remedy repairs it."""

import asyncio
import json
import subprocess
from urllib.request import ProxyHandler, build_opener

import pytest
from structlog.testing import capture_logs

from certs.injection import CaBundleClient, ConfigurationRef
from certs.metrics import AgentMetrics
from certs.monitor import _CONFIRMATIONS, RegistrationMonitor
from cluster.connection.kubeconfig import Impersonation, find_kubeconfig
from cluster.installation.registration.client import RegistrationClient
from cluster.installation.registration.faults import Cause
from cluster.resources import MUTATING_CONFIGURATIONS, VALIDATING_CONFIGURATIONS
from tests.chart.cluster import NAMESPACE, running_cluster
from tests.chart.drain import Drain
from tests.chart.holds import NO_DIALING
from tests.chart.installers import helm_4
from tests.e2e.quick_usher import usher_command
from tests.e2e.waiting import eventually
from tools.controlplane import Mode

pytestmark = pytest.mark.e2e

_GATE = "mutatingwebhookconfiguration/usher-gate"
_SERVICE = "/webhooks/0/clientConfig/service"
_METRIC = "usher_certs_registration_broken"
_TARGETS = (
    ConfigurationRef(VALIDATING_CONFIGURATIONS, "usher-pods"),
    ConfigurationRef(MUTATING_CONFIGURATIONS, "usher-gate"),
)
_VALUES = {"registration.gate.namespaceSelector": {"matchLabels": {"drains": "gated"}}}


@pytest.fixture(scope="module")
def drain(tmp_path_factory):
    """The gate selects one namespace, so the dry run must find it."""
    folder = tmp_path_factory.mktemp("broken")
    with running_cluster(Mode.CRD_1_30, folder, arguments=NO_DIALING) as cluster:
        helm_4(cluster, _VALUES)
        drain = Drain(cluster)
        cluster.plane.kubectl("label", "namespace", "shop", "drains=gated", check=True)
        drain.start_responder()
        yield drain


def _patch(target, path, value):
    patch = json.dumps([{"op": "add", "path": path, "value": value}])
    return ("patch", target, "-n", NAMESPACE, "--type=json", "-p", patch)


def _problems(cluster):
    """The problems that ``usher check`` finds in the installation, by name."""
    command = (*usher_command(), "check", "-o", "json")
    kubeconfig = f"--kubeconfig={cluster.plane.kubeconfig()}"
    run = subprocess.run([*command, kubeconfig], capture_output=True, text=True, check=False)
    problems = json.loads(run.stdout)["problems"]
    return {each["name"]: each for each in problems if each["name"].startswith(("gate", "broken"))}


def _monitor(cluster, checks=_CONFIRMATIONS, user=f"system:serviceaccount:{NAMESPACE}:usher"):
    """Run the agent's checks without their pauses. Return the metric's causes, and the log."""
    kubeconfig = find_kubeconfig(cluster.plane.kubeconfig(), "", {})
    kubeconfig = kubeconfig._replace(impersonation=Impersonation(user))
    metrics = AgentMetrics(has_server=False)

    async def check():
        async with RegistrationClient(kubeconfig, "usher-certs") as client:
            names, bundles = [f"usher.{NAMESPACE}.svc"], CaBundleClient(client, _TARGETS)
            monitor = RegistrationMonitor(client, _TARGETS, names, metrics=metrics, bundles=bundles)
            for _ in range(checks):
                await monitor.check()

    with capture_logs() as logs:
        asyncio.run(check())
    read = metrics.registry.get_sample_value
    causes = [each for each in Cause if read(_METRIC, {"cause": each})]
    return causes, [each for each in logs if each["log_level"] != "debug"]


@pytest.mark.parametrize(
    ("breakage", "cause", "problem", "text"),
    [
        pytest.param(
            ("delete", "validatingwebhookconfiguration/usher-pods"),
            Cause.MISSING,
            "broken-registration",
            "does not exist",
            id="missing",
        ),
        pytest.param(
            _patch(_GATE, f"{_SERVICE}/path", f"/gate/{'a' * 40}"),
            Cause.WRONG_SECRET,
            "gate-wrong-secret",
            "secret",
            id="other-secret",
        ),
        pytest.param(
            _patch(_GATE, f"{_SERVICE}/name", "team-usher"),
            Cause.WRONG_SERVICE,
            "broken-registration",
            "usher-system/team-usher, which is not named in Usher's certificate",
            id="other-service",
            marks=pytest.mark.exhaustive,
        ),
        pytest.param(
            _patch(_GATE, f"{_SERVICE}/port", 8443),
            Cause.WRONG_SERVICE,
            "broken-registration",
            "has no port 8443",
            id="other-port",
            marks=pytest.mark.exhaustive,
        ),
        pytest.param(
            ("delete", "service/usher", "-n", NAMESPACE),
            Cause.WRONG_SERVICE,
            "broken-registration",
            "usher-system/usher, which does not exist",
            id="no-service",
            marks=pytest.mark.exhaustive,
        ),
        pytest.param(
            _patch("service/usher", "/spec/selector/app.kubernetes.io~1instance", "other"),
            Cause.NO_READY_POD,
            "broken-registration",
            "selects no ready pod",
            id="other-selector",
            marks=pytest.mark.exhaustive,
        ),
        pytest.param(
            _patch("service/usher", "/spec/ports/0/targetPort", 9),
            Cause.NO_ANSWER,
            "gate-not-answering",
            "did not answer a dry",
            id="closed-port",
            marks=pytest.mark.exhaustive,
        ),
    ],
)
def test_broken_webhook_registration_is_diagnosed_and_a_helm_upgrade_repairs_it(
    drain, breakage, cause, problem, text
):
    cluster = drain.cluster
    cluster.plane.kubectl(*breakage, check=True)
    if cause is Cause.NO_ANSWER:  # the API server would keep using its open connections
        cluster.plane.kubectl("delete", "pods", "--all", "-n", NAMESPACE, check=True)
    eventually(lambda: _monitor(cluster)[0] == [cause], "the agent finds the cause")
    _, (logged,) = _monitor(cluster, _CONFIRMATIONS + 1)
    assert text in logged["event"]
    assert _monitor(cluster, _CONFIRMATIONS - 1) == ([], []), "a short fault is not reported"
    found = _problems(cluster)[problem]
    assert text in found["message"]
    assert found["remedy"] == logged["remedy"]

    helm_4(cluster, _VALUES)
    eventually(lambda: _monitor(cluster) == ([], []), "the agent finds no fault")
    drain.start_responder()
    assert _problems(cluster) == {}


def test_agent_names_the_permissions_that_it_lacks(drain):
    kubectl = drain.cluster.plane.kubectl
    resources = "--resource=mutatingwebhookconfigurations,validatingwebhookconfigurations"
    kubectl("create", "clusterrole", "bundles", "--verb=get", resources, check=True)
    kubectl("create", "clusterrolebinding", "bundles", "--clusterrole=bundles", "--user=viewer")
    can_read = ("auth", "can-i", "get", _GATE)
    eventually(lambda: kubectl(*can_read, identity="viewer").returncode == 0, "the role is bound")
    causes, (services, namespaces) = _monitor(drain.cluster, user="viewer")
    assert causes == []
    assert "list services" in services["error"]
    assert "list namespaces" in namespaces["error"]


@pytest.mark.exhaustive  # waits for the agent's own timers
def test_running_agent_logs_the_cause_and_exports_the_metric(drain):
    cluster = drain.cluster
    (pod,) = cluster.pods()

    def metric():
        url = f"http://{pod['status']['podIP']}:8082/metrics"
        with build_opener(ProxyHandler({})).open(url, timeout=60) as response:
            return response.read().decode().partition(f'{_METRIC}{{cause="missing"}} ')[2][:1]

    def log():
        return cluster.log(pod["metadata"]["name"], "certs")

    cluster.plane.kubectl("delete", _GATE, f"{_GATE}-retry", check=True)
    eventually(lambda: metric() == "1", "the metric has the cause")
    missing = [f"MutatingWebhookConfiguration/usher-gate{each}" for each in ("", "-retry")]
    assert f'"configurations":{json.dumps(missing, separators=(",", ":"))}' in log()
    problems = _problems(cluster)
    assert problems["broken-registration"]["subjects"] == missing
    assert problems["gate-wrong-secret"]["remedy"] == "fix the problem broken-registration first"

    helm_4(cluster, _VALUES)
    eventually(lambda: metric() == "0", "the metric is reset")
    eventually(lambda: "the webhook configurations work again" in log(), "the repair is logged")
