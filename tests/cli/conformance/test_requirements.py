"""The rules that ``usher conformance`` maps to protocol requirements."""

from cli.conformance.validation import REQUIREMENTS_BY_RULE
from rules.catalog import RULES


def test_every_mapped_rule_exists() -> None:
    assert REQUIREMENTS_BY_RULE.keys() <= RULES.keys()
