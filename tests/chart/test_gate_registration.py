"""The gate's tries and its webhooks that fail closed, as the chart renders them."""

import pytest

from cluster.installation.registration.webhooks import CLOSED_WEBHOOKS, GATE_WEBHOOKS
from tools.generate.rendering import render

pytestmark = pytest.mark.e2e

_REQUEST_SECONDS = 34
"""An API server ends an eviction after this long."""
_LABEL = {"usher.dev/fail-closed": "true"}


def _gate_webhooks(gate, *flags):
    """The gate's webhooks by name, in the order in which an API server calls them."""
    chart = render({"registration": {"gate": gate}}, *flags)
    return {
        webhook["name"]: webhook
        for kind in ("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration")
        for configuration in sorted(chart.all(kind), key=lambda each: each["metadata"]["name"])
        for webhook in configuration["webhooks"]
        if any("pods/eviction" in rule["resources"] for rule in webhook["rules"])
    }


def test_second_try_repeats_the_first_for_calls_that_the_gate_has_not_admitted():
    first, second, last = _gate_webhooks({"secret": "a" * 32}).values()
    assert [each["timeoutSeconds"] for each in (first, second, last)] == [10, 5, 5]
    assert second["name"] == "retry.gate.usher.dev"
    assert second["objectSelector"] == last["objectSelector"]
    for field in ("clientConfig", "failurePolicy", "namespaceSelector", "rules"):
        assert second[field] == first[field]


@pytest.mark.parametrize(
    ("policy", "timeout"),
    [("Ignore", 1), ("Ignore", 15), ("Ignore", 16), ("Fail", 10), ("Fail", 23), ("Fail", 30)],
)
def test_tries_that_fail_open_time_out_before_the_eviction_does(policy, timeout):
    webhooks = _gate_webhooks({"failurePolicy": policy, "timeoutSeconds": timeout}).values()
    waits = [each["timeoutSeconds"] for each in webhooks if each["failurePolicy"] == "Ignore"]
    assert min(waits) >= 1
    assert sum(waits) < _REQUEST_SECONDS
    assert all(e["timeoutSeconds"] == timeout for e in webhooks if e["failurePolicy"] == "Fail")


@pytest.mark.parametrize(("version", "by_pod"), [("1.30.0", 0), ("1.35.0", 0), ("1.36.0", 1)])
def test_fail_closed_selects_labeled_namespaces_on_every_version(version, by_pod):
    webhooks = _gate_webhooks({"failClosed": True}, f"--kube-version={version}").values()
    selectors = [
        (each["namespaceSelector"].get("matchLabels"), each.get("objectSelector"))
        for each in webhooks
        if each["failurePolicy"] == "Fail"
    ]
    assert selectors == [(None, {"matchLabels": _LABEL})] * by_pod + [(_LABEL, None)]


@pytest.mark.parametrize("version", ["1.30.0", "1.36.0"])
def test_gate_that_is_off_overwrites_every_object_that_could_deny(version):
    """An installer that does not prune keeps the objects that the chart no longer renders."""

    def denies(mode):
        closed = {"gate": {"failClosed": True, "failurePolicy": "Fail"}}
        chart = render({"gate": mode, "registration": closed}, f"--kube-version={version}")
        return {
            (each["kind"], each["metadata"]["name"]): (
                any(part.get("failurePolicy") == "Fail" for part in parts)
                or any("Deny" in part.get("validationActions", ()) for part in parts)
            )
            for each in chart.objects
            if each["kind"].startswith("Validating") and "-gate" in each["metadata"]["name"]
            if (parts := each.get("webhooks") or [each["spec"]])
        }

    holding, off = denies("hold"), denies("off")
    assert set(holding.values()) == {True}
    assert off == dict.fromkeys(holding, False)


def test_usher_check_knows_every_webhook_of_the_gate():
    webhooks = _gate_webhooks({"failClosed": True}, "--kube-version=1.36.0")
    assert set(GATE_WEBHOOKS) == webhooks.keys()
    assert set(CLOSED_WEBHOOKS) == webhooks.keys() - _gate_webhooks({}).keys()
