"""The recipe "Add a guard"."""

import pytest

from tests.recipes.tree import SLOW_TARGETS, Tree

pytestmark = pytest.mark.slow

RECIPE = "Add a guard"
VERIFY = "tests/recipes/verify_guard.py"
CHECKS = (
    "tests/chart/test_files.py",
    "tests/cli/test_explain.py",
    "tests/rules/test_cases.py",
    "tests/rules/test_catalog.py",
)


def test_chart_sets_the_mode_of_a_new_guard(tmp_path):
    tree = Tree(tmp_path)
    tree.follow(RECIPE, skipped_targets=SLOW_TARGETS)
    tree.lint()
    tree.run("pytest", VERIFY)


@pytest.mark.exhaustive
def test_guard_added_by_the_contributor_guide_passes_type_import_and_test_checks(tmp_path):
    tree = Tree(tmp_path)
    tree.follow(RECIPE)
    tree.check_types_and_layers()
    tree.run("pytest", *CHECKS)
