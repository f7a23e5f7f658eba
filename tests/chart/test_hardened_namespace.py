"""What a hardened namespace demands holds for every pod and object of the chart."""

import pytest

from cluster.connection.transport import HttpRequest
from cluster.own_objects import writes_own_object
from cluster.resources import Resource
from cluster.responses.decoding import RequestAttributes
from rules.model.decode import decode
from rules.model.policies import LabelSelector, selector_matches
from tests.chart.parameters import parsed
from tools.generate.rendering import RELEASE, render

pytestmark = pytest.mark.e2e

COMMON = {"team": "platform", "acme.io/tier": "1"}
PROXY = {"ports": [{"port": 3128, "protocol": "TCP"}]}
HARDENED = {
    "commonLabels": COMMON,
    "podLabels": {"mesh": "off"},
    "podAnnotations": {"acme.io/inject": "false"},
    "networkPolicy": {"enabled": True, "extraEgress": [PROXY]},
    "reports": {"enabled": True},
    "priorityClassName": "high",
    "runtimeClassName": "sandbox",
    "tolerations": [{"key": "platform", "operator": "Exists"}],
    "nodeSelector": {"pool": "platform"},
    "image": {"pullSecrets": [{"name": "registry"}]},
    "registration": {"gate": {"secret": "s3cret" * 6}},
    "extraEnv": [{"name": "USHER_GATE_SECRET", "value": ""}],
}
VARIANTS = {
    "sidecar": {},
    "separate": {"topology": "separate", "hostNetwork": True},
    "cert-manager": {"certificates": {"source": "cert-manager"}},
}


@pytest.fixture(scope="module", params=VARIANTS)
def chart(request):
    return render(HARDENED | VARIANTS[request.param])


def with_templates(objects):
    """Yield each object, and the templates of the objects that come of it."""
    for each in objects:
        yield each
        spec = each.get("spec", {})
        yield from with_templates(spec[key] for key in ("template", "jobTemplate") if key in spec)


def pods(chart):
    found = [each for each in with_templates(chart.objects) if "containers" in each.get("spec", {})]
    assert len(found) == chart.text.count(" containers:\n") >= 4
    return found


def selects(selector, pod):
    return selector_matches(decode(LabelSelector, selector), pod["metadata"]["labels"])


def egress(chart, pod):
    policies = (each["spec"] for each in chart.all("NetworkPolicy"))
    (policy,) = (each for each in policies if selects(each["podSelector"], pod))
    assert "Egress" in policy["policyTypes"]
    return policy["egress"]


def test_every_object_and_template_has_the_common_labels(chart):
    for each in with_templates(chart.objects):
        assert COMMON.items() <= each["metadata"]["labels"].items()
    for each in chart.all("Certificate"):
        assert each["spec"]["secretTemplate"]["labels"] == COMMON


def test_every_pod_has_the_pod_labels_and_annotations(chart):
    for pod in pods(chart):
        assert pod["metadata"]["labels"]["mesh"] == "off"
        assert pod["metadata"]["annotations"]["acme.io/inject"] == "false"


def test_every_pod_has_the_shared_fields(chart):
    for pod in pods(chart):
        spec = pod["spec"]
        for field in ("priorityClassName", "runtimeClassName", "tolerations"):
            assert spec[field] == HARDENED[field]
        assert spec["nodeSelector"]["pool"] == "platform"
        assert spec["imagePullSecrets"] == [{"name": "registry"}]
        assert spec["securityContext"]["runAsNonRoot"] is True


def test_pods_ask_for_their_token_and_no_service_account_mounts_it(chart):
    assert {each["automountServiceAccountToken"] for each in chart.all("ServiceAccount")} == {False}
    (job,) = (each for each in pods(chart) if each["spec"]["containers"][0]["name"] == "audit")
    assert job["spec"]["automountServiceAccountToken"] is True


def test_every_container_has_a_readiness_and_a_liveness_probe_that_start_no_process(chart):
    for pod in pods(chart):
        for container in pod["spec"]["containers"]:
            for probe in ("readinessProbe", "livenessProbe"):
                assert container[probe].keys() & {"httpGet", "tcpSocket"}


def test_no_probe_starts_in_a_pod_that_runs_once(chart):
    once = [each["spec"] for each in pods(chart) if each["spec"].get("restartPolicy") == "Never"]
    assert len(once) == 3
    deadline = chart.one("CronJob")["spec"]["jobTemplate"]["spec"]["activeDeadlineSeconds"]
    for spec in once:
        (container,) = spec["containers"]
        for probe in (value for field, value in container.items() if field.endswith("Probe")):
            assert probe["initialDelaySeconds"] > spec.get("activeDeadlineSeconds", deadline)


def test_controller_sidecar_becomes_ready_without_the_controller():
    spec = render({"webhook": {"healthPort": 8090}}).one("Deployment")["spec"]["template"]["spec"]
    _, controller = spec["containers"]
    assert controller["readinessProbe"]["httpGet"] == {"path": "/livez", "port": 8090}


def test_gate_secret_is_a_file_if_the_user_empties_its_variable(chart):
    assert "secretKeyRef" not in chart.text
    spec = chart.one("Deployment", RELEASE)["spec"]["template"]["spec"]
    webhook = spec["containers"][0]
    file = parsed(webhook["args"])[1]["gate_secret_file"]
    (mount,) = (each for each in webhook["volumeMounts"] if each["mountPath"] == str(file.parent))
    (volume,) = (each for each in spec["volumes"] if each["name"] == mount["name"])
    assert file.name in chart.one("Secret", volume["secret"]["secretName"])["data"]


@pytest.mark.parametrize("secret", ["", "s3cret" * 6])
def test_users_own_variable_for_the_gate_secret_is_the_only_one(secret):
    variable = {"name": "USHER_GATE_SECRET", "value": "mine" * 8}
    chart = render({"extraEnv": [variable], "registration": {"gate": {"secret": secret}}})
    webhook, _ = chart.one("Deployment")["spec"]["template"]["spec"]["containers"]
    assert webhook["env"] == [variable]


def test_every_pod_may_reach_the_api_server_dns_and_the_extra_destinations(chart):
    for pod in pods(chart):
        ports = [port for rule in egress(chart, pod) if "to" not in rule for port in rule["ports"]]
        allowed = {f"{each['protocol']}/{each['port']}" for each in ports}
        assert {"TCP/443", "TCP/6443", "UDP/53", "TCP/53", "TCP/3128"} <= allowed


@pytest.mark.parametrize("name", ["system-cluster-critical", "system-node-critical"])
def test_tests_and_reports_get_no_system_priority_class(name):
    chart = render({"priorityClassName": name, "reports": {"enabled": True}})
    classes = {
        (pod["spec"].get("restartPolicy", "Always"), pod["spec"].get("priorityClassName"))
        for pod in pods(chart)
    }
    assert classes == {("Always", name), ("Never", None)}


def test_every_container_that_writes_gets_the_common_labels(chart):
    for pod in pods(chart):
        for container in (*pod["spec"].get("initContainers", ()), *pod["spec"]["containers"]):
            if container["name"] != "leader":
                assert parsed(container["args"])[1]["common_labels"] == COMMON


def test_every_kind_that_usher_may_create_gets_the_common_labels():
    chart = render(HARDENED | {"surge": {"enabled": True}, "roles": {"enabled": False}})
    rules = [
        rule for kind in ("Role", "ClusterRole") for r in chart.all(kind) for rule in r["rules"]
    ]
    created = {name for rule in rules if "create" in rule["verbs"] for name in rule["resources"]}
    calls = (RequestAttributes("create", Resource("", "v1", name)) for name in created)
    unlabeled = {
        call.name for call in calls if not writes_own_object(HttpRequest("POST", call, ""))
    }
    # None is stored. The policy is the dry run of `helm test`, which sets the labels itself.
    assert unlabeled == {"pods/eviction", "subjectaccessreviews", "responderpolicies"}
