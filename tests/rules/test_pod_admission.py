"""The prediction for a new pod follows the settings, and their digest tells them apart."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest

from cluster.installation.registration.probe import format_gate_answer, read_gate_answers
from rules.admission.prediction import (
    STRICTEST,
    NewPod,
    pod_settings_digest,
    predict_denial,
)
from rules.evaluate import EnforcementPolicy, evaluate
from rules.model.api import Pod
from rules.model.decode import decode_model
from rules.model.policies import ResponderPolicy
from rules.rule import Enforcement
from rules.rule_parts.grants import Grant, Grants, PriorityRange
from rules.rule_parts.installation import Installation
from tests.builders.responder_pods import ADDED, FIRST, SECOND, annotated, with_field
from tests.cases import load_cases
from tests.rules.revising import policy, request

NOW = datetime(2026, 7, 1, tzinfo=UTC)
GUARDS = ("response-budget", "managing-priority")
POLICIES = [
    EnforcementPolicy(),
    EnforcementPolicy(dict.fromkeys(GUARDS, Enforcement.DENY), audit_only=True),
    *(
        EnforcementPolicy({guard: mode}, response_budget=1)
        for guard in GUARDS
        for mode in Enforcement
    ),
    EnforcementPolicy(
        {"allowed-responders": Enforcement.DENY}, allowed_responders={"*": PriorityRange(1, 2)}
    ),
]
NEW_PODS = [each.object for each in load_cases() if (each.object or {}).get("kind") == "Pod"]


@pytest.mark.parametrize("settings", POLICIES)
def test_predicted_pod_denial_equals_the_webhooks_decision_for_every_sample_pod(settings):
    assert len(NEW_PODS) > 20
    for document in NEW_PODS:
        creation = request("Pod", document)
        new, denied = NewPod(creation.object), evaluate(creation, settings).denied
        denial = predict_denial(new, settings, NOW)
        assert (denial and denial.violation) == next(iter(denied), None)
        assert denial is None or predict_denial(new, STRICTEST, NOW)


def test_digest_differs_for_each_setting_that_decides_about_pods():
    different = [
        EnforcementPolicy(),
        EnforcementPolicy({"response-budget": Enforcement.DENY}),
        EnforcementPolicy(audit_only=True),
        EnforcementPolicy(response_budget=0),
        EnforcementPolicy(
            responder_grants=Grants([Grant("a", ("shop",), {"*": PriorityRange(1000, 2000)})])
        ),
        EnforcementPolicy(allowed_responders={"*": PriorityRange(1000, 2000)}),
        EnforcementPolicy(allowed_responders={"*": PriorityRange(1000, 2001)}),
        EnforcementPolicy(namespace_enforcement={"response-budget": {"team-a": Enforcement.DENY}}),
    ]
    assert len(set(map(pod_settings_digest, different))) == len(different)


def test_digest_ignores_order_defaults_and_settings_that_do_not_judge_pods():
    table = {f"team-{number}.acme.io/*": PriorityRange(1000, 2000) for number in range(100)}
    running = EnforcementPolicy(allowed_responders=table)
    published = replace(
        running,
        allowed_responders=dict(reversed(table.items())),
        enforcement={"response-budget": Enforcement.WARN, "target-exists": Enforcement.OFF},
        namespace_enforcement={"requester-identity": {"team-a": Enforcement.WARN}},
        installation=Installation(gate="off"),
    )
    assert pod_settings_digest(running) == pod_settings_digest(published)


def test_gates_answer_carries_the_digest_as_a_field():
    digest = pod_settings_digest(EnforcementPolicy())
    answer = f'299 - "{format_gate_answer("hold", "valid", digest)}"'
    without_digest = "Usher's gate answered: no such pod (mode=hold secret=valid)"
    of_0_16 = f"{without_digest}. Usher validates pods (settings=4b349983fa40)"
    warnings = ["mode=off secret=none settings=other", answer, of_0_16, without_digest]
    assert [each.settings for each in read_gate_answers(warnings)] == [digest, digest, ""]


@pytest.mark.parametrize(("build", "is_native"), [(annotated, False), (with_field, True)])
def test_responders_added_by_policies_count_toward_a_pods_response_budget(build, is_native):
    def predict(*entries, added=ADDED, adds_responders=True):
        policies = [decode_model(ResponderPolicy, policy("mesh", added))]
        new = NewPod(decode_model(Pod, build(*entries)), policies, is_native=is_native)
        settings = EnforcementPolicy({"response-budget": Enforcement.DENY}, response_budget=1)
        installation = Installation(pod_policies=adds_responders)
        return predict_denial(new, replace(settings, installation=installation), NOW)

    assert predict() is None
    assert predict(FIRST).additions == "mesh.acme.io/drain (ResponderPolicy mesh)"
    assert predict(FIRST, adds_responders=False) is None
    assert predict(FIRST, added=(FIRST["name"], 5000)) is None
    assert predict(FIRST, SECOND).additions == ""


def test_policies_add_responders_only_with_their_webhook_and_outside_excluded_namespaces():
    installation = Installation(pod_policies=True, excluded_namespaces=("usher-system",))
    namespaces = ("shop", "usher-system", "kube-system")
    assert [each for each in namespaces if installation.adds_responders_in(each)] == ["shop"]
    assert not Installation(pod_policies=False).adds_responders_in("shop")
