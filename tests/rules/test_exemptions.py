"""Which users each guard exempts. Every protected write is tried as every kind of user."""

from dataclasses import replace
from typing import Final

import pytest

from rules.evaluate import EnforcementPolicy, Validation
from rules.model.request import User
from tests.rules.case_requests import CASES, as_request, facts_for

SYSTEM: Final = "system:serviceaccount:kube-system"
LISTED: Final = "system:serviceaccount:usher-system:usher"
POLICY: Final = EnforcementPolicy(controllers={LISTED})
USERS: Final = {
    "superuser": User("root", ("system:authenticated", "system:masters")),
    "manager": User("system:kube-controller-manager"),
    "listed": User(LISTED),
    "controller": User(f"{SYSTEM}:evictionrequest-controller"),
    "evictor": User(f"{SYSTEM}:imperative-eviction-responder-controller"),
    "garbage collector": User(f"{SYSTEM}:generic-garbage-collector"),
    "namespace controller": User(f"{SYSTEM}:namespace-controller"),
    # No guard exempts the rest.
    "editor": User("jane", ("system:authenticated",)),
    "nameless": User(""),
    "another controller": User(f"{SYSTEM}:job-controller", ("system:serviceaccounts:kube-system",)),
    "longer name": User(f"{SYSTEM}:evictionrequest-controller-2"),
    "longer listed name": User(f"{LISTED}-2"),
    "tenant's controller": User("system:serviceaccount:acme:evictionrequest-controller"),
    "tenant's evictor": User("system:serviceaccount:acme:imperative-eviction-responder-controller"),
    "tenant's collector": User("system:serviceaccount:acme:generic-garbage-collector"),
    "named like a group": User("system:masters"),
    "groups named like users": User("jane", ("system:kube-controller-manager", LISTED)),
}
SUPERUSER: Final = {"superuser"}
CONTROLLERS: Final = {"manager", "listed", "controller"}
EVICTORS: Final = {"manager", "listed", "evictor"}
COLLECTORS: Final = {"manager", "garbage collector", "namespace controller"}

EXEMPT: Final[dict[str, dict[str, set[str]]]] = {
    "controller-fields": {
        "a responder that claims the pod is gone": SUPERUSER | CONTROLLERS,
        "a requester slipped in, and a generation": SUPERUSER | CONTROLLERS,
        "the outcome of a request, by its requester": SUPERUSER | CONTROLLERS,
    },
    "controller-objects": {
        "an eviction by an editor": SUPERUSER | CONTROLLERS,
        "a deletion by an editor": SUPERUSER | CONTROLLERS | COLLECTORS,
        "an owner by an editor": SUPERUSER | CONTROLLERS | COLLECTORS,
        "a finalizer by an editor": SUPERUSER | CONTROLLERS | COLLECTORS,
    },
    "eviction-right": {
        "somebody who may evict another pod": SUPERUSER,
        "a withdrawn request made good again": SUPERUSER,
        "a queued request is activated": SUPERUSER,
        "delete options on an active request": SUPERUSER,
    },
    "requester-identity": {
        "a request in the name of another": SUPERUSER,
        "a withdrawal by another": SUPERUSER,
        "a deadline by another": SUPERUSER,
        "a controller makes a request ask for a slot": SUPERUSER,
        "a controller creates a request that asks for a slot": SUPERUSER,
        "another activates a request that asks for a slot": SUPERUSER | CONTROLLERS,
        "a deletion by another": SUPERUSER | CONTROLLERS | COLLECTORS,
        "an owner by another": SUPERUSER | CONTROLLERS | COLLECTORS,
        "a finalizer by another": SUPERUSER | CONTROLLERS | COLLECTORS,
    },
    "responder-identity": {
        "the completion of somebody else": SUPERUSER,
        "a controller starts the next one and writes its message": SUPERUSER,
        "a responder starts another": SUPERUSER | CONTROLLERS,
        "a responder completes the default evictor's turn": SUPERUSER | EVICTORS,
    },
    "target-pair": {
        "an eviction of a pod that was replaced, by a controller": CONTROLLERS,
        "a request for a pod that was replaced": set(),
        "an eviction with the name of one pod and the UID of another": set(),
        "an eviction with the UID of a pod and a name that no pod has": set(),
    },
    "target-truth": {"the pod lives": set(), "a request whose pod lives": set()},
    "condition-finality": {"Unknown after the end": set()},
    "first-sync": {"a completion from the start": set()},
}
"""By guard and by the name of its case, the users who may make that write without a permission."""
BY_ID: Final = {case.id: case for case in CASES}


def violates(guard: str, name: str, user: User, *, has_permissions: bool = False) -> bool:
    case = replace(BY_ID[f"{guard}: {name}"], user=user, may=None if has_permissions else {})
    validation = Validation(as_request(case), POLICY)
    verdict = validation.verdict(facts_for(case, validation))
    assert verdict.unanswered == ()
    return any(violation.rule == guard for violation in verdict.denied)


@pytest.mark.parametrize(
    ("guard", "name"), [(guard, name) for guard, names in EXEMPT.items() for name in names]
)
def test_guard_exempts_exactly_the_documented_users(guard: str, name: str) -> None:
    admitted = {label for label, user in USERS.items() if not violates(guard, name, user)}
    assert admitted == EXEMPT[guard][name]


@pytest.mark.parametrize("guard", ["controller-fields", "controller-objects"])
def test_user_with_every_permission_is_no_controller(guard: str) -> None:
    for name in EXEMPT[guard]:
        assert violates(guard, name, USERS["editor"], has_permissions=True), name
