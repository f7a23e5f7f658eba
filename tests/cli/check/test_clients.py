"""``usher check`` names the protected workloads whose clients can see errors during a drain."""

import pytest

from cli.forecast.report.as_json import report_json
from cli.forecast.report.building import build_report
from tests.cli.check.printing import printed
from tools.generate.check_scene import cluster, node, pdb, pod, policy, service
from tools.generate.status_scene import FAILOVER

WEB = "shop/Deployment/web"
KEEP = {"atMost": "10m", "keepAvailable": True}
NODES = node("node-1"), node("node-2")
PROBE = {"readinessProbe": {"httpGet": {"port": 8080}}}
HOOK = {"lifecycle": {"preStop": {"sleep": {"seconds": 5}}}}
SERVER = {"name": "web", "ports": [{"name": "http", "containerPort": 8080}]}
EXPORTER = {"name": "exporter", "ports": [{"name": "metrics", "containerPort": 9090}]}
PLAIN = {"name": "plain"}
NATIVE = {"restartPolicy": "Always"}
BOTH = ["no-readiness-probe", "no-prestop-hook"]


def web(*containers, number=0, **spec):
    return pod(WEB, number, spec={"containers": containers or [SERVER], **spec})


def notes(*objects):
    report = build_report(cluster(*NODES, *objects))
    return [each.name for each in report.notes if each.name in BOTH]


def kept_notes(*objects):
    return notes(*objects, policy(WEB, wait=KEEP))


def to_ports(*targets, **port):
    return service(WEB, ports=[{"targetPort": target, **port} for target in targets])


@pytest.mark.parametrize(
    ("server", "expected"),
    [
        (SERVER, BOTH),
        (SERVER | PROBE, ["no-prestop-hook"]),
        (SERVER | HOOK, ["no-readiness-probe"]),
        (SERVER | PROBE | HOOK, []),
        (SERVER | {"startupProbe": {"tcpSocket": {"port": 8080}}} | HOOK, []),
        (SERVER | {"livenessProbe": {"tcpSocket": {"port": 8080}}}, BOTH),
        (SERVER | {"lifecycle": {"postStart": {"sleep": {"seconds": 5}}}}, BOTH),
    ],
)
def test_notes_name_what_the_server_lacks(server, expected):
    assert kept_notes(web(server), service(WEB)) == expected


def test_readiness_gate_stands_in_for_a_probe():
    gated = web(readinessGates=[{"conditionType": "target-health.elbv2.k8s.aws/web"}])
    assert kept_notes(gated, service(WEB)) == ["no-prestop-hook"]


@pytest.mark.parametrize(
    ("containers", "sidecars", "targets", "is_named"),
    [
        pytest.param([PLAIN | PROBE, SERVER], [], [8080], True, id="only a proxy has a probe"),
        pytest.param([PLAIN | PROBE, SERVER], [], ["http"], True, id="by the port's name"),
        pytest.param([PLAIN, SERVER | PROBE], [], [8080], False, id="a helper has none"),
        pytest.param(
            [SERVER | PROBE, EXPORTER], [], [9090, 8080], False, id="an exporter has none"
        ),
        pytest.param([SERVER, EXPORTER | PROBE], [], [9090, 8080], True, id="only an exporter"),
        pytest.param([PLAIN], [], [8080], True, id="undeclared port"),
        pytest.param([EXPORTER, PLAIN | PROBE], [], [8080], False, id="undeclared, with a probe"),
        pytest.param([PLAIN], [], ["http"], False, id="no port has the name"),
        pytest.param(
            [PLAIN], [EXPORTER | NATIVE | PROBE], [8080], True, id="only a native sidecar"
        ),
        pytest.param(
            [PLAIN], [SERVER | NATIVE | PROBE], [8080], False, id="a native sidecar serves"
        ),
        pytest.param([PLAIN | PROBE], [SERVER | NATIVE], [8080], True, id="it serves without one"),
        pytest.param([PLAIN | PROBE], [SERVER], [8080], False, id="an init container has ended"),
    ],
)
def test_probe_counts_only_on_the_container_that_serves(containers, sidecars, targets, is_named):
    found = kept_notes(web(*containers, initContainers=sidecars), to_ports(*targets))
    assert ("no-readiness-probe" in found) == is_named


def test_named_port_must_have_the_services_protocol():
    assert kept_notes(web(), to_ports("http", protocol="UDP")) == []


@pytest.mark.parametrize(
    ("found", "expected"),
    [
        pytest.param(service(WEB, clusterIP="None"), BOTH, id="headless"),
        pytest.param(service(WEB, clusterIP="None", ports=[]), BOTH, id="headless without ports"),
        pytest.param(service(WEB, selector={}), [], id="no selector"),
        pytest.param(service(WEB, type="ExternalName"), [], id="ExternalName"),
        pytest.param(service(WEB, publishNotReadyAddresses=True), [], id="ignores readiness"),
        pytest.param(service(WEB, selector={"app": "web", "tier": "a"}), [], id="other pods"),
        pytest.param(service("dev/Deployment/web"), [], id="other namespace"),
    ],
)
def test_only_a_service_that_sends_requests_to_the_ready_pods_counts(found, expected):
    assert kept_notes(web(), found) == expected


def test_only_protected_replicas_are_named():
    pair, budget = (web(), web(number=1)), pdb(WEB, healthy=2, desired=1)
    assert notes(*pair, service(WEB), budget) == []
    assert kept_notes(*pair, service(WEB), budget) == BOTH
    assert notes(*pair, service(WEB), policy(WEB, wait={"atMost": "1h"})) == BOTH
    assert notes(pod(WEB, 0, FAILOVER, spec={"containers": [SERVER]}), service(WEB)) == BOTH
    for workload in ("shop/Job/export", "kube-system/Deployment/coredns"):
        member = pod(workload, spec={"containers": [SERVER]})
        assert notes(member, service(workload), policy(workload, wait={"atMost": "1h"})) == []


def test_one_short_note_names_all_workloads_and_only_wide_text_names_the_hooks():
    workloads = [f"shop/Deployment/web-{number:02}" for number in range(70)]
    pods = [pod(each, spec={"containers": [SERVER]}) for each in workloads]
    policies = [policy(each, wait=KEEP) for each in workloads]
    report = build_report(cluster(*NODES, *pods, *policies, *map(service, workloads)))
    content = report_json(report)
    assert content["problems"] == []
    assert [(n["name"], n["subjects"]) for n in content["notes"]] == [
        (name, tuple(workloads)) for name in BOTH
    ]
    text = printed(report)
    assert (text.count("Note: no-readiness-probe"), "preStop" in text) == (1, False)
    assert len(text.partition("\n\n")[0].splitlines()) <= 7
    assert "Note: no-prestop-hook" in printed(report, is_wide=True)
