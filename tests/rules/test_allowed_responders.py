"""The guard allowed-responders compares each list of responders with the cluster's table."""

from dataclasses import replace

import pytest

from rules.admission.prediction import NewPod, predict_denial
from rules.admission.reapplied import with_own_count
from rules.admission.rollouts import rollout_warnings
from rules.evaluate import EnforcementPolicy, Validation, evaluate
from rules.model.api import Pod
from rules.model.decode import decode_model, decode_object
from rules.model.facts import CLUSTER_POLICIES, PoliciesLookup
from rules.model.policies import SURGE_RESPONDER, WAIT_RESPONDER
from rules.model.request import Operation, Request
from rules.pod.responder_lists import OWN_RESPONDERS
from rules.rule import Enforcement
from rules.rule_parts.grants import PriorityRange
from rules.rule_parts.installation import Installation
from rules.rule_parts.patch import render
from tests.builders.policy_manifests import workload
from tests.builders.responder_pods import annotated, with_field
from tests.builders.reviews import NOW
from tests.builders.rollouts import KINDS, schema_of, with_new_image
from tests.rules.json_patch import apply_patch
from tests.rules.revising import CRD, NAMESPACE, NATIVE, facts, policy, request, revise

GUARD = "allowed-responders"
BANDS = {
    "platform.acme.io/*": PriorityRange(50000, 100000),
    "platform.acme.io/logs": PriorityRange(1000, 2000),
    "*": PriorityRange(1000, 49999),
}
STRICT = EnforcementPolicy({GUARD: Enforcement.DENY}, allowed_responders=BANDS)
ONLY_DB = replace(STRICT, allowed_responders={"db.acme.io/*": PriorityRange(1000, 49999)})
MESH = ("mesh.acme.io/drain", 90000)


def entry(name="db.acme.io/failover", priority=10000):
    return {"name": name, "priority": priority}


def write(new, old=None):
    schema = schema_of(new)
    operation = Operation.UPDATE if old else Operation.CREATE
    objects = (decode_object(schema, each) if each else None for each in (new, old))
    return Request(operation, NOW, *objects, namespace=NAMESPACE, root=schema.root)


def denials(asked, settings=STRICT, known=None):
    verdict = evaluate(asked, settings, known) if known else evaluate(asked, settings)
    assert not verdict.unanswered
    return [str(each.error) for each in verdict.denied if each.rule == GUARD]


@pytest.mark.parametrize("build", [annotated, with_field])
@pytest.mark.parametrize(
    ("name", "priority", "key"),
    [
        ("db.acme.io/failover", 1000, None),
        ("db.acme.io/failover", 49999, None),
        ("db.acme.io/failover", 50000, "*"),
        ("platform.acme.io/scan", 50000, None),
        ("platform.acme.io/scan", 49999, "platform.acme.io/*"),
        ("platform.acme.io/logs", 2000, None),
        ("platform.acme.io/logs", 60000, "platform.acme.io/logs"),
        ("my.platform.acme.io/scan", 60000, "*"),
        (SURGE_RESPONDER, 90000, None),
        (WAIT_RESPONDER, 100000, None),
        ("surge.usher.dev/other", 90000, "*"),
    ],
)
def test_most_specific_key_decides_and_the_message_names_it(build, name, priority, key):
    found = denials(request("Pod", build(entry(name, priority))))
    assert len(found) == (key is not None)
    for message in found:
        assert f"[0].priority: Invalid value: {priority}" in message
        assert str(BANDS[key]) in message
        assert f'"{key}"' in message
        assert f"for {name}" in message


def test_name_that_no_key_matches_is_a_violation():
    pod = annotated(entry(), entry("db.acme.com/failover"), entry(SURGE_RESPONDER))
    (message,) = denials(request("Pod", pod), ONLY_DB)
    assert '[1].name: Invalid value: "db.acme.com/failover"' in message


def test_missing_priority_is_left_to_the_built_in_rule():
    verdict = evaluate(request("Pod", with_field({"name": "db.acme.io/failover"})), STRICT)
    assert [each.rule for each in verdict.denied] == ["required-fields"]


def test_guard_warns_by_default_and_a_namespace_can_have_another_mode():
    asked, default = (
        request("Pod", annotated(entry(*MESH))),
        EnforcementPolicy(allowed_responders=BANDS),
    )
    exempt = replace(STRICT, namespace_enforcement={GUARD: {NAMESPACE: Enforcement.OFF}})
    assert [each.enforcement for each in evaluate(asked, default).violations] == [Enforcement.WARN]
    assert not evaluate(asked, exempt).violations
    assert denials(asked._replace(namespace="other"), exempt)


@pytest.mark.parametrize("kind", KINDS)
def test_template_is_judged_when_it_is_created_or_its_list_changes(kind):
    good, bad = workload(kind, own=[entry()]), workload(kind, own=[entry(*MESH)])
    assert denials(write(bad))
    assert denials(write(bad, good))
    assert not denials(write(good, bad))
    rollout = with_new_image(bad)
    assert not denials(write(rollout, bad))
    warnings = rollout_warnings(write(rollout, bad), STRICT, rollout, bad)
    assert [each.rule for each in warnings] == [GUARD]


def test_responder_policy_is_judged_when_it_is_created_or_its_list_changes():
    good, bad = policy("mesh", ("mesh.acme.io/drain", 5000)), policy("mesh", MESH)
    (message,) = denials(request("ResponderPolicy", bad))
    assert message.startswith("spec.responders[0].priority")
    assert denials(request("ResponderPolicy", bad, good))
    annotated_again = bad | {"metadata": {"name": "mesh", "annotations": {"a": "b"}}}
    assert not denials(request("ResponderPolicy", annotated_again, bad))


@pytest.mark.parametrize(
    ("responder", "selector", "is_warned"),
    [
        (MESH, {"matchLabels": {"app": "kv"}}, True),
        (MESH, {}, False),
        (("mesh.acme.io/drain", 5000), {"matchLabels": {"app": "kv"}}, False),
        (("surge.usher.dev/replace", 500), {"matchLabels": {"app": "kv"}}, False),
    ],
)
def test_violating_policy_gets_a_warning_when_its_selector_changes(responder, selector, is_warned):
    old, new = policy("mesh", responder), policy("mesh", responder, podSelector=selector)
    asked = request("ResponderPolicy", new, old)
    assert evaluate(asked, STRICT).allowed
    warnings = rollout_warnings(asked, STRICT, new, old)
    assert ["policy selects will be denied" in each.error.detail for each in warnings] == (
        [True] if is_warned else []
    )


def test_cluster_responder_policy_is_not_judged():
    assert not denials(
        request("ClusterResponderPolicy", policy("mesh", MESH, namespaceSelector={}))
    )


def after_mutation(pod, known, how):
    asked = request("Pod", pod)
    result = with_own_count(asked, pod, revise(asked, pod, known, how))
    return request("Pod", apply_patch(pod, render(result.steps)))


@pytest.mark.parametrize(("build", "how"), [(annotated, CRD), (with_field, NATIVE)])
@pytest.mark.parametrize(
    ("own", "scope", "denied_position"),
    [
        (entry(), {"namespaceSelector": {}}, None),
        (entry(priority=90000), {"namespaceSelector": {}}, 0),
        (entry(), {}, 1),
    ],
)
def test_only_what_a_cluster_policy_adds_is_exempt_and_the_prediction_agrees(
    build, how, own, scope, denied_position
):
    pod, known = build(own), facts(policy("mesh", MESH, **scope))
    found = denials(after_mutation(pod, known, how), known=known)
    assert [f"[{denied_position}].priority" in each for each in found] == (
        [] if denied_position is None else [True]
    )
    assert any("ResponderPolicies" in each for each in found) is (denied_position == 1)
    policies = known.policies(PoliciesLookup(NAMESPACE)) + known.policies(CLUSTER_POLICIES)
    new = NewPod(decode_model(Pod, pod), policies, is_native=how is NATIVE)
    predicted = predict_denial(new, STRICT, NOW)
    assert ([str(predicted.violation.error)] if predicted else []) == found


def claiming_no_own_responder(*entries):
    pod = annotated(*entries)
    pod["metadata"]["annotations"][OWN_RESPONDERS] = "0"
    return request("Pod", pod)


@pytest.mark.parametrize(
    ("listed", "team", "is_denied"),
    [
        (entry(*MESH), "mesh", False),
        (entry(*MESH), "other", True),
        (entry(MESH[0], 90001), "mesh", True),
        (entry(priority=MESH[1]), "mesh", True),
    ],
)
def test_pod_that_claims_an_addition_needs_a_cluster_policy_with_that_entry(
    listed, team, is_denied
):
    mesh = policy("mesh", MESH, namespaceSelector={"matchLabels": {"team": "mesh"}})
    known = facts(mesh, labels={"team": team})
    assert bool(denials(claiming_no_own_responder(listed), known=known)) is is_denied


def test_claimed_addition_is_unanswered_without_the_policies():
    asked = claiming_no_own_responder(entry(*MESH))
    assert all(Validation(asked, STRICT).needed_lookups().values())
    assert evaluate(asked, STRICT).unanswered == (GUARD,)


def test_claimed_addition_is_denied_without_a_lookup_if_policies_add_nothing():
    settings = replace(STRICT, installation=Installation(pod_policies=False))
    assert denials(claiming_no_own_responder(entry(*MESH)), settings)


def test_allowed_pod_needs_no_lookup():
    assert not Validation(claiming_no_own_responder(entry()), STRICT).needed_lookups()
