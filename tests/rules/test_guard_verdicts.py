"""What the cases cannot express: a guard's message, its reason, its mode and its lookups."""

from dataclasses import replace
from itertools import permutations
from typing import Final

import pytest

from rules.api import MAX_REQUESTERS
from rules.evaluate import Policy, Validation, Violation
from rules.facts import Facts, TargetLookup, responder_permission
from rules.rule import DenialReason, Enforcement
from tests.cases import Case, change
from tests.rules.case_requests import CASES, as_request, facts_for

BY_ID: Final = {case.id: case for case in CASES}
FORBIDDING: Final = [
    "controller-fields: the outcome of a request, by its requester",
    "controller-objects: an eviction by an editor",
    "eviction-right: somebody who may evict another pod",
    "requester-identity: a withdrawal by another",
    "responder-identity: the completion of somebody else",
    "target-truth: the pod lives",
]


def violations(case: Case, policy: Policy = Policy()) -> tuple[Violation, ...]:
    validation = Validation(as_request(case), policy)
    return validation.verdict(facts_for(case, validation)).violations


@pytest.mark.parametrize("name", FORBIDDING)
@pytest.mark.parametrize("mode", [Enforcement.DENY, Enforcement.WARN])
def test_guard_has_the_reason_forbidden_and_the_configured_mode(name, mode):
    case = BY_ID[name]
    (violation,) = violations(case, Policy({case.rule: mode}))
    assert (violation.outcome, violation.enforcement) == (DenialReason.FORBIDDEN, mode)


@pytest.mark.parametrize("name", FORBIDDING)
def test_break_glass_covers_only_the_members_of_its_group(name):
    case, policy = BY_ID[name], Policy(break_glass={"oncall"})
    users = {
        case.user._replace(groups=("devs", "oncall")): Enforcement.AUDIT,
        case.user._replace(groups=("devs", "oncall-trainees")): Enforcement.DENY,
        case.user._replace(name="oncall", groups=()): Enforcement.DENY,
    }
    for user, mode in users.items():
        found = violations(replace(case, user=user), policy)
        assert {violation.enforcement for violation in found} == {mode}, user


@pytest.mark.parametrize(
    ("name", "text"),
    [
        (
            "controller-objects: an eviction by an editor",
            "'jane' is not one; to have a pod evicted, create an EvictionRequest",
        ),
        (
            "eviction-right: somebody who may evict another pod",
            "may not evict pod 'web-0' in namespace 'default'; a Role with",
        ),
        (
            "requester-identity: a deletion by another",
            "may not delete a request of 'nodes.acme.io/drain' in namespace 'default'; a Role with",
        ),
        ("response-budget: six responders", "6 silent ones would hold an eviction for 120 minutes"),
        (
            "target-pair: a request with the name of one pod and the UID of another",
            "has this name now; this one is that of pod 'db-0'",
        ),
    ],
)
def test_message_names_the_cause_or_the_narrowest_remedy(name, text):
    (violation,) = violations(BY_ID[name])
    assert text in str(violation.error)


@pytest.mark.parametrize(
    ("denying", "warning"), list(permutations(["target-pair", "target-exists"]))
)
def test_shared_lookup_is_required_if_any_of_its_guards_denies(denying, warning):
    request = as_request(BY_ID["target-exists: a pod that runs"])
    for mode, is_required in ((Enforcement.DENY, True), (Enforcement.WARN, False)):
        policy = Policy({denying: mode, warning: Enforcement.WARN})
        ((lookup, required),) = Validation(request, policy).needed_lookups().items()
        assert (type(lookup), required) == (TargetLookup, is_required)


def test_guard_with_only_one_of_its_two_answers_is_reported_as_skipped():
    request = as_request(BY_ID["responder-identity: two entries, one of them another's"])
    facts = Facts({responder_permission("db.acme.io/failover", "default"): True})
    assert Validation(request).verdict(facts).unanswered == ("responder-identity",)


@pytest.mark.parametrize(
    ("name", "covering"),
    [("db.acme.io/failover", ("db.acme.io/*",)), ("failover", ())],
)
def test_only_a_names_own_domain_covers_it(name, covering):
    assert responder_permission(name, "db").names == (name, *covering)


@pytest.mark.parametrize(
    ("dropped", "kept", "is_warned"),
    [
        ("Eviction", "Eviction", False),
        ("Eviction", "Withdrawn", True),
        ("Withdrawn", "Eviction", False),
        ("Withdrawn", "Withdrawn", False),
    ],
)
def test_full_list_may_drop_an_active_requester_only_if_it_keeps_no_withdrawn_one(
    dropped, kept, is_warned
):
    case = BY_ID["requesters-preserved: a requester that withdraws"]
    intents = [dropped, kept, *["Eviction"] * (MAX_REQUESTERS - 1)]
    requesters = [{"name": f"a.io/{i}", "intent": each} for i, each in enumerate(intents)]
    old = change(case.object, {"status.requesters": requesters[:-1]})
    new = change(case.object, {"status.requesters": requesters[1:]})
    found = violations(replace(case, object=new, old_object=old))
    assert [each.rule for each in found] == ([case.rule] if is_warned else [])
