"""Untrusted text is truncated, and its control characters are escaped."""

import pytest

from rules.text.texts import closest_match, list_first, pluralize, printable, truncate


def test_a_text_that_is_too_long_ends_in_an_ellipsis() -> None:
    assert truncate("abc", 3) == "abc"
    assert truncate("abcd", 3) == "ab…"


@pytest.mark.parametrize(
    ("text", "shown"),
    [("plain", "plain"), ("é…", "é…"), ("a\x1b[2J", "a\\x1b[2J"), ("a\nb\x85", "a\\x0ab\\x85")],
)
def test_control_characters_are_escaped(text: str, shown: str) -> None:
    assert printable(text) == shown


def test_pluralize_adds_an_s_except_for_one() -> None:
    assert [pluralize(number, "pod") for number in (0, 1, 2)] == ["0 pods", "1 pod", "2 pods"]


@pytest.mark.parametrize(
    ("limit", "text"), [(2, "a, b and 1 more"), (3, "a, b, c"), (4, "a, b, c")]
)
def test_names_beyond_the_limit_are_counted(limit: int, text: str) -> None:
    assert list_first(["a", "b", "c"], limit) == text


def test_closest_match_must_be_similar_enough() -> None:
    assert closest_match("prot", ["post", "port", "proto"]) == "proto"
    assert closest_match("prot", ["level"]) is None
    assert closest_match("prot", ["level"], cutoff=0) == "level"
