"""Properties of every guard, for any write, caller and cluster."""

import json
import random
from collections.abc import Iterable, Iterator
from typing import Final

import pytest
from hypothesis import given
from hypothesis import strategies as st

from rules.catalog import GUARDS
from rules.evaluate import EnforcementPolicy, Validation, Violation
from rules.model.decode import KIND_SCHEMAS, decode_object, load
from rules.model.facts import (
    EvictPermissionLookup,
    EvictPermissionResult,
    Facts,
    LivePod,
    Lookup,
    LookupResult,
    NamedPod,
    Permission,
    PodsByNameAndUid,
    TargetLookup,
)
from rules.model.request import Operation, Request, User, ValidatedObject
from rules.rule import Enforcement
from rules.rule_parts.callers import COLLECTORS, CONTROLLERS, EVICTORS, SUPERUSERS
from rules.text.times import parse_time
from tests.differential.generator import UIDS, Case, Generator

pytestmark = pytest.mark.slow

OURS: Final = "system:serviceaccount:usher-system:usher-controller"
ONCALL: Final = "oncall"
IDENTITY_GUARDS: Final = {
    "responder-identity",
    "controller-fields",
    "requester-identity",
    "eviction-right",
    "controller-objects",
}
"""What depends on the caller alone."""
_NAMES: Final = sorted({*CONTROLLERS, *EVICTORS, *COLLECTORS, OURS, "jane", ""})
_DELETIONS: Final = 0.2

_WRITES: Final = 10
"""Writes per example. Few of them need a lookup."""

# By a seed, because choices that are drawn one by one are mostly the simplest ones.
CHANCE: Final = st.integers(0, 2**32).map(random.Random)
CALLERS: Final = st.builds(
    User, st.sampled_from(_NAMES), st.sampled_from([(), ("devs",), (ONCALL,), (SUPERUSERS,)])
)
POLICIES: Final = st.builds(
    lambda enforcement: EnforcementPolicy(
        enforcement, controllers=frozenset({OURS}), break_glass=frozenset({ONCALL})
    ),
    st.dictionaries(st.sampled_from(list(GUARDS)), st.sampled_from(Enforcement)),
)
STRICT: Final = EnforcementPolicy(
    dict.fromkeys(GUARDS, Enforcement.DENY), controllers=frozenset({OURS})
)
PODS: Final = st.none() | st.builds(LivePod, st.sampled_from(UIDS[:2]), st.booleans())


def validations(
    chance: random.Random, user: User, policy: EnforcementPolicy
) -> Iterator[Validation]:
    """Random writes and deletions of ``user``."""
    for case in Generator(chance).cases(_WRITES):
        yield Validation(_request(case, chance, user), policy)


def _request(case: Case, chance: random.Random, user: User) -> Request:
    case = load(json.dumps(case).encode())
    new, old = (_shape(case, name) for name in ("object", "oldObject"))
    is_deletion = chance.random() < _DELETIONS and not case["subresource"]
    return Request(
        operation=Operation.DELETE if is_deletion else Operation(case["operation"]),
        subresource=case["subresource"],
        object=None if is_deletion else new,
        old_object=old or new if is_deletion else old,
        now=parse_time(case["now"]),
        namespace="default",
        user=user,
    )


def _shape(case: Case, name: str) -> ValidatedObject | None:
    document = case.get(name)
    group, _, version = case["object"]["apiVersion"].rpartition("/")
    return decode_object(KIND_SCHEMAS[group, version, case["kind"]], document) if document else None


def answered(questions: Iterable[Lookup], chance: random.Random, pod: LivePod | None) -> Facts:
    """Grant some permissions at random. Every pod lookup returns ``pod``."""
    return Facts({question: _answer(question, chance, pod) for question in questions})


def _answer(question: Lookup, chance: random.Random, pod: LivePod | None) -> LookupResult:
    is_granted = chance.random() < 0.5
    if isinstance(question, EvictPermissionLookup):
        return EvictPermissionResult(question.target.name, is_granted)
    if isinstance(question, TargetLookup):
        name = question.name if chance.random() < 0.5 else "another"
        has_uid = pod is not None and pod.uid == question.uid
        return PodsByNameAndUid(pod, NamedPod(name, pod) if pod is not None and has_uid else None)
    return is_granted if isinstance(question, Permission) else pod


def _granted(question: Lookup) -> LookupResult:
    """Return the answer that grants a permission check, or None for any other lookup."""
    if isinstance(question, EvictPermissionLookup):
        return EvictPermissionResult(question.target.name, is_granted=True)
    return True if isinstance(question, Permission) else None


def rules_and_fields(violations: tuple[Violation, ...]) -> set[tuple[str, str]]:
    return {(violation.rule, str(violation.error.field)) for violation in violations}


@given(CHANCE, CALLERS, POLICIES, PODS)
def test_guards_declare_exactly_the_lookups_they_need(
    chance: random.Random, user: User, policy: EnforcementPolicy, pod: LivePod | None
) -> None:
    for inquiry in validations(chance, user, policy):
        facts = answered(inquiry.needed_lookups(), chance, pod)
        verdict = inquiry.verdict(facts)
        assert verdict.unanswered == ()
        for question in facts.answers:
            others = {each: answer for each, answer in facts.answers.items() if each != question}
            without = inquiry.verdict(Facts(others))
            assert without.unanswered
            # A guard without its answer reports nothing. The others report the same as before.
            known = [each for each in verdict.violations if each.rule not in without.unanswered]
            assert list(without.violations) == known


@given(CHANCE, CALLERS, POLICIES, PODS)
def test_only_lookups_of_denying_guards_are_required(
    chance: random.Random, user: User, policy: EnforcementPolicy, pod: LivePod | None
) -> None:
    for inquiry in validations(chance, user, policy):
        needed = [question for question, must in inquiry.needed_lookups().items() if must]
        verdict = inquiry.verdict(answered(needed, chance, pod))
        modes = {policy.enforcement_for(GUARDS[name], user.groups) for name in verdict.unanswered}
        assert Enforcement.DENY not in modes


@given(CHANCE, CALLERS, POLICIES, PODS)
def test_additional_permission_never_causes_a_denial(
    chance: random.Random, user: User, policy: EnforcementPolicy, pod: LivePod | None
) -> None:
    for inquiry in validations(chance, user, policy):
        facts = answered(inquiry.needed_lookups(), chance, pod)
        before = inquiry.verdict(facts)
        for question in facts.answers:
            if granted := _granted(question):
                after = inquiry.verdict(Facts({**facts.answers, question: granted}))
                assert after.allowed or not before.allowed
                assert rules_and_fields(after.violations) <= rules_and_fields(before.violations)


@given(CHANCE, CALLERS, PODS)
def test_no_identity_guard_refuses_a_superuser(
    chance: random.Random, user: User, pod: LivePod | None
) -> None:
    superuser = user._replace(groups=(*user.groups, SUPERUSERS))
    for inquiry in validations(chance, superuser, STRICT):
        questions = inquiry.needed_lookups()
        assert not any(map(_granted, questions))
        verdict = inquiry.verdict(answered(questions, chance, pod))
        assert not IDENTITY_GUARDS & {violation.rule for violation in verdict.violations}


@given(CHANCE, CALLERS, POLICIES, PODS)
def test_no_guard_denies_a_break_glass_user(
    chance: random.Random, user: User, policy: EnforcementPolicy, pod: LivePod | None
) -> None:
    member = user._replace(groups=(*user.groups, ONCALL))
    for inquiry in validations(chance, member, policy):
        questions = inquiry.needed_lookups()
        assert True not in questions.values()  # and no lookup is required for them
        verdict = inquiry.verdict(answered(questions, chance, pod))
        assert not GUARDS.keys() & {violation.rule for violation in verdict.denied}
