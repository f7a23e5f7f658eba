"""Properties of every verdict, for any write."""

import copy
import json
import random
import re
from datetime import timedelta
from typing import Any

from hypothesis import assume, given
from hypothesis import strategies as st

from rules.evaluate import Verdict, evaluate
from rules.model.api import GROUP, VERSION
from rules.model.decode import KIND_SCHEMAS, decode_object, load
from rules.model.lifecycle.states import TRANSITIONS
from rules.model.request import Operation, Request
from rules.text.times import format_time, parse_time
from tests.differential.generator import Case, Generator
from tests.vectors import BUILT_IN_ONLY

CHANCE = st.randoms(use_true_random=False)
TIME = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ")


def evaluate_case(case: Case, **changes: Any) -> Verdict:
    case = load(json.dumps(case | changes).encode())
    group, version = ("", "v1") if case["kind"] == "Pod" else (GROUP, VERSION)
    shape = KIND_SCHEMAS[group, version, case["kind"]]
    stored = case.get("oldObject")
    return evaluate(
        Request(
            operation=Operation(case["operation"]),
            subresource=case["subresource"],
            object=decode_object(shape, case["object"]),
            old_object=decode_object(shape, stored) if stored is not None else None,
            now=parse_time(case["now"]),
        ),
        BUILT_IN_ONLY,
    )


def repeats_a_name(status: dict[str, Any]) -> bool:
    lists = (status.get(name, []) for name in ("targetResponders", "responders"))
    return any(len({item.get("name") for item in items}) < len(items) for items in lists)


def findings(verdict: Verdict) -> list[tuple[str, str, str]]:
    return [(v.rule, v.error.type.value, str(v.error.field)) for v in verdict.violations]


@given(CHANCE)
def test_an_unchanged_object_is_admitted(chance: random.Random) -> None:
    case = Generator(chance).lawful_update()
    assert findings(evaluate_case(case, object=case["oldObject"])) == []


@given(CHANCE, st.integers(-(10**8), 10**8))
def test_verdict_is_unchanged_when_all_timestamps_shift(
    chance: random.Random, seconds: int
) -> None:
    (case,) = Generator(chance).cases(1)
    delta = timedelta(seconds=seconds)

    def shifted(match: re.Match[str]) -> str:
        return format_time(parse_time(match.group()) + delta)

    moved = json.loads(TIME.sub(shifted, json.dumps(case)))
    assert findings(evaluate_case(moved)) == findings(evaluate_case(case))


@given(CHANCE)
def test_the_order_of_the_lists_does_not_matter(chance: random.Random) -> None:
    case = Generator(chance).status_update()
    moved = copy.deepcopy(case)
    for name in ("targetResponders", "responders"):
        for key in ("object", "oldObject"):
            moved[key]["status"].get(name, []).reverse()
    # Of entries with one name the last counts, so with repeated names the order does matter.
    assume(not any(map(repeats_a_name, (case["object"]["status"], case["oldObject"]["status"]))))
    first, second = evaluate_case(case), evaluate_case(moved)
    assert first.allowed is second.allowed
    assert {rule for rule, _, _ in findings(first)} == {rule for rule, _, _ in findings(second)}


@given(CHANCE)
def test_verdict_is_deterministic(chance: random.Random) -> None:
    (case,) = Generator(chance).cases(1)
    assert evaluate_case(case) == evaluate_case(copy.deepcopy(case))


@given(CHANCE)
def test_admitted_status_follows_the_responder_state_transitions(chance: random.Random) -> None:
    case = Generator(chance).status_update()
    if not evaluate_case(case).allowed:
        return
    new, old = (
        case[name]["status"].get("targetResponders") or [] for name in ("object", "oldObject")
    )
    states = {responder["name"]: responder["state"] for responder in old}
    for responder in new if old else []:
        assert responder["state"] in TRANSITIONS[states[responder["name"]]]
    assert sum(responder["state"] == "Active" for responder in new) <= 1
