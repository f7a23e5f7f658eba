"""Render findings as GitHub Actions workflow commands, which annotate the source lines.

Source: the escaping of ``@actions/core``, src/command.ts.
"""

from collections.abc import Iterator
from typing import Final

from cli.validation.report.findings import Report, Severity
from cli.validation.report.output.positions import finding_position

_COMMANDS: Final = {
    Severity.ERROR: "error",
    Severity.WARNING: "warning",
    Severity.NOTE: "notice",
}


def render(report: Report) -> Iterator[str]:
    """Yield one workflow command per finding and per notice."""
    for file, document, finding in report.findings:
        position = finding_position(file, document, finding).from_repository_root()
        properties = {"title": f"{finding.rule} {document.object}".strip()}
        if position.line:
            line, column = str(position.line), str(position.column)
            properties = {"file": position.file, "line": line, "col": column} | properties
        listed = ",".join(f"{name}={_escape_property(value)}" for name, value in properties.items())
        text = finding.text
        command = "error" if report.is_failure(finding) else _COMMANDS[finding.severity]
        if finding.suppressed is not None:
            command, text = "notice", f"{text} (suppressed: {finding.suppressed})"
        elif finding.accepted:
            text = f"{text} (accepted)"
        yield f"::{command} {listed}::{_escape_data(text)}"
    for notice in report.notices:
        yield f"::{'warning' if notice.is_warning else 'notice'}::{_escape_data(notice.message)}"


def _escape_data(text: str) -> str:
    return text.replace("%", "%25").replace("\r", "%0D").replace("\n", "%0A")


def _escape_property(text: str) -> str:
    return _escape_data(text).replace(":", "%3A").replace(",", "%2C")
