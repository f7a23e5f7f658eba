"""The documentation of the findings of ``usher check``, for ``usher explain`` and the manual."""

import inspect

from cli.explain.reference import rule_docs
from cli.forecast.catalog import FINDINGS
from cli.forecast.finding import REMEDY_LABEL, Finding
from cli.validation.report.rule_docs import RuleDoc


def finding_docs() -> dict[str, RuleDoc]:
    """Return each finding's entry by name. A preflight check has one among the rules."""
    return {name: rule_docs().get(name) or _describe(each) for name, each in FINDINGS.items()}


def reported_findings() -> dict[str, RuleDoc]:
    """Omit the preflight checks without a remedy, which ``usher check`` does not report."""
    return {name: doc for name, doc in finding_docs().items() if REMEDY_LABEL in doc.details}


def _describe(finding: Finding) -> RuleDoc:
    meaning, _, details = inspect.cleandoc(finding.doc).partition("\n\n")
    return RuleDoc(
        name=finding.name,
        requirement=meaning,
        details=details,
        why="",
        source="",
        admitted="",
        refused="",
        before="",
        after="",
        example="",
        tier="finding",
        enforcement="a note" if finding.is_note else "a problem (exit code 1)",
        applies=(),
        fields=(),
    )
