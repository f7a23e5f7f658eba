"""Render findings as text, one per line, like compiler errors."""

from collections.abc import Iterator
from typing import Final

import click

from cli.terminal.log_lines import inert_with_position
from cli.validation.report.findings import Report, Severity
from cli.validation.report.output.positions import format_position

_COLORS: Final = {Severity.ERROR: "red", Severity.WARNING: "yellow", Severity.NOTE: "cyan"}


def render(report: Report) -> Iterator[str]:
    """Yield one colored line per finding. click strips the colors outside a terminal."""
    for file, document, finding in report.findings:
        severity = click.style(finding.severity, fg=_COLORS[finding.severity], bold=True)
        if finding.suppressed is not None:
            severity = click.style(f"suppressed ({finding.suppressed})", dim=True)
        elif finding.accepted:
            severity = click.style("accepted", dim=True)
        subject = str(document.object)
        if document.template:
            subject = f"{subject}, from {document.template}"
        subject = f" ({subject})" if subject else ""
        rule = click.style(f"[{finding.rule}]", dim=True)
        position = format_position(file, finding)
        yield inert_with_position(f"{position}: {severity}: {finding.text} {rule}{subject}")
