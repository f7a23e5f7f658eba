"""What ``usher check`` concludes from Usher's Deployments and webhook configurations."""

import pytest

from cli.forecast.reading.registration import _agent_flags, _host_names
from cli.forecast.report.building import build_report
from cluster.installation.registration.faults import Cause, Registration, Service, find_faults
from cluster.installation.registration.probe import GateAnswer
from cluster.installation.registration.webhooks import START_WEBHOOK, ConfigurationKey, Webhook
from cluster.resources import VALIDATING_CONFIGURATIONS
from drain.objects.key import Key
from drain.objects.workload import Workload
from rules.model.decode import decode
from tools.generate.check_scene import cluster

KEY = ConfigurationKey(VALIDATING_CONFIGURATIONS, "usher")
BY_SERVICE = {"service": {"namespace": "platform", "name": "usher"}, "caBundle": "Q0E="}
READY = {Key("platform", "usher"): Service(frozenset({443}), has_ready_pod=True)}


@pytest.mark.parametrize(
    ("client", "names", "services", "causes"),
    [
        (BY_SERVICE, ["usher.platform.svc"], READY, []),
        (BY_SERVICE, ["*.platform.svc"], READY, []),
        (BY_SERVICE, [], {}, []),  # neither the certificate nor the Service is known
        (BY_SERVICE, ["usher.usher-system.svc"], READY, [Cause.WRONG_SERVICE]),
        (BY_SERVICE | {"caBundle": ""}, [], READY, [Cause.NO_CA_BUNDLE]),
        ({"url": "https://usher.example.com/validate"}, ["localhost"], {}, []),
    ],
)
def test_registration_fault_is_reported_only_if_it_is_certain(client, names, services, causes):
    webhook = decode(Webhook, {"name": "validate.usher.dev", "clientConfig": client})
    faults = find_faults(Registration({KEY: [webhook]}, [KEY], names, services))
    assert [fault.cause for _, fault in faults] == causes


def test_certificate_agents_flags_are_read_with_or_without_an_equals_sign():
    agent = {
        "command": ["usher", "certs", "agent"],
        "args": ["--service", "platform/usher", "--name=localhost", "--mutating=$(NAME)"],
    }
    other = {"args": ["--name=other", "--validating=other"]}
    deployment = {"spec": {"template": {"spec": {"containers": [other, agent]}}}}
    flags = list(_agent_flags([decode(Workload, deployment)]))
    assert list(_host_names(flags)) == ["usher.platform.svc", "localhost"]
    assert {"--validating", "--mutating"}.isdisjoint(flag for flag, _ in flags)


def test_missing_gate_webhook_is_named_even_without_a_certificate_agent():
    state = cluster(webhooks=[Webhook("gate.usher.dev")], gate=GateAnswer(authentication="wrong"))
    (problem,) = build_report(state).problems
    assert f"lacks its webhook {START_WEBHOOK}" in problem.message
