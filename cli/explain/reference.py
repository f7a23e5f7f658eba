"""The sections and entries of ``usher explain``: rules, mutations, checks and a drain's reasons."""

from functools import cache
from typing import Final

from cli.forecast.preflight.catalog import REASONS
from cli.forecast.preflight.check import PreflightCheck
from cli.validation.report.rule_docs import RuleDoc, parse_rule_doc, validation_docs

HEADINGS: Final = {
    "built-in": "Built-in rules",
    "guard": "Guards",
    "mutation": "Mutations",
    "check": "Checks of 'usher validate'",
    "reason": "Reasons of 'usher drain'",
    "finding": "Findings of 'usher check'",
}


INTRODUCTIONS: Final = {
    "built-in": "Validation of Kubernetes' and Usher's fields. They always deny.",
    "guard": "Usher's own. The flag --enforce sets each to deny, warn, audit or off.",
    "mutation": "Changes that /mutate makes before validation. The flag --mutations selects them.",
    "check": "Problems in a file that no rule covers. The webhook repeats the warnings about "
    "ineffective policies and workloads.",
    "reason": "Why a pod is skipped (leave), cannot be evicted now (block), aborts the drain "
    "(refuse), or causes a warning (warn).",
}
TIERS: Final = {tier: f"{HEADINGS[tier]}: {text}" for tier, text in INTRODUCTIONS.items()}
_EFFECTS: Final = {
    "leave": "skips the pod",
    "block": "fails a dry run",
    "refuse": "stops the drain",
    "warn": "warns",
}


@cache
def rule_docs() -> dict[str, RuleDoc]:
    """Return the documentation of every rule, mutation and check by name, in display order."""
    return validation_docs() | {reason.name: _describe(reason) for reason in REASONS}


def drain_effect(reason: RuleDoc) -> str:
    """Say what ``usher drain`` does with a pod that has this reason."""
    return " or ".join(_EFFECTS[each] for each in reason.enforcement.split(" or "))


def _describe(reason: PreflightCheck) -> RuleDoc:
    return parse_rule_doc(
        reason.name,
        reason.doc,
        tier="reason",
        enforcement=" or ".join(reason.effects),
        applies=("pods of a drained node",),
    )
