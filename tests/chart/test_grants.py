"""The chart value webhook.responderGrants reaches the webhook, or fails and names the grant."""

import json
import subprocess

import pytest
import yaml

from cli.command_line.responder_tables import parse_grant
from cluster.installation.registration.webhooks import ADMISSION_SETTINGS
from tests.builders.grants import BAD_GRANTS, GRANTS, LEDGER, TEAM, grant_entries
from tests.chart.cluster import CHART, HELM_VERSIONS
from tests.chart.parameters import parsed
from tools.binaries import binary_path
from tools.generate.rendering import containers, render

pytestmark = pytest.mark.e2e

PATH = "webhook.responderGrants.ledger-migration"


def rendered(grants):
    return render({"webhook": {"responderGrants": grants}})


def webhook_grants(objects):
    (webhook,) = (each for each in containers(objects) if each["name"] == "webhook")
    return [parse_grant(each) for each in parsed(webhook["args"])[1]["responder_grants"]]


def expected(grants):
    return [parse_grant(each) for each in grant_entries(dict(sorted(grants.items())))]


def numbered(count):
    return {f"ledger-migration-{number}": LEDGER for number in range(count)}


def test_grants_become_flags_and_null_removes_a_grant_or_a_key():
    nulls = {"until": None, "podLabels": {"app": None}}
    team = TEAM | nulls | {"responders": TEAM["responders"] | {"old.acme.io/*": None}}
    chart = rendered(GRANTS | {"team-a": team, "removed": None})
    assert webhook_grants(chart.objects) == expected(GRANTS)


@pytest.mark.parametrize("helm", HELM_VERSIONS)
@pytest.mark.parametrize("until", ["2027-03-01", "2027-03-01T00:00:00Z"])
def test_until_means_the_same_unquoted_quoted_and_with_set(helm, until):
    values = json.dumps({"webhook": {"responderGrants": {"ledger-migration": LEDGER}}})
    as_yaml = yaml.safe_dump(json.loads(values))
    command = [binary_path(helm), "template", CHART, "--set=image.registry=example.com", "-f", "-"]
    for text, flags in (
        (as_yaml.replace("'2027-03-01'", until), []),
        (as_yaml.replace("2027-03-01", until), []),
        (values.replace("2027", "2028"), [f"--set={PATH}.until={until}"]),
    ):
        output = subprocess.check_output([*command, *flags], input=text, text=True)
        objects = list(filter(None, yaml.load_all(output, yaml.CSafeLoader)))
        assert webhook_grants(objects) == expected({"ledger-migration": LEDGER | {"until": until}})


@pytest.mark.parametrize("change", BAD_GRANTS.values(), ids=BAD_GRANTS)
def test_bad_grant_fails_the_rendering_and_is_named(change):
    chart = rendered(GRANTS | {"ledger-migration": LEDGER | change})
    assert chart.code
    assert "ledger-migration" in chart.errors


@pytest.mark.parametrize("grants", [{"Ledger": LEDGER}, {"ledger": {}}])
def test_bad_name_or_empty_grant_fails_the_rendering(grants):
    chart = rendered(grants)
    assert chart.code
    assert next(iter(grants)) in chart.errors


def test_thousand_grants_fit_the_arguments_and_the_annotation():
    chart = rendered(numbered(1000))
    assert webhook_grants(chart.objects) == expected(numbered(1000))
    annotations = chart.one("ValidatingWebhookConfiguration", "usher")["metadata"]["annotations"]
    assert len(yaml.safe_load(annotations[ADMISSION_SETTINGS])["responder-grants"]) == 1000
    assert sum(len(key + value) for key, value in annotations.items()) < 256 * 1024


def test_settings_that_kubernetes_would_reject_fail_the_rendering():
    assert "annotation may have at most 250 KiB" in rendered(numbered(2000)).errors
    namespaces = [f"{number:063}" for number in range(2000)]
    chart = rendered({"ledger-migration": LEDGER | {"namespaces": namespaces}})
    assert f"{PATH} may not be larger than 127 KiB" in chart.errors
