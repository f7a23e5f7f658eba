"""Limits of conditions that are too long for a case file."""

import pytest

from rules.meta.conditions import MAX_MESSAGE_BYTES, MAX_REASON, _validate_condition
from rules.model.api import Condition
from rules.text.times import parse_time


def violated_fields(reason: str, message: str) -> list[str]:
    present = parse_time("2026-07-01T12:00:00Z")
    condition = Condition("acme.io/Ready", "True", 0, present, reason, message)
    return [error.field for error in _validate_condition(0, condition)]


@pytest.mark.parametrize(
    ("field", "limit", "reason", "message"),
    [("reason", MAX_REASON, "r", ""), ("message", MAX_MESSAGE_BYTES, "", "m")],
)
def test_condition_reason_and_message_have_length_limits(
    field: str, limit: int, reason: str, message: str
) -> None:
    assert violated_fields(reason * limit or "Reason", message * limit) == []
    more = limit + 1
    assert violated_fields(reason * more or "Reason", message * more) == [
        f"status.conditions[0].{field}"
    ]
