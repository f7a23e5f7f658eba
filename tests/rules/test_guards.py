"""Guards check the caller only where that can change the verdict."""

from types import SimpleNamespace
from typing import Any

import pytest

from rules._lifecycle.request_metadata import DELETE_OPTIONS_ANNOTATION
from rules._lifecycle.slot_requests import SLOTS_ANNOTATION
from rules._rule_parts.callers import Caller
from rules.api import EvictionRequest
from rules.decode import decode_model
from rules.facts import USER_LOOKUP, Lookup
from rules.field import Path
from rules.guards import eviction_right, requester_identity
from rules.guards.controller_fields import _lookups
from rules.request import Operation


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
