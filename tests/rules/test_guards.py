"""Guards check the caller only where that can change the verdict."""

from types import SimpleNamespace
from typing import Any

import pytest

from rules.field import Path
from rules.guards import eviction_right, requester_identity
from rules.guards.controller_fields import _lookups
from rules.model.api import EvictionRequest
from rules.model.decode import decode_model
from rules.model.facts import USER_LOOKUP, Lookup
from rules.model.lifecycle.old_hold_format import WAIT_START_ANNOTATION
from rules.model.lifecycle.request_metadata import (
    CORDONED_NODE_ANNOTATION,
    DELETE_OPTIONS_ANNOTATION,
    DRAIN_REQUESTER,
    GATE_REQUESTER,
)
from rules.model.lifecycle.slot_requests import SLOTS_ANNOTATION
from rules.model.request import Operation, User
from rules.rule_parts.callers import Caller


@pytest.mark.parametrize(
    ("field", "questions"), [("status.responders", []), ("status.conditions", [USER_LOOKUP])]
)
def test_caller_is_checked_only_when_a_controller_field_changes(
    field: str, questions: list[Lookup]
) -> None:
    context: Any = SimpleNamespace(changed={Path(field)})
    nothing: Any = None
    assert list(_lookups(nothing, old=nothing, context=context)) == questions


@pytest.mark.parametrize(
    ("before", "after", "intent", "is_checked"),
    [
        (None, "a", "Eviction", True),
        ("a", "b", "Eviction", True),
        ("a", "a", "Eviction", False),
        ("a", None, "Eviction", False),
        ("a", "b", "Withdrawn", False),
    ],
)
def test_new_delete_options_need_permission(before, after, intent, is_checked):
    def request(value, intent):
        metadata = {"annotations": {DELETE_OPTIONS_ANNOTATION: value} if value else {}}
        spec = {"intent": intent, "target": {"pod": {"name": "db-0", "uid": "1"}}}
        return decode_model(EvictionRequest, {"metadata": metadata, "spec": spec})

    context = SimpleNamespace(caller=Caller(), namespace="db")
    new, old = request(after, intent), request(before, "Eviction")
    assert bool(list(eviction_right.RULE.asks(new, old=old, context=context))) == is_checked


@pytest.mark.parametrize(
    ("is_controller", "was_delegated", "is_checked"),
    [(True, True, False), (True, False, True), (False, True, True)],
)
def test_controller_skips_the_requester_check_when_it_activates_a_request_queued_for_a_slot(
    is_controller, was_delegated, is_checked
):
    def request(intent, is_delegated):
        metadata = {"annotations": {SLOTS_ANNOTATION: "true"} if is_delegated else {}}
        spec = {"intent": intent, "requester": "drain.usher.dev/node"}
        return decode_model(EvictionRequest, {"metadata": metadata, "spec": spec})

    caller = Caller(is_controller=is_controller)
    context = SimpleNamespace(caller=caller, namespace="db", operation=Operation.UPDATE)
    new, old = request("Eviction", is_delegated=True), request("Withdrawn", was_delegated)
    assert bool(list(requester_identity.RULE.asks(new, old=old, context=context))) == is_checked


@pytest.mark.parametrize(
    ("is_controller", "requester", "is_checked"),
    [(True, DRAIN_REQUESTER, False), (True, GATE_REQUESTER, True), (False, DRAIN_REQUESTER, True)],
)
def test_controller_skips_the_requester_check_when_it_withdraws_a_drain_after_an_uncordon(
    is_controller, requester, is_checked
):
    def request(intent):
        metadata = {"annotations": {CORDONED_NODE_ANNOTATION: "node-1"}}
        spec = {"intent": intent, "requester": requester}
        return decode_model(EvictionRequest, {"metadata": metadata, "spec": spec})

    caller = Caller(is_controller=is_controller)
    context = SimpleNamespace(caller=caller, namespace="db", operation=Operation.UPDATE)
    asks = requester_identity.RULE.asks(
        request("Withdrawn"), old=request("Eviction"), context=context
    )
    assert bool(list(asks)) == is_checked


def _gate_request(start, name="gate-1", **metadata):
    metadata |= {"name": name, "annotations": {WAIT_START_ANNOTATION: start} if start else {}}
    spec = {"requester": GATE_REQUESTER, "target": {"pod": {"name": "db-0", "uid": "1"}}}
    return decode_model(EvictionRequest, {"metadata": metadata, "spec": spec})


@pytest.mark.parametrize(
    ("operation", "old", "new", "is_allowed"),
    [
        (Operation.CREATE, None, _gate_request("noon"), False),
        (Operation.UPDATE, _gate_request(""), _gate_request("noon"), False),
        (Operation.UPDATE, _gate_request("dawn"), _gate_request("noon"), False),
        (Operation.UPDATE, _gate_request("noon"), _gate_request(""), True),
        (Operation.UPDATE, _gate_request("noon"), _gate_request("noon", finalizers=["a"]), True),
        (Operation.DELETE, _gate_request("noon"), _gate_request("noon"), True),
        (Operation.CREATE, None, _gate_request("noon", name="ignored"), True),
    ],
)
def test_permission_in_one_namespace_writes_no_hold_of_an_old_release(
    operation, old, new, is_allowed
):
    facts = SimpleNamespace(permits=lambda permission: permission.namespace == "db")
    context = SimpleNamespace(
        caller=Caller(), namespace="db", operation=operation, user=User("lead"), facts=facts
    )
    errors = [str(each) for each in requester_identity.RULE.update(new, old=old, context=context)]
    assert len(errors) == (0 if is_allowed else 1)
    assert all("'lead' may not write a hold of Usher 0.3" in each for each in errors)
