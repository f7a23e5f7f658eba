"""The output formats for the findings in files and stored objects, and where they are written."""

from collections.abc import Iterator
from importlib import import_module
from typing import Final

from cli.validation.report.findings import Report

_MODULES: Final = {
    "text": "text",
    "json": "as_json",
    "junit": "junit",
    "sarif": "sarif",
    "github": "github",
}
FORMATS: Final = tuple(_MODULES)
FOR_PEOPLE: Final = frozenset({"text", "github"})
"""The human-readable formats, which are followed by a summary line."""


def render(format_: str, report: Report) -> Iterator[str]:
    """Return the lines of ``report`` in one of :data:`FORMATS`, importing only that format."""
    lines: Iterator[str] = import_module(
        f"cli.validation.report.output.{_MODULES[format_]}"
    ).render(report)
    return lines
