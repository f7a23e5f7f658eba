"""Apply ``--allow-unchecked`` to a finished report, so that it cannot change what is judged."""

import re
import shlex
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final

from cli.manifests.searched import is_covered_by_glob
from cli.manifests.sources import STANDARD_INPUT, Source
from cli.terminal.exits import CLEAN
from cli.validation.report.findings import DocumentReport, Notice, Report

_SPECIAL: Final = re.compile(r"[*?\[#]|\A-")
"""Wildcards, and what a CI runner or the command line would interpret."""


def accept_unchecked(report: Report, patterns: Sequence[str]) -> None:
    """Accept the unchecked mentions in matching files, and say which flags accept the others."""
    # A report has printable names, in which "-" is "<stdin>".
    printable_patterns = [Source(each).name for each in patterns]
    for index, file in enumerate(report.files):
        if is_covered_by_glob(file.name, printable_patterns):
            report.files[index] = replace(file, documents=tuple(map(_accepted, file.documents)))
    failed = {file.name for file, _, finding in report.findings if report.is_failure(finding)}
    if failed and replace(report, fails_on_unchecked=False).exit_code == CLEAN:
        flags = (f"--allow-unchecked {shlex.quote(_pattern_for(name))}" for name in sorted(failed))
        report.notices.append(Notice(f"to accept the unchecked mentions, add: {' '.join(flags)}"))


def _accepted(document: DocumentReport) -> DocumentReport:
    findings = (
        replace(each, accepted=each.unchecked and each.suppressed is None)
        for each in document.findings
    )
    return replace(document, findings=tuple(findings))


def _pattern_for(name: str) -> str:
    if name == Source(STANDARD_INPUT).name:
        return STANDARD_INPUT
    literal = _SPECIAL.sub(r"[\g<0>]", Path(name).as_posix())
    return "".join(each if each.isprintable() else "?" for each in literal)
