"""What must hold after the recipe "Add a rule". test_rule.py runs this in its copy."""

import dataclasses

from rules.evaluate import evaluate
from tests.cases import load_cases
from tests.rules.case_requests import as_request

RULE = "single-line-messages"


def verdict(message):
    case = next(each for each in load_cases() if each.rule == RULE)
    status = case.old_object["status"]
    first, *others = status["responders"]
    changed = status | {"responders": [first | {"message": message}, *others]}
    write = dataclasses.replace(case, object=case.old_object | {"status": changed})
    return evaluate(as_request(write))


def test_message_with_two_lines_is_denied():
    denied = verdict("copying\nhalf done")
    assert not denied.allowed
    assert [each.rule for each in denied.violations] == [RULE]


def test_message_with_one_line_is_admitted():
    assert verdict("copying").allowed
