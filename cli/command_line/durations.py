"""Durations on the command line: Go's syntax (``1h30m``), plus days and bare seconds."""

from datetime import timedelta
from typing import Any

import click

from rules.text.durations import DURATION_EXAMPLES, to_timedelta
from rules.text.times import format_duration


class Duration(click.ParamType[timedelta]):
    """A click parameter type for a duration between ``least`` and ``most``, inclusive."""

    name = "duration"

    def __init__(self, least: str = "0s", most: str = "36500d") -> None:
        self._minimum, self._maximum = parse_duration(least), parse_duration(most)
        self._limits = f"from {least} to {most}"

    def convert(
        self, value: Any, param: click.Parameter | None, ctx: click.Context | None
    ) -> timedelta:
        try:
            span = value if isinstance(value, timedelta) else parse_duration(str(value))
        except ValueError as error:
            self.fail(f"'{value}' {error}", param, ctx)
        if not self._minimum <= span <= self._maximum:
            self.fail(f"'{value}' must be {self._limits}", param, ctx)
        return span

    def format(self, span: timedelta) -> str:
        rounded = format_duration(span)
        return rounded if parse_duration(rounded) == span else f"{span.total_seconds()}s"


def parse_duration(text: str) -> timedelta:
    """Parse a flag's duration. Raises ValueError."""
    if (span := to_timedelta(text)) is None:
        raise ValueError(f"must be a duration such as {DURATION_EXAMPLES}")
    return span
