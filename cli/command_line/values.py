"""Parsers and field types for values that several commands take."""

import re
from collections.abc import Callable
from datetime import datetime
from typing import Annotated, Any, Final, TypeAlias

import click
from pydantic import Field

from cli.command_line.model import Option
from drain.objects.key import Key
from rules.text.times import parse_time

_SIZE_UNITS: Final = {"Mi": 1024**2, "Ki": 1024, "": 1}


class ParserParamType(click.ParamType[Any]):
    """A click parameter type that wraps a ``parse`` function and reports its ValueError."""

    def __init__(self, name: str, parse: Callable[[str], Any]) -> None:
        self.name = name
        self._parse = parse

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        try:
            return self._parse(value) if isinstance(value, str) else value
        except ValueError as error:
            self.fail(f"'{value}' {error}", param, ctx)


class Size(click.ParamType[int]):
    """A number of bytes, with the suffixes Ki and Mi of Kubernetes quantities."""

    name = "size"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> int:
        found = re.fullmatch(r"(0*[1-9][0-9]{0,8})(Ki|Mi|)", str(value), re.ASCII)
        if found is None:
            self.fail(f"'{value}' must be a size such as 7Mi, 512Ki or 1048576", param, ctx)
        return int(found[1]) * _SIZE_UNITS[found[2]]

    def format(self, size: int) -> str:
        return next(f"{size // n}{suffix}" for suffix, n in _SIZE_UNITS.items() if size % n == 0)


class Labels(click.ParamType[dict[str, str]]):
    """Labels as ``key=value,key=value``. The API server validates their syntax."""

    name = "labels"

    def convert(
        self, value: Any, param: click.Parameter | None, ctx: click.Context | None
    ) -> dict[str, str]:
        pairs = [each.partition("=") for each in value.split(",")] if value else []
        if not all(key and equals for key, equals, _ in pairs):
            self.fail(f"'{value}' must be like app=web,tier=front", param, ctx)
        return {key: text for key, _, text in pairs}

    def format(self, labels: dict[str, str]) -> str:
        return ",".join(f"{key}={value}" for key, value in labels.items())


KEY: Final = ParserParamType("namespace/name", Key.parse)

Port: TypeAlias = Annotated[int, Field(ge=0, le=65535)]
HealthBind: TypeAlias = Annotated[
    tuple[str, ...],
    Option("Address for health checks and metrics. May be repeated.", metavar="ADDRESS"),
]
HealthPort: TypeAlias = Annotated[
    Port, Option("Plain HTTP port for /livez, /readyz and /metrics. 0 picks a free port.")
]
Now: TypeAlias = Annotated[
    datetime | None,
    Option(
        "Evaluate at this time, such as 2026-07-01T12:00:00Z.  [default: the current time]",
        type=ParserParamType("time", parse_time),
    ),
]
