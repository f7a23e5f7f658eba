"""The settings file that the chart publishes configures what the webhook's arguments do."""

from dataclasses import replace

import pytest

from cli.audit.run import AuditOptions
from cli.forecast.reading.admission_settings import published_admission
from cli.servers.webhook_settings import ServeOptions
from cluster.installation.registration.webhooks import ADMISSION_SETTINGS, WebhookConfiguration
from rules.admission.prediction import describe_pod_admission
from rules.model.decode import decode_model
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
    admission = published_admission(configurations)
    assert replace(admission.policy, installation=expected.installation) == expected
    assert describe_pod_admission(admission.policy) == describe_pod_admission(expected)


def test_report_job_has_the_settings_of_the_webhook():
    rendered = render(STRICT | {"reports": {"enabled": True}})
    (job,) = rendered.one("CronJob")["spec"]["jobTemplate"]["spec"]["template"]["spec"][
        "containers"
    ]
    assert policy_of(AuditOptions, job["args"]) == webhook_policy(rendered)


def test_file_has_no_secret():
    secret = "s3cret" * 6
    values = {
        "registration": {"gate": {"secret": secret}},
        "webhook": {"extraArgs": [f"--gate-secret={secret}"]},
    }
    assert settings_file(render(values)) == settings_file(render({}))
