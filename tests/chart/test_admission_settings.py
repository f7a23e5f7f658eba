"""The settings file that the chart publishes configures what the webhook's arguments do."""

import pytest

from cli.audit.options import AuditOptions
from cli.connection.published_settings import published_settings
from cli.servers.controller_settings import ControllerOptions
from cli.servers.webhook_settings import ServeOptions
from cluster.installation.registration.webhooks import ADMISSION_SETTINGS, WebhookConfiguration
from rules.catalog import GUARDS
from rules.model.decode import decode_model
from rules.rule_parts.installation import Installation
from tests.chart.parameters import parsed
from tools.generate.rendering import containers, render

KIND = "ValidatingWebhookConfiguration"
TABLE = {f"team-{number}.acme.io/*": "1000-49999" for number in range(99)} | {"*": "1000-2000"}
STRICT = {
    "enforce": {"allowed-responders": "deny", "managing-priority": "off"},
    "enforceIn": {"team-a": {"allowed-responders": "warn"}},
    "webhook": {"allowedResponders": TABLE, "responseBudget": 0, "breakGlass": ["on-call"]},
    "registration": {"pods": {"policies": True}},
    "controller": {"waitLimit": "2h", "waitProbes": True},
    "gate": "off",
}
EXTRA_ARGUMENTS = [
    *("--enforce=response-budget=deny", "--enforce-in=team-b/response-budget=warn"),
    *("--response-budget=0", "--audit-only", "--no-wait-probes", "--break-glass=on-call"),
]
VALUES = {
    "default": {},
    "strict": STRICT,
    "audit": STRICT | {"audit": True, "gate": "hold"},
    "extra arguments": STRICT | {"webhook": {"extraArgs": EXTRA_ARGUMENTS}},
    "surge": {"surge": {"enabled": True}},
}


def settings_file(rendered):
    return rendered.one(KIND, "usher")["metadata"]["annotations"][ADMISSION_SETTINGS]


def policy_of(model, arguments):
    return model.model_validate(parsed(arguments)[1]).policy()


def webhook_policy(rendered):
    (webhook,) = (each for each in containers(rendered.objects) if each["name"] == "webhook")
    return policy_of(ServeOptions, webhook["args"])


@pytest.mark.parametrize("values", VALUES.values(), ids=VALUES)
def test_file_gives_the_commands_the_settings_of_the_webhook(values, tmp_path):
    rendered, file = render(values), tmp_path / "cluster.yaml"
    file.write_text(settings_file(rendered))
    expected = webhook_policy(rendered)
    assert policy_of(AuditOptions, ["audit", "--config", str(file)]) == expected

    configurations = [decode_model(WebhookConfiguration, each) for each in rendered.all(KIND)]
    assert published_settings(configurations).policy() == expected


def test_defaults_are_those_of_the_chart():
    chart = webhook_policy(render({}))
    assert chart.installation == Installation(surge=False)
    offline = policy_of(AuditOptions, ["audit"])
    assert offline.installation == Installation()
    assert offline.response_budget == chart.response_budget
    for guard in GUARDS.values():
        assert offline.enforcement_for(guard) == chart.enforcement_for(guard)


@pytest.mark.parametrize(
    ("values", "has_surge"), [({}, False), ({"surge": {"enabled": True}}, True)], ids=str
)
def test_webhook_and_controller_get_the_same_installation(values, has_surge):
    rendered = render(STRICT | values)
    (arguments,) = (c["args"] for c in containers(rendered.objects) if "controller" in c["args"])
    flags = parsed(arguments[arguments.index("controller") :])[1]
    options = ControllerOptions.model_validate(flags)
    assert options.installation(options.gate) == webhook_policy(rendered).installation
    assert options.surge is has_surge


def test_report_job_reads_the_published_settings():
    rendered = render(STRICT | {"reports": {"enabled": True}})
    template = rendered.one("CronJob")["spec"]["jobTemplate"]["spec"]["template"]
    (job,) = template["spec"]["containers"]
    assert policy_of(AuditOptions, job["args"]) == policy_of(AuditOptions, ["audit"])
    assert {
        "apiGroups": ["admissionregistration.k8s.io"],
        "resources": ["validatingwebhookconfigurations"],
        "verbs": ["list"],
    } in rendered.one("ClusterRole", "usher-reports")["rules"]


def test_file_has_no_secret():
    secret = "s3cret" * 6
    values = {
        "registration": {"gate": {"secret": secret}},
        "webhook": {"extraArgs": [f"--gate-secret={secret}"]},
    }
    assert settings_file(render(values)) == settings_file(render({}))
