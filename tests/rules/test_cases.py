"""Every case of ``tests/cases`` against :func:`rules.evaluate.evaluate`."""

import pytest

from rules.catalog import RULES
from rules.evaluate import EnforcementPolicy, Validation
from tests.cases import Case, Wanted, case_files
from tests.rules.case_requests import CASES, as_request, facts_for


@pytest.mark.parametrize("case", CASES, ids=lambda case: case.id)
def test_each_case_gives_its_expected_violations(case: Case) -> None:
    inquiry = Validation(as_request(case), EnforcementPolicy())
    verdict = inquiry.verdict(facts_for(case, inquiry))
    found = {
        Wanted(v.error.type.value, str(v.error.field), v.rule, v.enforcement.value)
        for v in verdict.violations
    }
    assert found == case.wanted, [str(violation.error) for violation in verdict.violations]
    assert verdict.allowed is not case.denied


def test_every_rule_has_a_file_and_no_file_is_without_a_rule() -> None:
    assert {path.stem for path in case_files()} == set(RULES)


# Cases have the default settings, so test_allowed_responders.py has that guard's violations.
@pytest.mark.parametrize("rule", [name for name in RULES if name != "allowed-responders"])
def test_every_rule_has_admitted_and_refused_cases(rule: str) -> None:
    own = [case for case in CASES if case.rule == rule]
    refusing = [case for case in own if any(wanted.rule == rule for wanted in case.wanted)]
    assert refusing
    assert any(not case.denied for case in own if case not in refusing)
