"""The recipe "Add a rule"."""

import pytest

from tests.recipes.tree import SLOW_TARGETS, Tree
from tools.generate.rule import main

pytestmark = pytest.mark.slow

RECIPE = "Add a rule"
VERIFY = "tests/recipes/verify_rule.py"
CHECKS = (
    "tests/rules/test_cases.py",
    "tests/rules/test_catalog.py",
    "tests/rules/test_reads.py",
    "tests/cli/test_explain.py",
)


def test_new_rule_denies_a_write(tmp_path):
    tree = Tree(tmp_path)
    tree.follow(RECIPE, skipped_targets=SLOW_TARGETS)
    tree.lint()
    tree.run("pytest", VERIFY)


@pytest.mark.exhaustive
def test_rule_added_by_the_contributor_guide_passes_type_import_and_test_checks(tmp_path):
    tree = Tree(tmp_path)
    tree.follow(RECIPE)
    tree.check_types_and_layers()
    tree.run("pytest", VERIFY, *CHECKS)


@pytest.mark.exhaustive
def test_generated_rule_template_passes_the_checks_without_edits(tmp_path):
    tree = Tree(tmp_path)
    tree.run("make", "rule", "NAME=my-rule", "docs")
    tree.lint()
    tree.check_types_and_layers()
    tree.run("pytest", *CHECKS)


@pytest.mark.parametrize(
    ("name", "error"),
    [("rule", "usage:"), ("My-Rule", "usage:"), ("target-pair", "exists already")],
)
def test_invalid_or_used_name_is_rejected_before_anything_is_written(name, error, capsys):
    with pytest.raises(SystemExit, match=error):
        main([name])
    assert capsys.readouterr().out == ""
