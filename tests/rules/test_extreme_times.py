"""Timestamps at the ends of the calendar get a decision. An exception would fail open."""

import json
import re
from dataclasses import replace

import pytest

from rules.evaluate import EnforcementPolicy, Validation
from tests.cases import change
from tests.rules.case_requests import CASES, as_request, facts_for

TIMESTAMP = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ")


def violated_rules(case, new):
    validation = Validation(as_request(replace(case, object=new)), EnforcementPolicy())
    return {each.rule for each in validation.verdict(facts_for(case, validation)).violations}


@pytest.mark.parametrize(
    ("extreme", "distant"),
    [
        ("9999-12-31T23:59:59Z", "9000-01-01T00:00:00Z"),
        ("0001-01-01T00:00:01Z", "1000-01-01T00:00:00Z"),
    ],
)
def test_extreme_timestamp_is_decided_like_a_distant_one(extreme, distant):
    for case in CASES:
        text = json.dumps(case.object)
        for match in TIMESTAMP.finditer(text):
            before, after = text[: match.start()], text[match.end() :]
            expected = violated_rules(case, json.loads(before + distant + after))
            assert violated_rules(case, json.loads(before + extreme + after)) == expected, case.id


def test_interruption_with_a_heartbeat_in_the_year_9999_is_denied():
    case = next(each for each in CASES if each.name == "silent for 20 minutes")
    new = change(case.object, {"status.responders[0].heartbeatTime": "9999-12-31T23:59:59Z"})
    assert "silence-before-handover" in violated_rules(case, new)
