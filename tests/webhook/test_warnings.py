"""The webhook warns about ineffective policies and workloads, and still admits them."""

import json

import pytest

from cli.servers.webhook_settings import ServeOptions
from rules.model.api import RESPONDERS_ANNOTATION
from rules.model.facts import NO_FACTS
from tests.builders.policy_manifests import workload
from tests.builders.reviews import NOW, encoded, metadata, review
from tests.builders.rollouts import (
    DENIED_PODS,
    KINDS,
    RESERVED,
    schema_of,
    template_of,
    with_new_image,
)
from webhook.endpoints import ValidatingEndpoint
from webhook.metrics import WebhookMetrics
from webhook.review import decode

FAILOVER = [{"name": "db.acme.io/failover", "priority": 5000}]
SURGE = {"usher.dev/surge": "true"}
INVALID = workload("StatefulSet", own=RESERVED)


def respond(call, **flags):
    endpoint = ValidatingEndpoint(
        ServeOptions(self_signed=True, **flags).policy(), WebhookMetrics(), None
    )
    pending = endpoint.start_review(decode(encoded(call), NOW), 0)
    return json.loads(pending.decide(NO_FACTS))["response"]


def policy_review(operation="CREATE", subresource="", **spec):
    selector = {"matchLabels": {"app": "db"}}
    document = {"metadata": metadata("p"), "spec": {"podSelector": selector, **spec}}
    return review(
        operation,
        document,
        document if operation == "UPDATE" else None,
        kind=("usher.dev", "v1alpha1", "ResponderPolicy"),
        resource="responderpolicies",
        subresource=subresource,
    )


@pytest.mark.parametrize(
    ("spec", "flags", "text"),
    [
        ({}, {}, "spec: has no effect: set wait or responders"),
        ({"responders": FAILOVER}, {"offline": True}, "registration.pods.policies=true"),
        ({"wait": {"atMost": "7d"}}, {}, "limit of 1d; lower it"),
        ({"wait": {"atMost": "1h"}}, {"gate": "warn"}, "the gate only warns"),
        ({"wait": {"atMost": "1h"}}, {"gate_exclude_namespace": ("default",)}, "'default'"),
        (
            {"wait": {"atMost": "1h", "until": {"httpGet": {"port": 80}}}},
            {},
            "until.httpGet is off",
        ),
        ({"podSelector": {}, "wait": {"atMost": "1h"}}, {}, "every pod and has no condition"),
    ],
)
@pytest.mark.parametrize("operation", ["CREATE", "UPDATE"])
def test_policy_is_admitted_with_a_warning(operation, spec, flags, text):
    response = respond(policy_review(operation, **spec), **flags)
    assert response["allowed"] is True
    (warning,) = response["warnings"]
    assert text in warning
    assert warning.endswith(" (rule effective-policy)")


@pytest.mark.parametrize("flags", [{"pod_policies": False}, {"mutations": ()}])
def test_ignored_responders_are_denied_unless_they_are_stored_already(flags):
    status = respond(policy_review(responders=FAILOVER), **flags)["status"]
    assert status["code"] == 403
    assert "registration.pods.policies=true" in status["message"]
    update = respond(policy_review("UPDATE", responders=FAILOVER), **flags)
    (warning,) = update["warnings"]
    assert update["allowed"] is True
    assert "registration.pods.policies=true" in warning


def test_installation_without_flags_gets_no_false_warning():
    assert "warnings" not in respond(policy_review(responders=FAILOVER, wait={"atMost": "4h"}))


def test_status_writes_and_audit_only_get_no_warning():
    assert "warnings" not in respond(policy_review("UPDATE", "status"))
    response = respond(policy_review(), audit_only=True)
    assert "warnings" not in response
    assert response["auditAnnotations"]["rules"] == "effective-policy"


def test_denied_policy_gets_no_warning_and_its_message_names_the_violated_rule():
    response = respond(policy_review(wait={"atMost": "soon"}), gate="off")
    assert "warnings" not in response
    assert response["status"]["message"].endswith("(rule well-formed-wait)")


@pytest.mark.parametrize(("template_labels", "count"), [({}, 1), (SURGE, 0)])
def test_surge_label_on_a_deployment_but_not_its_template_gets_a_warning(template_labels, count):
    deployment = {
        "metadata": {**metadata("web"), "labels": SURGE},
        "spec": {"template": {"metadata": {"labels": template_labels}}},
    }
    response = respond(review("CREATE", deployment, kind=("apps", "v1", "Deployment")))
    assert response["allowed"] is True
    fields = [warning.partition(":")[0] for warning in response.get("warnings", ())]
    assert fields == ["metadata.labels[usher.dev/surge]"] * count


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("place", ["nowhere", "annotation", "field"])
def test_list_in_a_workloads_own_metadata_gets_a_warning_unless_its_template_has_one(kind, place):
    document = workload(kind, own=FAILOVER if place == "annotation" else ())
    if place == "field":
        template_of(document)["spec"]["evictionResponders"] = FAILOVER
    document["metadata"]["annotations"] = {RESPONDERS_ANNOTATION: json.dumps(FAILOVER)}
    group, _, version = document["apiVersion"].rpartition("/")
    response = respond(review("CREATE", document, kind=(group, version, kind)))
    assert response["allowed"] is True
    expected = (
        f"metadata.annotations[{RESPONDERS_ANNOTATION}]: has no effect here: only pods have "
        f"responders; move it to {schema_of(document).root}.metadata.annotations"
    )
    warnings = [each[: len(expected)] for each in response.get("warnings", ())]
    assert warnings == ([expected] if place == "nowhere" else [])


def rollout_review(new, old):
    return review("UPDATE", new, old, kind=("apps", "v1", "StatefulSet"))


@pytest.mark.parametrize("is_hand_written", [False, True])
def test_rollout_of_an_invalid_list_is_admitted_with_one_warning(is_hand_written):
    call = rollout_review(with_new_image(INVALID), INVALID)
    if is_hand_written:
        del call["request"]["requestKind"]
    response = respond(call)
    assert (response["allowed"], "status" in response) == (True, False)
    (warning,) = response["warnings"]
    assert "[usher.dev/eviction-responders][0].priority: Invalid value: 500: " in warning
    assert DENIED_PODS in warning
    assert warning.endswith(" (rule unreserved-priorities)")


def test_no_pod_is_said_to_be_denied_after_scaling_in_an_audit_or_for_a_denied_update():
    scaled = workload("StatefulSet", own=RESERVED, replicas=1)
    assert "warnings" not in respond(rollout_review(scaled, INVALID))
    new = with_new_image(INVALID)
    assert "warnings" not in respond(rollout_review(new, INVALID), audit_only=True)
    denial = respond(rollout_review(new, workload("StatefulSet")))
    assert "warnings" not in denial
    assert denial["status"]["message"].endswith("(rule unreserved-priorities)")
