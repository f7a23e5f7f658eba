"""New Python names are private unless the docs offer them, because a release promises them forever.

If this fails, start the name, its module or its package with an underscore. New members of
released classes need none.
"""

import re
from pathlib import Path

import pytest

from rules import FAMILIES, constraints
from tests.compat import RELEASED, RELEASES
from tests.compat.names import public_modules, record

ROOT = Path(__file__).parents[2]
RULE_PACKAGES = ("rules.eviction", "rules.guards", "rules.meta", "rules.pod", "rules.policy")
FAMILY_MODULES = [f"rules.constraints.{family.replace('-', '_')}" for family in FAMILIES]


def top_level_names(words):
    module, *rest = words
    return {module} | {f"{module}:{word.partition('(')[0]}" for word in rest if word[0] != "."}


def is_offered(name, docs):
    module, _, member = name.partition(":")
    if module.startswith("cli.commands.") and member in ("", "command"):
        return True  # the subcommand's name is the module's
    if module.rpartition(".")[0] in RULE_PACKAGES and member in ("", "RULE"):
        return True  # `usher explain` offers the rule under the module's name
    if module in FAMILY_MODULES and member in ("", *constraints.__all__):
        return True  # the README links the family's file, and its package offers the members
    patterns = [rf"from {module} import [^\n]*\b{member}\b", rf"\b{module}\.{member}\b"]
    if module == "usher_responder":
        patterns.append(rf"`{member}\b")
    return any(re.search(pattern, docs) for pattern in patterns)


def test_new_names_are_private_or_documented():
    released, current = set(), set()
    for release in RELEASES:
        for line in (RELEASED / release / "names.txt").read_text().splitlines():
            released |= top_level_names(line.split())
    for module, file in public_modules(ROOT):
        current |= top_level_names(record(module, file))
    pages = [*ROOT.glob("docs/*.md"), ROOT / "README.md", ROOT / "sdk/README.md"]
    pages.remove(ROOT / "docs/older-releases.md")  # like the changelog, it offers no name
    docs = "\n".join(page.read_text(encoding="utf-8") for page in pages)
    assert sorted(name for name in current - released if not is_offered(name, docs)) == []


@pytest.mark.parametrize(
    ("name", "offered"),
    [
        ("rules.api:Pod", True),
        ("rules.api:Po", False),
        ("rules.times:Pod", False),
        ("usher_responder:Turn", True),
        ("rules.api:Turn", False),
        ("cli.commands.check:command", True),
        ("cli.commands.check:CheckOptions", False),
        ("rules.constraints.immutability:SetOnce", True),
        ("rules.constraints.immutability:helper", False),
        ("rules.eviction.my_rule:RULE", True),
        ("rules.eviction.my_rule:check", False),
    ],
)
def test_name_counts_as_public_if_the_docs_import_it_or_the_sdk_reference_lists_it(name, offered):
    assert is_offered(name, "from rules.api import Eviction, Pod\nA `Turn` has…") == offered
