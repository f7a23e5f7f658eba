"""A truncated message keeps its limit."""

from datetime import UTC, datetime

import pytest

from drain.time_limits import limit_text, truncate_keeping_limit
from rules.text.texts import truncate_middle

LIMIT = "; waiting until 2026-07-01T12:10:00Z at most"
"""As earlier releases have stored it."""
QUOTED = LIMIT.replace("2026", "1999")


def test_limit_keeps_its_stored_wording():
    assert limit_text(datetime(2026, 7, 1, 12, 10, 0, 5, tzinfo=UTC)) == LIMIT
    assert limit_text(None) == ""


@pytest.mark.parametrize(
    ("message", "length", "expected"),
    [
        (f"abcdefgh{LIMIT}", 52, f"abcdefgh{LIMIT}"),
        (f"abcdefgh{LIMIT}", 49, f"ab…gh{LIMIT}"),
        (f"abcdefgh{LIMIT}", 45, f"…{LIMIT}"),
        (f"abcdefgh{LIMIT}", 44, "until 2026-07-01T12:10:00Z"),
        (f"ab{QUOTED}cdefgh{LIMIT}", 49, f"ab…gh{LIMIT}"),
        (f"ab{LIMIT}; more text", 53, f"ab{LIMIT}; more…"),
        ("without a limit", 8, "without…"),
    ],
)
def test_reason_is_truncated_instead_of_the_limit(message, length, expected):
    assert truncate_keeping_limit(message, length) == expected


@pytest.mark.parametrize("rest", ["", "; more text"])
def test_result_fits_and_has_the_time_at_every_length(rest):
    for length in range(26, 200):
        result = truncate_keeping_limit("x" * 100 + LIMIT + rest, length)
        assert len(result) <= length
        assert "until 2026-07-01T12:10:00Z" in result


def test_middle_of_a_text_is_truncated():
    results = [truncate_middle("abcde", limit) for limit in range(1, 6)]
    assert results == ["…", "…e", "a…e", "a…de", "abcde"]
