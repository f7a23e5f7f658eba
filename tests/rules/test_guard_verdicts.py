"""What the cases cannot express: a guard's message, its reason, its mode and its lookups."""

from dataclasses import replace
from itertools import permutations
from typing import Final

import pytest

from rules.evaluate import EnforcementPolicy, Validation, Verdict, Violation
from rules.model.api import MAX_REQUESTERS
from rules.model.facts import (
    EvictPermissionLookup,
    Facts,
    TargetLookup,
    requester_permission,
    responder_permission,
)
from rules.model.lifecycle.request_metadata import GATE_REQUESTER, gate_request_name
from rules.rule import DenialReason, Enforcement
from tests.builders.served_objects import uid
from tests.cases import NOW, Case, change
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


def violations(
    case: Case, policy: EnforcementPolicy = EnforcementPolicy()
) -> tuple[Violation, ...]:
    validation = Validation(as_request(case), policy)
    return validation.verdict(facts_for(case, validation)).violations


@pytest.mark.parametrize("name", FORBIDDING)
@pytest.mark.parametrize("mode", [Enforcement.DENY, Enforcement.WARN])
def test_guard_has_the_reason_forbidden_and_the_configured_mode(name, mode):
    case = BY_ID[name]
    (violation,) = violations(case, EnforcementPolicy({case.rule: mode}))
    assert (violation.outcome, violation.enforcement) == (DenialReason.FORBIDDEN, mode)


@pytest.mark.parametrize("name", FORBIDDING)
def test_break_glass_covers_only_the_members_of_its_group(name):
    case, policy = BY_ID[name], EnforcementPolicy(break_glass={"oncall"})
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
        policy = EnforcementPolicy({denying: mode, warning: Enforcement.WARN})
        ((lookup, required),) = Validation(request, policy).needed_lookups().items()
        assert (type(lookup), required) == (TargetLookup, is_required)


def test_guard_with_only_one_of_its_two_answers_is_reported_as_skipped():
    request = as_request(BY_ID["responder-identity: two entries, one of them another's"])
    facts = Facts({responder_permission("db.acme.io/failover", "default"): True})
    assert Validation(request, EnforcementPolicy()).verdict(facts).unanswered == (
        "responder-identity",
    )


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


@pytest.mark.parametrize(
    ("added", "warnings"), [(0, 2), (2, 0)], ids=["the list shrinks", "the list stays full"]
)
def test_full_list_may_drop_requesters_only_for_new_ones(added, warnings):
    case = BY_ID["requesters-preserved: a requester that withdraws"]
    intents = ["Withdrawn", *["Eviction"] * (MAX_REQUESTERS - 1 + added)]
    requesters = [{"name": f"a.io/{i}", "intent": each} for i, each in enumerate(intents)]
    old = change(case.object, {"status.requesters": requesters[:MAX_REQUESTERS]})
    new = change(case.object, {"status.requesters": requesters[2:]})
    assert len(violations(replace(case, object=new, old_object=old))) == warnings


def test_guards_look_up_pods_and_permissions_in_the_namespace_of_the_write():
    for case in CASES:
        validation = Validation(as_request(case)._replace(namespace="shop"), EnforcementPolicy())
        for lookup in validation.needed_lookups():
            scoped = lookup.target if isinstance(lookup, EvictPermissionLookup) else lookup
            assert scoped.namespace == "shop", case.id
        assert validation.verdict(facts_for(case, validation)).unanswered == (), case.id


@pytest.mark.parametrize(
    ("annotation", "namespace"), [("wait-start-time", ""), ("last-call-time", "default")]
)
def test_only_a_hold_on_the_gates_request_needs_the_permission_in_all_namespaces(
    annotation, namespace
):
    case = BY_ID["requester-identity: a deadline by another"]
    name = gate_request_name(case.object["spec"]["target"]["pod"]["uid"])
    old = change(case.old_object, {"metadata.name": name, "spec.requester": GATE_REQUESTER})
    new = change(old, {f"metadata.annotations[usher.dev/{annotation}]": NOW})
    validation = Validation(
        as_request(replace(case, object=new, old_object=old)), EnforcementPolicy()
    )
    assert validation.needed_lookups() == {requester_permission(GATE_REQUESTER, namespace): True}


@pytest.mark.parametrize(
    ("name", "skipped"),
    [("an owner by an editor", ("controller-objects",)), ("a label by an editor", ())],
)
def test_guard_is_reported_as_skipped_if_it_needs_the_unknown_user(name, skipped):
    request = as_request(BY_ID[f"controller-objects: {name}"])._replace(user=None)
    assert Validation(request, EnforcementPolicy()).verdict() == Verdict(unanswered=skipped)


@pytest.mark.parametrize(
    ("name", "claim"),
    [
        ("target-truth: the pod lives", {"spec.target.pod.uid": uid(1)}),
        (
            "controller-objects: a finalizer taken away by an editor",
            {"metadata.deletionTimestamp": NOW},
        ),
    ],
)
def test_write_cannot_exempt_itself_because_the_stored_object_decides(name, claim):
    case = BY_ID[name]
    found = violations(replace(case, object=change(case.object, claim)))
    assert case.rule in {violation.rule for violation in found}
