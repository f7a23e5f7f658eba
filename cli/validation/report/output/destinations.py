"""Where reports go: ``-o FORMAT`` to standard output, ``-o FORMAT=FILE`` to a file."""

from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Annotated, Any, NamedTuple

import click
from click.shell_completion import CompletionItem

from cli.command_line.model import Option, Options
from cli.terminal.exits import InputError
from cli.terminal.log_lines import inert, inert_lines
from cli.validation.report.findings import Report
from cli.validation.report.output import FOR_PEOPLE, FORMATS, render


class Destination(NamedTuple):
    format: str
    file: str = ""
    """The file to write; "" for standard output."""


class _DestinationType(click.ParamType[Destination]):
    name = "output"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        if isinstance(value, Destination):
            return value
        format_, _, file = value.partition("=")
        if format_ not in FORMATS:
            known = ", ".join(f"'{name}'" for name in FORMATS)
            self.fail(f"'{format_}' is not one of {known}", param, ctx)
        return Destination(format_, file)

    def format(self, default: Iterable[Destination]) -> list[str]:
        return [destination.format for destination in default]

    def shell_complete(
        self,
        ctx: click.Context,  # noqa: ARG002 - click's signature
        param: click.Parameter,  # noqa: ARG002
        incomplete: str,
    ) -> list[CompletionItem]:
        return [CompletionItem(name) for name in FORMATS if name.startswith(incomplete)]


class ReportOptions(Options):
    fail_on_warnings: Annotated[bool, Option("Exit with 1 for warnings too.")] = False
    output: Annotated[
        tuple[Destination, ...],
        Option(
            "Output format, with an optional file: text, json, junit, sarif or github. "
            "May be repeated.",
            "-o",
            type=_DestinationType(),
            metavar="FORMAT[=FILE]",
        ),
    ] = (Destination("text"),)
    quiet: Annotated[bool, Option("Print only findings, with no summary or notices.", "-q")] = False

    def flag_conflicts(self) -> Iterator[str]:
        yield from super().flag_conflicts()
        try:
            check_destinations(self.output)
        except click.UsageError as error:
            yield error.message


def check_destinations(destinations: Sequence[Destination]) -> None:
    """Raise UsageError if two reports would go to the same file or stream."""
    files = [destination.file for destination in destinations]
    for file in files:
        if files.count(file) > 1:
            place = file or "standard output"
            raise click.UsageError(f"{place} can hold one report: give the others FORMAT=FILE")


def write_report(report: Report, destinations: Iterable[Destination], *, quiet: bool) -> None:
    """Write the report and, unless ``quiet``, its summary and notices.

    Raises InputError if a file cannot be written.
    """
    summarized: set[str] = set()
    for destination in destinations:
        lines = render(destination.format, report)
        is_readable = destination.format in FOR_PEOPLE
        if destination.file:
            _write_file(destination.file, (*lines, *([report.summary] if is_readable else [])))
            continue
        for line in lines:
            click.echo(line if destination.format == "github" else inert_lines(line))
        if is_readable and not quiet:
            click.echo(report.summary)
            summarized.add(destination.format)
    if quiet:
        return
    if not summarized:
        click.echo(report.summary, err=True)
    for notice in report.notices if "github" not in summarized else ():
        label = "warning: " if notice.is_warning else ""
        click.echo(inert(label + notice.message), err=True)


def _write_file(path: str, lines: Iterable[str]) -> None:
    try:
        Path(path).parent.mkdir(parents=True, exist_ok=True)
        Path(path).write_text("".join(f"{click.unstyle(line)}\n" for line in lines), "utf-8")
    except OSError as error:
        raise InputError(f"{path}: could not be written: {error.strerror}") from None
