"""Which writes are validated, and how the enforcement policy treats a violation."""

import pytest
from msgspec.structs import replace

from rules.catalog import GUARDS
from rules.evaluate import (
    MAX_VIOLATIONS,
    EnforcementPolicy,
    Validation,
    evaluate,
    validates_deletion,
)
from rules.model.api import Condition, Eviction, EvictionRequest, Pod
from rules.model.request import Operation
from rules.rule import DenialReason, Enforcement
from tests.cases import Case, load_cases
from tests.rules.case_requests import as_request

BY_ID = {case.id: case for case in load_cases()}
HEARTBEAT = BY_ID["heartbeat-spacing: five seconds apart"]
TARGET = BY_ID["immutable-fields: another target"]


def enforcements(case: Case, policy: EnforcementPolicy) -> list[tuple[str, str]]:
    verdict = evaluate(as_request(case), policy)
    return [(violation.rule, violation.enforcement.value) for violation in verdict.violations]


@pytest.mark.parametrize("mode", [Enforcement.DENY, Enforcement.WARN, Enforcement.AUDIT])
def test_a_guard_is_enforced_as_configured(mode: Enforcement) -> None:
    policy = EnforcementPolicy({"heartbeat-spacing": mode})
    assert enforcements(HEARTBEAT, policy) == [("heartbeat-spacing", mode.value)]
    assert evaluate(as_request(HEARTBEAT), policy).allowed is (mode != Enforcement.DENY)


@pytest.mark.parametrize("cluster", Enforcement)
@pytest.mark.parametrize("own", Enforcement)
def test_mode_of_a_namespace_overrides_the_clusters_only_there(cluster, own):
    guard, request = "target-exists", as_request(BY_ID["target-exists: no such pod"])
    for namespace, expected in ((request.namespace, own), ("elsewhere", cluster)):
        policy = EnforcementPolicy(
            {guard: cluster}, namespace_enforcement={guard: {namespace: own}}
        )
        assert policy.enforcement_for(GUARDS[guard], namespace=request.namespace) == expected
        actual, same = (
            Validation(request, policy),
            Validation(request, EnforcementPolicy({guard: expected})),
        )
        assert actual.needed_lookups() == same.needed_lookups()
        assert actual.verdict() == same.verdict()


def test_audit_mode_and_break_glass_override_the_mode_of_a_namespace():
    guard = GUARDS["heartbeat-spacing"]
    own = {guard.name: {"team-a": Enforcement.DENY}}
    for lenience in ({"audit_only": True}, {"break_glass": {"sre"}}):
        policy = EnforcementPolicy(namespace_enforcement=own, **lenience)
        assert policy.enforcement_for(guard, ["sre"], "team-a") == Enforcement.AUDIT


def test_built_in_rules_have_no_mode_in_a_namespace():
    own = {"immutable-fields": {as_request(TARGET).namespace: Enforcement.OFF}}
    assert enforcements(TARGET, EnforcementPolicy(namespace_enforcement=own)) == [
        ("immutable-fields", "deny")
    ]


def test_a_guard_that_is_off_is_silent() -> None:
    off = {"heartbeat-spacing": Enforcement.OFF}
    assert enforcements(HEARTBEAT, EnforcementPolicy(off)) == []
    assert enforcements(HEARTBEAT, EnforcementPolicy(off, audit_only=True)) == []


def test_disabled_guard_needs_no_lookup() -> None:
    request = as_request(BY_ID["target-exists: no such pod"])
    assert Validation(request, EnforcementPolicy()).needed_lookups()
    assert not Validation(
        request, EnforcementPolicy(dict.fromkeys(GUARDS, Enforcement.OFF))
    ).needed_lookups()


def test_built_in_rules_cannot_be_turned_off() -> None:
    policy = EnforcementPolicy({"immutable-fields": Enforcement.OFF})
    assert enforcements(TARGET, policy) == [("immutable-fields", "deny")]


def test_audit_only_admits_everything_and_reports_the_same_violations() -> None:
    for case in BY_ID.values():
        strict = evaluate(as_request(case))
        lenient = evaluate(as_request(case), EnforcementPolicy(audit_only=True))
        assert lenient.allowed
        assert [v.error for v in lenient.violations] == [v.error for v in strict.violations]
        assert all(v.enforcement == Enforcement.AUDIT for v in lenient.violations)


def test_built_in_rule_violation_has_the_reason_invalid() -> None:
    (violation,) = evaluate(as_request(TARGET)).denied
    assert violation.outcome == DenialReason.INVALID


@pytest.mark.parametrize(
    "changes",
    [
        {"operation": Operation.DELETE, "object": None},
        {"operation": Operation.CONNECT},
        {"operation": Operation.CREATE, "subresource": "status"},
        {"subresource": "scale"},
        {"old_object": None},
    ],
    ids=str,
)
def test_requests_that_no_rule_covers_are_admitted(changes: dict[str, object]) -> None:
    request = as_request(TARGET)._replace(**changes)
    assert evaluate(request).violations == ()


def test_validation_stops_at_the_maximum_number_of_violations() -> None:
    request = as_request(BY_ID["well-formed-conditions: an empty condition"])
    assert isinstance(request.object, Eviction)
    status = replace(request.object.status, conditions=(Condition(),) * 10_000)
    endless = replace(request.object, status=status)
    verdict = evaluate(request._replace(object=endless))
    assert len(verdict.violations) == MAX_VIOLATIONS == 1000
    assert not verdict.allowed


def test_the_response_budget_is_configurable() -> None:
    case = BY_ID["response-budget: six responders"]
    assert enforcements(case, EnforcementPolicy(response_budget=6)) == []


def test_only_deletions_of_evictions_and_requests_are_validated() -> None:
    assert validates_deletion(Eviction)
    assert validates_deletion(EvictionRequest)
    assert not validates_deletion(Pod)
