"""Parsing of durations in flags."""

from datetime import timedelta

import click
import pytest

from cli.command_line.durations import Duration, parse_duration


@pytest.mark.parametrize(
    ("text", "seconds"),
    [
        ("90", 90),
        ("0", 0),
        ("0.5", 0.5),
        ("90s", 90),
        ("15m", 900),
        ("1h30m", 5400),
        ("30m1h", 5400),
        ("500ms", 0.5),
        ("2.592e+06", 2_592_000),
        ("1.5h", 5400),
        ("365d", 31_536_000),
        ("1d2h3m4s", 93_784),
    ],
)
def test_valid_duration_is_parsed(text: str, seconds: float) -> None:
    assert parse_duration(text) == timedelta(seconds=seconds)


@pytest.mark.parametrize(
    "text", ["", "s", "m15", "1m30", "9999999999d", "-1", "1e999", "nan", "1 h", "1y", "٣s", "1m\n"]
)
def test_invalid_duration_is_rejected(text: str) -> None:
    with pytest.raises(ValueError, match="must be a duration such as 90"):
        parse_duration(text)


def test_duration_outside_the_allowed_range_is_rejected() -> None:
    kind = Duration("1s", "1h")
    assert kind.convert("60m", None, None) == timedelta(hours=1)
    for text in ("0", "61m"):
        with pytest.raises(click.BadParameter, match="must be from 1s to 1h"):
            kind.convert(text, None, None)
