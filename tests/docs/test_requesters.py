"""docs/requesters.md names every way in which an eviction can end, and no other."""

import inspect
import re
from datetime import UTC, datetime, timedelta
from typing import Final

from controller.eviction.planning import conditions, request, target
from controller.eviction.planning.conditions import Outcome
from controller.eviction.planning.metadata import ParticipantRole
from rules.model.api import ConditionStatus
from tests.examples.shell import page

PAGE: Final = page("requesters.md")


def _outcomes() -> list[Outcome]:
    now = datetime.now(UTC)
    constants = [value for value in vars(conditions).values() if isinstance(value, Outcome)]
    made = [
        conditions.invalid_target_outcome(""),
        conditions.missed_deadline_outcome(now),
        conditions.timeout_outcome(timedelta(1), asked=None),
    ]
    return [*constants, *made]


def test_requesters_page_lists_every_eviction_condition_reason() -> None:
    rows = re.findall(r"^\| (?:`(\w+)`|none) \| `(\w+)` \|", PAGE, re.MULTILINE)
    wanted = set()
    for outcome in _outcomes():
        findings = {"TargetEvicted": outcome.target_evicted, "Failed": outcome.failed}
        true = {type_ for type_, each in findings.items() if each.status == ConditionStatus.TRUE}
        wanted |= {(type_, findings[type_].reason) for type_ in true}
        rest = {each.reason for type_, each in findings.items() if type_ not in true}
        wanted |= set() if true else {("", reason) for reason in rest}
        assert all(f"`{reason}`" in PAGE for reason in rest)
    assert set(rows) == wanted


def test_requesters_page_lists_every_invalid_target_message() -> None:
    told = re.findall(r"^\| `(Target .+?)(?: …)?` \|", PAGE, re.MULTILINE)
    source = inspect.getsource(request) + inspect.getsource(target)
    said = re.findall(r"\"(Target [^\"]+)\"", source)
    assert len(told) == len(said)
    assert all(any(message.startswith(begin) for message in said) for begin in told)


def test_page_lists_every_participant_role() -> None:
    assert re.findall(r"^\| `([a-z-]+)` \|", PAGE, re.MULTILINE) == list(ParticipantRole)
