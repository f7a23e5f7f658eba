"""An update of a pod template is denied or gets a warning if the pods from it will be denied."""

import json
from dataclasses import replace

import pytest

from rules import catalog
from rules.admission.rollouts import rollout_warnings
from rules.evaluate import EnforcementPolicy, evaluate
from rules.model.api import RESPONDERS_ANNOTATION
from rules.model.decode import decode_object
from rules.model.request import Operation, Request, User
from rules.rule import Enforcement
from tests.builders.policy_manifests import BACKUP, FAILOVER, workload
from tests.builders.reviews import NOW
from tests.builders.rollouts import (
    DENIED_PODS,
    KINDS,
    RESERVED,
    schema_of,
    template_of,
    with_new_image,
)

INVALID = workload("StatefulSet", own=RESERVED)
BUDGET = "response-budget"
STRICT = EnforcementPolicy({BUDGET: Enforcement.DENY}, response_budget=1)
TWO = [FAILOVER, BACKUP]


def update(new, old):
    schema = schema_of(new)
    objects = (decode_object(schema, each) for each in (new, old))
    user = User("jane", ("sre",))
    return Request(Operation.UPDATE, NOW, *objects, namespace="shop", root=schema.root, user=user)


def warned_rules(new, old, policy=EnforcementPolicy()):
    """Also check that the update is admitted, and that its pod gets the causes of the warnings."""
    request = update(new, old)
    assert evaluate(request, policy).allowed
    warnings = rollout_warnings(request, policy, new, old)
    pod = {"apiVersion": "v1", "kind": "Pod"} | template_of(new)
    creation = Request(Operation.CREATE, NOW, decode_object(schema_of(pod), pod), namespace="shop")
    denied = evaluate(creation, policy).denied if warnings else ()
    for warning, cause in zip(warnings, denied, strict=True):
        assert warning.enforcement == Enforcement.WARN
        assert str(warning.error).startswith(f"{request.root}.{cause.error}")
        assert DENIED_PODS in warning.error.detail
    return [each.rule for each in warnings]


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("is_native", [False, True])
def test_changed_template_of_each_kind_is_warned_about(kind, is_native):
    old = workload(kind, own=() if is_native else RESERVED)
    if is_native:
        template_of(old)["spec"]["evictionResponders"] = RESERVED
    assert warned_rules(with_new_image(old), old) == ["unreserved-priorities"]
    assert warned_rules(old, old) == []


@pytest.mark.parametrize(
    ("text", "rule"),
    [("failover", "readable-annotation"), (json.dumps([FAILOVER] * 2), "unique-keys")],
)
def test_restart_is_warned_about_for_other_errors(text, rule):
    old, new = workload(), workload()
    template_of(old)["metadata"]["annotations"] = {RESPONDERS_ANNOTATION: text}
    template_of(new)["metadata"]["annotations"] = {RESPONDERS_ANNOTATION: text, "restartedAt": "1"}
    assert warned_rules(new, old) == [rule]


@pytest.mark.parametrize(
    "old",
    [
        workload(own=RESERVED, paused=True),
        workload("StatefulSet", own=RESERVED, updateStrategy={"type": "OnDelete"}),
        workload("Job", own=RESERVED, suspend=True),
    ],
    ids=["paused", "OnDelete", "suspended"],
)
def test_rollout_that_starts_later_is_warned_about_when_the_template_changes(old):
    assert warned_rules(with_new_image(old), old) == ["unreserved-priorities"]


@pytest.mark.parametrize(
    "new",
    [
        workload("StatefulSet", own=RESERVED, replicas=5),
        INVALID | {"metadata": INVALID["metadata"] | {"labels": {"team": "a"}}},
        with_new_image(workload("StatefulSet", own=[FAILOVER])),
        workload("StatefulSet"),
    ],
    ids=["scaled", "labeled", "corrected", "removed"],
)
def test_other_updates_get_no_warning(new):
    assert warned_rules(new, INVALID) == []


@pytest.mark.parametrize(
    ("settings", "rules"),
    [
        ({"enforcement": {BUDGET: Enforcement.OFF}}, []),
        ({"enforcement": {BUDGET: Enforcement.AUDIT}}, []),
        ({"enforcement": {BUDGET: Enforcement.DENY}}, [BUDGET]),
        ({"enforcement": {BUDGET: Enforcement.DENY}, "break_glass": {"sre"}}, [BUDGET]),
        ({"namespace_enforcement": {BUDGET: {"shop": Enforcement.DENY}}}, [BUDGET]),
        ({"namespace_enforcement": {BUDGET: {"shop": Enforcement.AUDIT}}}, []),
    ],
)
def test_guard_counts_only_if_it_denies_the_controllers_pods(settings, rules):
    policy, old = EnforcementPolicy(response_budget=1, **settings), workload(own=[FAILOVER, BACKUP])
    assert warned_rules(with_new_image(old), old, policy) == rules


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("modes", [{}, {BUDGET: {"other": Enforcement.DENY}}])
def test_guard_that_warns_does_so_once_for_each_change_to_the_template(kind, modes):
    policy, old = (
        EnforcementPolicy(response_budget=1, namespace_enforcement=modes),
        workload(kind, own=TWO),
    )

    def warnings(new, old):
        request = update(new, old)
        return [*evaluate(request, policy).violations, *rollout_warnings(request, policy, new, old)]

    (warning,) = warnings(with_new_image(old), old)
    assert (warning.rule, warning.enforcement) == (BUDGET, Enforcement.WARN)
    assert DENIED_PODS not in warning.error.detail
    assert warnings(old, workload(kind, own=[FAILOVER])) == [warning]
    assert warnings(old, old) == []


def test_update_that_a_break_glass_group_takes_over_the_budget_is_warned_about():
    policy = replace(STRICT, break_glass={"sre"})
    assert warned_rules(workload(own=TWO), workload(own=[FAILOVER]), policy) == [BUDGET]


def with_list(kind, responders, *, is_native):
    document = workload(kind, own=() if is_native else responders)
    if is_native:
        template_of(document)["spec"]["evictionResponders"] = responders
    return document


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("is_native", [False, True])
@pytest.mark.parametrize(
    ("before", "after", "rules"),
    [(1, 2, [BUDGET]), (0, 2, [BUDGET]), (3, 2, [BUDGET]), (2, 2, []), (2, 1, []), (0, 1, [])],
)
def test_guard_judges_each_changed_list_of_a_template(kind, is_native, before, after, rules):
    responders = [*TWO, {"name": "mesh.acme.io/drain", "priority": 3000}]
    new, old = (with_list(kind, responders[:n], is_native=is_native) for n in (after, before))
    verdict = evaluate(update(with_new_image(new), old), STRICT)
    assert [each.rule for each in verdict.denied] == rules


def test_guard_leaves_a_running_pods_list_to_the_rule_that_fixes_it():
    verdict = evaluate(update(workload("Pod", own=TWO), workload("Pod")), STRICT)
    assert [each.rule for each in verdict.violations] == ["fixed-pod-responders"]


def test_every_rule_for_new_pods_also_judges_updates():
    assert [rule.name for rule in catalog.POD if rule.create and not rule.update] == []


def test_webhook_that_only_audits_denies_no_pod():
    assert warned_rules(with_new_image(INVALID), INVALID, EnforcementPolicy(audit_only=True)) == []


def test_pods_creations_and_status_updates_get_no_warning():
    pod = workload("Pod", own=RESERVED)
    assert warned_rules(with_new_image(pod), pod) == []
    new = with_new_image(INVALID)
    for change in ({"operation": Operation.CREATE}, {"subresource": "status"}):
        request = update(new, INVALID)._replace(**change)
        assert rollout_warnings(request, EnforcementPolicy(), new, INVALID) == []


def test_template_that_cannot_be_compared_counts_as_changed():
    text = json.dumps(INVALID).encode()
    huge = text.replace(b'"image": "c"', b'"image": 1e999')
    assert len(rollout_warnings(update(INVALID, INVALID), EnforcementPolicy(), huge, text)) == 1
