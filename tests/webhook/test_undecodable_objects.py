"""A write may not add an undecodable value, and a stored one does not lock its object."""

import json

import pytest

from rules.evaluate import EnforcementPolicy
from rules.model.facts import NO_FACTS
from tests.builders.reviews import NOW, encoded, review
from webhook.endpoints import ValidatingEndpoint
from webhook.metrics import WebhookMetrics
from webhook.review import decode

KIND = ("usher.dev", "v1alpha1", "ResponderPolicy")
HUGE = 8080808080
PORT = "spec.wait.until.httpGet.port"


def policy(port, at_most="1h", **metadata):
    return {
        "metadata": {"name": "db", "namespace": "default", **metadata},
        "spec": {
            "podSelector": {"matchLabels": {"app": "db"}},
            "wait": {"atMost": at_most, "until": {"httpGet": {"port": port}}},
        },
    }


def respond(operation, new, old=None, settings=EnforcementPolicy(), **request):
    call = review(operation, new, old, kind=KIND)
    call["request"] |= request
    pending = ValidatingEndpoint(settings, WebhookMetrics(), None).start_review(
        decode(encoded(call), NOW), 0.0
    )
    return json.loads(pending.decide(NO_FACTS))["response"]


def denied_fields(response):
    assert response["allowed"] is False
    return [cause["field"] for cause in response["status"]["details"]["causes"]]


def test_new_policy_is_denied_with_its_name_field_and_value():
    assert respond("CREATE", policy(HUGE), name="")["status"]["message"] == (
        f'responderpolicies.usher.dev "db" is forbidden: {PORT}: Invalid value: {HUGE}: '
        "must fit the integer type of the field (rule field-types)"
    )


def test_deep_managed_fields_do_not_hide_the_error():
    fields = json.loads('{"f:a":' * 200 + "{}" + "}" * 200)
    new = policy(HUGE, managedFields=[{"fieldsV1": fields}])
    assert denied_fields(respond("CREATE", new)) == [PORT]


def test_audit_only_admits_and_audits_it():
    response = respond("CREATE", policy(HUGE), settings=EnforcementPolicy(audit_only=True))
    assert response["allowed"] is True
    assert response["auditAnnotations"]["rules"] == "field-types"


@pytest.mark.parametrize("stored", [8080, HUGE + 1])
def test_update_may_not_write_an_undecodable_value(stored):
    assert denied_fields(respond("UPDATE", policy(HUGE), policy(stored))) == [PORT]


def test_stored_value_can_be_corrected_but_only_to_a_valid_one():
    assert respond("UPDATE", policy(8080), policy(HUGE))["allowed"] is True
    assert denied_fields(respond("UPDATE", policy(80808), policy(HUGE))) == [PORT]


def test_stored_object_can_be_deleted_and_lose_its_finalizer():
    deleted = {"deletionTimestamp": "2026-07-01T12:00:00Z"}
    old = policy(HUGE, finalizers=["acme.io/keep"], **deleted)
    assert respond("DELETE", None, old)["allowed"] is True
    assert respond("UPDATE", policy(HUGE, **deleted), old)["allowed"] is True


def test_controller_can_write_the_status_of_a_stored_object():
    new = policy(HUGE) | {"status": {"matchedPods": 1}}
    assert respond("UPDATE", new, policy(HUGE), subResource="status")["allowed"] is True


def test_stored_value_does_not_exempt_other_fields_from_the_rules():
    response = respond("UPDATE", policy(HUGE, at_most="soon"), policy(HUGE))
    assert denied_fields(response) == ["spec.wait.atMost"]
