"""The reason for a denied state is true, for every combination of three responders' states."""

from itertools import product

import pytest

from rules.evaluate import evaluate
from tests.cases import NOW
from tests.rules.revising import request

# The rule treats the third processed state, Interrupted, like the other two.
PROCESSED = ("Completed", "Canceled")
COMBINATIONS = list(product(("Inactive", "Active", *PROCESSED), repeat=3))
NONE_ACTIVE = (
    "the stored status has no 'Active' responder, although the last one has not been processed "
    "and neither Failed nor TargetEvicted is True"
)


def eviction(states, *, has_ended=False, priorities=(3000, 2000, 1000), **report):
    targets = [
        {"name": f"acme.io/r{index}", "priority": priorities[index], "state": state}
        for index, state in enumerate(states)
    ]
    status = {
        "targetResponders": targets,
        "responders": [{"name": each["name"], **report} for each in targets],
        "conditions": [{"type": "Failed", "status": str(has_ended)}],
    }
    return {"status": status}


def denials(new, old, rule="responder-states"):
    """Return the message of each denied state, by the responder's index."""
    found = evaluate(request("Eviction", new, old, subresource="status")).violations
    errors = [each.error for each in found if each.rule == rule]
    return {int(each.field.partition("[")[2][0]): each.message for each in errors}


def truth_of_reasons(index, new, old, has_ended):
    active = old.index("Active") if "Active" in old else None
    next_in_line = None if old else 0
    if active is not None and new[active] != "Active":
        next_in_line = active + 1
    has_next = next_in_line is not None and not has_ended
    return {
        "the eviction has ended": has_ended,
        "this responder is next in line": has_next and index == next_in_line,
        "a responder before it is next in line": has_next and index > next_in_line,
        "a responder before it is still 'Active'": "Active" in set(new[:index]) & set(old[:index]),
        "this responder must reach a final state": index == active,
        "a processed responder keeps its state": bool(old) and old[index] in PROCESSED,
        "the turn has already passed to a later responder": set(old[index + 1 :]) - {"Inactive"},
        NONE_ACTIVE: active is None and old[-1:] == ("Inactive",) and not has_ended,
    }


def test_each_reason_is_true_whenever_it_is_given():
    given = set()
    for new, old, has_ended in product(COMBINATIONS, [(), *COMBINATIONS], (False, True)):
        for index, message in denials(eviction(new, has_ended=has_ended), eviction(old)).items():
            reason = message.partition(", because ")[2].partition(";")[0]
            truth = truth_of_reasons(index, new, old, has_ended)
            assert truth[reason], (old, new, has_ended, index, reason)
            given.add(reason)
    assert given == truth.keys()


@pytest.mark.parametrize("states", [("Active", "Inactive"), ("Completed", "Active")])
def test_changed_order_is_the_reason_for_unchanged_states(states):
    found = denials(eviction(states, priorities=(1000, 2000)), eviction(states))
    assert {"changes the order of turns" in each for each in found.values()} == {True}


def test_responder_that_was_never_active_is_not_said_to_leave_that_state():
    started = eviction(("Active", "Inactive"), startTime=NOW)
    message = denials(started, eviction(()), "silence-before-handover")[1]
    assert "may not be 'Inactive' with a startTime" in message
