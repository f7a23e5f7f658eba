"""The rules that ``usher conformance`` maps to protocol requirements."""

from cli.conformance.judging import SENTENCES
from rules.catalog import RULES


def test_rules_exist() -> None:
    assert SENTENCES.keys() <= RULES.keys()
