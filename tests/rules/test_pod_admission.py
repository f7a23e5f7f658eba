"""The prediction for a new pod follows the settings that the webhook publishes."""

from datetime import UTC, datetime

import pytest

from rules._admission.prediction import (
    STRICTEST,
    NewPod,
    PodAdmission,
    describe_pod_admission,
    predict_denial,
    read_pod_admission,
)
from rules._rule_parts.installation import Installation
from rules.api import Pod
from rules.decode import decode_model
from rules.evaluate import Policy, evaluate
from rules.policies import ResponderPolicy
from rules.rule import Enforcement
from tests.builders.responder_pods import ADDED, FIRST, SECOND, annotated, with_field
from tests.cases import load_cases
from tests.rules.revising import policy, request

NOW = datetime(2026, 7, 1, tzinfo=UTC)
GUARDS = ("response-budget", "managing-priority")
POLICIES = [
    Policy(),
    Policy(dict.fromkeys(GUARDS, Enforcement.DENY), audit_only=True),
    *(Policy({guard: mode}, response_budget=1) for guard in GUARDS for mode in Enforcement),
]
NEW_PODS = [each.object for each in load_cases() if (each.object or {}).get("kind") == "Pod"]


def published(settings, namespace="default"):
    return read_pod_admission(["other", f'299 - "{describe_pod_admission(settings, namespace)}"'])


@pytest.mark.parametrize("settings", POLICIES)
def test_predicted_pod_denial_equals_the_webhooks_decision_for_every_sample_pod(settings):
    assert len(NEW_PODS) > 20
    for document in NEW_PODS:
        creation = request("Pod", document)
        new, denied = NewPod(creation.object), evaluate(creation, settings).denied
        denial = predict_denial(new, published(settings), NOW)
        assert (denial and denial.violation) == next(iter(denied), None)
        assert denial is None or predict_denial(new, STRICTEST, NOW)


def test_published_settings_are_those_of_the_probes_namespace():
    own = {"response-budget": {"team-a": Enforcement.DENY}}
    settings = Policy(response_budget=0, namespace_enforcement=own)
    new, elsewhere = NewPod(decode_model(Pod, annotated(FIRST))), published(settings, "team-b")
    assert predict_denial(new, published(settings, "team-a"), NOW)
    assert not predict_denial(new, elsewhere, NOW)
    assert elsewhere.varies_by_namespace
    assert predict_denial(new, elsewhere.with_denying_guards(), NOW)


def test_no_admission_settings_are_parsed_from_another_warning():
    assert (
        read_pod_admission(["Usher's gate answered: no such pod (mode=hold secret=valid)"]) is None
    )


@pytest.mark.parametrize("is_registered", [True, False])
def test_published_webhook_settings_say_whether_policies_add_responders_to_pods(is_registered):
    settings = Policy(installation=Installation(pod_policies=is_registered))
    assert published(settings).adds_responders is is_registered


@pytest.mark.parametrize(("build", "is_native"), [(annotated, False), (with_field, True)])
def test_responders_added_by_policies_count_toward_a_pods_response_budget(build, is_native):
    def predict(*entries, added=ADDED, adds_responders=True):
        policies = [decode_model(ResponderPolicy, policy("mesh", added))]
        new = NewPod(decode_model(Pod, build(*entries)), policies, is_native=is_native)
        settings = Policy({"response-budget": Enforcement.DENY}, response_budget=1)
        return predict_denial(new, PodAdmission(settings, adds_responders), NOW)

    assert predict() is None
    assert predict(FIRST).additions == "mesh.acme.io/drain (ResponderPolicy mesh)"
    assert predict(FIRST, adds_responders=False) is None
    assert predict(FIRST, added=(FIRST["name"], 5000)) is None
    assert predict(FIRST, SECOND).additions == ""
