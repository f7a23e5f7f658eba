"""``--ignore``: accept known problems, so that they no longer decide the exit code."""

from collections.abc import Collection, Iterable

from cli.forecast.catalog import FINDINGS
from cli.forecast.report.model import Problem, Report
from cli.terminal.suggestions import did_you_mean


def ignore_error(pattern: str) -> str:
    """Return what is wrong with a ``NAME`` or ``NAME=SUBJECT``, or ""."""
    name, equals, subject = pattern.partition("=")
    if name not in FINDINGS:
        return f"--ignore: no finding is named '{name}'{did_you_mean(name, list(FINDINGS))}"
    if equals and not subject:
        return f"--ignore: '{pattern}' needs a subject, such as {pattern}shop/Deployment/web"
    return ""


def ignore(report: Report, patterns: Collection[str]) -> Report:
    """Move the matching findings to ``ignored``. The verdict still includes them."""
    problems, ignored_problems = _split(report.problems, patterns)
    notes, ignored_notes = _split(report.notes, patterns)
    return report._replace(problems=problems, notes=notes, ignored=ignored_problems + ignored_notes)


def _split(
    findings: Iterable[Problem], patterns: Collection[str]
) -> tuple[tuple[Problem, ...], tuple[Problem, ...]]:
    """Return the findings with their remaining subjects, and with their ignored ones."""
    kept, ignored = [], []
    for each in findings:
        matching = tuple(
            subject
            for subject in each.subjects
            if each.name in patterns or f"{each.name}={subject}" in patterns
        )
        if matching:
            ignored.append(each._replace(subjects=matching))
        if rest := tuple(subject for subject in each.subjects if subject not in matching):
            kept.append(each._replace(subjects=rest))
    return tuple(kept), tuple(ignored)
