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
    ConfigurationRef(VALIDATING_CONFIGURATIONS, "usher"),
)
_PREFIXES = ("gate", "broken", "outage", "namespace")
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


def _usher(cluster, *arguments):
    command = [*usher_command(), *arguments, f"--kubeconfig={cluster.plane.kubeconfig()}"]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def _problems(cluster):
    """The problems that ``usher check`` finds in the installation, by name."""
    problems = json.loads(_usher(cluster, "check", "-o", "json").stdout)["problems"]
    return {each["name"]: each for each in problems if each["name"].startswith(_PREFIXES)}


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
            marks=pytest.mark.exhaustive,
        ),
        pytest.param(
            ("delete", "validatingadmissionpolicybinding/usher-gate-policies"),
            Cause.POLICY_MISSING,
            "outage-policy-missing",
            "has no ValidatingAdmissionPolicyBinding",
            id="no-binding",
            marks=pytest.mark.exhaustive,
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
    causes, (services, namespaces, policies) = _monitor(drain.cluster, user="viewer")
    assert causes == []
    assert "list services" in services["error"]
    assert "list namespaces" in namespaces["error"]
    assert "get validatingadmissionpolicies" in policies["error"]


def test_narrowed_gate_fails_the_check_the_probe_and_the_agents_test(drain):
    cluster = drain.cluster
    not_shop = {"key": "kubernetes.io/metadata.name", "operator": "NotIn", "values": ["shop"]}
    for target in (_GATE, f"{_GATE}-retry"):
        patch = _patch(target, "/webhooks/0/namespaceSelector/matchExpressions/-", not_shop)
        cluster.plane.kubectl(*patch, check=True)
    eventually(lambda: list(_problems(cluster)) == ["outage-policy-too-wide"], "check reports it")
    causes, (logged,) = _monitor(cluster)
    assert (causes, "in the namespace shop." in logged["event"]) == ([Cause.POLICY_TOO_WIDE], True)
    probe = _usher(cluster, "probe", "-n", NAMESPACE)
    assert (probe.returncode, "in the namespace shop." in probe.stderr) == (1, True)

    cluster.plane.kubectl("delete", _GATE, f"{_GATE}-retry", check=True)
    helm_4(cluster, _VALUES)
    eventually(lambda: _problems(cluster) == {}, "the edit is undone")


@pytest.mark.exhaustive
def test_leftover_binding_and_forgotten_label_end_with_their_remedies(drain):
    cluster, kubectl = drain.cluster, drain.cluster.plane.kubectl
    drain.start_responder()
    kubectl("label", "namespace", "shop", "usher.dev/fail-closed=false", check=True)
    label = eventually(lambda: _problems(cluster).get("namespace-opted-out"), "it is reported")
    kubectl(*label["remedy"].split("'")[1].split()[1:], check=True)
    assert _problems(cluster) == {}

    uncovered = _VALUES | {"registration.gate.coverNamespaces": False}
    helm_4(cluster, uncovered)
    binding = "validatingadmissionpolicybinding/usher-gate-policies"
    kubectl(*_patch(binding, "/spec/validationActions", ["Deny"]), check=True)
    assert list(_problems(cluster)) == ["outage-policy-left-over"]
    assert _monitor(cluster)[0] == [Cause.POLICY_LEFT_OVER]
    kubectl("delete", binding, check=True)
    helm_4(cluster, uncovered)
    assert _problems(cluster) == {}
    helm_4(cluster, _VALUES | {"registration.gate.coverNamespaces": True})


def test_extra_replica_is_noted_unless_surge_has_its_record(drain):
    def subjects():
        notes = json.loads(_usher(cluster, "check", "-n", "shop", "-o", "json").stdout)["notes"]
        return [each["subjects"] for each in notes if each["name"] == "lost-surge"]

    cluster, path = drain.cluster, "/apis/apps/v1/namespaces/shop/deployments/web"
    kubectl, record = (
        cluster.plane.kubectl,
        ("configmap", "usher-controller-surge", "-n", NAMESPACE),
    )
    kubectl("create", "deployment", "web", "-n", "shop", "--image=c", "--replicas=0", check=True)
    scale = ("--subresource=scale", "--type=merge", "--field-manager=usher-controller")
    kubectl(
        "patch", "deployment/web", "-n", "shop", *scale, '-p={"spec":{"replicas":2}}', check=True
    )
    assert subjects() == [["shop/Deployment/web"]]
    uid = cluster.call("GET", path)["metadata"]["uid"]
    kubectl("create", *record, f"--from-literal={uid}={{}}", check=True)
    assert subjects() == []
    kubectl("delete", *record, check=True)
    cluster.call("DELETE", path)


@pytest.mark.exhaustive  # waits for the agent's own timers
def test_running_agent_logs_the_cause_and_exports_the_metric(drain):
    cluster = drain.cluster
    cluster.await_rollout()  # an earlier test's upgrade may still be replacing the pod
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


@pytest.mark.exhaustive  # last, because it leaves Usher down
def test_unknown_crd_fails_evictions_only_while_usher_is_down(drain):
    def gate_problem():
        (problem,) = _problems(cluster).values()
        return problem

    cluster, kubectl = drain.cluster, drain.cluster.plane.kubectl
    drain.pods.create("plain")
    # The API server looks for the new kind at once, but would remember one that was deleted.
    kubectl(*_patch("validatingadmissionpolicy/usher-gate", "/spec/paramKind/kind", "New"))
    cluster.await_rollout()
    assert _usher(cluster, "probe", "-n", NAMESPACE).returncode == 0
    assert (_problems(cluster), _monitor(cluster)) == ({}, ([], []))

    kubectl("scale", "deployment/usher", "-n", NAMESPACE, "--replicas=0", check=True)
    eventually(lambda: not cluster.pods(), "Usher is down")
    drain.pods.wait_for("plain", 422)
    quoted = gate_problem()["message"].split('"')[1]
    assert drain.pods.answer["message"].endswith(f"denied request: {quoted}")
    drain.pods.set_fail_closed("false")
    drain.pods.wait_for("plain", 201)
