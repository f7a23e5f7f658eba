"""20,000 fresh random cases in every run: the oracle and the rules agree on every cause.

The seed is in the header of the run; ``USHER_TEST_SEED`` repeats it.
"""

import json
import os
import random
from typing import Any, Final

import pytest

from rules.evaluate import evaluate
from rules.model.api import GROUP, VERSION
from rules.model.decode import KIND_SCHEMAS, decode_object, load
from rules.model.request import Operation, Request
from rules.text.times import parse_time
from tests.differential.generator import Case, Generator
from tests.fewer import count
from tests.oracle import Oracle
from tests.vectors import BUILT_IN_ONLY, causes

pytest_plugins = ("tests.oracle.fixtures",)
pytestmark = [pytest.mark.e2e, pytest.mark.slow, pytest.mark.needs_go]

COUNT: Final = count(20_000, in_ci=2_500)

Cause = tuple[str, str]


def _ours(case: Case) -> set[Cause]:
    case = load(json.dumps(case).encode())
    group, version = ("", "v1") if case["kind"] == "Pod" else (GROUP, VERSION)
    shape = KIND_SCHEMAS[group, version, case["kind"]]
    stored = case.get("oldObject")
    request = Request(
        operation=Operation(case["operation"]),
        subresource=case["subresource"],
        object=decode_object(shape, case["object"]),
        old_object=decode_object(shape, stored) if stored is not None else None,
        now=parse_time(case["now"]),
    )
    return causes(evaluate(request, BUILT_IN_ONLY))


def _repeats_names(stored: dict[str, Any]) -> bool:
    names = [responder["name"] for responder in stored["status"]["targetResponders"]]
    return len(set(names)) < len(names)


def _native(answer: dict[str, Any]) -> set[Cause]:
    found = {(cause["type"], cause["field"]) for cause in answer.get("causes") or ()}
    # Deviation pod-field (docs/deviations.md): natively a pod's spec is refused as a whole.
    if ("FieldValueForbidden", "spec") in found:
        found.remove(("FieldValueForbidden", "spec"))
        found.add(("FieldValueInvalid", "spec.evictionResponders"))
    return found


def test_rules_agree_with_upstream_validation_on_new_random_cases(oracle: Oracle) -> None:
    seed = int(os.environ["USHER_TEST_SEED"])
    print(f"{COUNT} random cases, USHER_TEST_SEED={seed}")
    cases = Generator(random.Random(seed)).cases(COUNT)
    answers = oracle.ask(cases)
    wrong: list[str] = []
    for case, answer in zip(cases, answers, strict=True):
        assert "error" not in answer, (answer, case)
        ours = _ours(case)
        if "panic" in answer:
            # The known crash of the reference: ours names the repeated key, unless it was
            # stored like that already and is not judged again.
            agrees = any(kind == "FieldValueDuplicate" for kind, _ in ours) or _repeats_names(
                case["oldObject"]
            )
        else:
            agrees = ours == _native(answer)
        if not agrees:
            wrong.append(f"ours {sorted(ours)} oracle {answer} case {json.dumps(case)}")
    assert not wrong, f"{len(wrong)} of {COUNT} differ, seed {seed}; the first: {wrong[0]}"
    allowed = sum(answer.get("allowed", False) for answer in answers)
    # A generator that only ever produces one verdict would prove nothing.
    assert COUNT // 10 < allowed < COUNT * 9 // 10
