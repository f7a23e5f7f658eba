"""The entries of ``usher explain``: rules, mutations, checks and the reasons of a drain."""

from functools import cache
from typing import Final

from cli.explain.tiers import HEADINGS, INTRODUCTIONS
from cli.forecast.preflight.catalog import REASONS
from cli.forecast.preflight.check import PreflightCheck
from cli.validation.report.rule_docs import RuleDoc, parse_rule_doc, validation_docs

TIERS: Final = {tier: f"{HEADINGS[tier]}: {text}" for tier, text in INTRODUCTIONS.items()}


@cache
def rule_docs() -> dict[str, RuleDoc]:
    """Return the documentation of every rule, mutation and check by name, in display order."""
    return validation_docs() | {reason.name: _describe(reason) for reason in REASONS}


def _describe(reason: PreflightCheck) -> RuleDoc:
    return parse_rule_doc(
        reason.name,
        reason.doc,
        tier="reason",
        enforcement=" or ".join(reason.effects),
        applies=("pods of a drained node",),
    )
