"""The recipe "Add a wait condition"."""

import pytest

from tests.recipes.tree import ROOT, SLOW_TARGETS, Tree

pytestmark = pytest.mark.slow

RECIPE = "Add a wait condition"
AGREEMENT = "tests/gate/test_wait_agreement.py"
VERIFY = "tests/recipes/verify_wait_condition.py"


@pytest.mark.e2e
def test_wait_condition_added_by_the_contributor_guide_holds_a_real_eviction_call(tmp_path):
    tree = Tree(tmp_path)
    tree.follow(RECIPE, skipped_targets=SLOW_TARGETS)
    assert 1 <= len(tree.changed_product_files()) <= 3
    tree.lint()
    tree.run("pytest", VERIFY)


@pytest.mark.exhaustive
def test_wait_condition_added_by_the_contributor_guide_passes_type_import_and_test_checks(tmp_path):
    tree = Tree(tmp_path)
    tree.follow(RECIPE)
    tree.check_types_and_layers()
    tree.run("pytest", VERIFY, "tests/chart/test_files.py", "tests/cli/crd/test_crd.py")


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("file", "last_field", "name"),
    [
        ("model/policies.py", "    keep_available: bool = False\n", "wait.forgotten"),
        ("model/policies.py", "HttpGet | None, Required()] = None\n", "wait.until.forgotten"),
    ],
)
def test_new_wait_field_missing_from_the_condition_table_fails_a_test_that_names_it(
    tmp_path, file, last_field, name
):
    tree = Tree(tmp_path)
    path = tree.root / "rules" / file
    before, _, after = path.read_text(encoding="utf-8").rpartition(last_field)
    path.write_text(f"{before}{last_field}    forgotten: bool = False\n{after}", encoding="utf-8")
    output = tree.run("pytest", "tests/rules/test_wait_table.py", check=False)
    assert f"{name} has no entry" in output


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("file", "advice"),
    [
        (AGREEMENT, "add two scenes for whileAnnotation"),
        ("docs/policies.md", "add a row for whileAnnotation"),
    ],
)
def test_skipping_a_step_of_the_contributor_guide_fails_a_test_that_names_it(
    tmp_path, file, advice
):
    tree = Tree(tmp_path)
    tree.follow(RECIPE, skipped_targets=SLOW_TARGETS)
    (tree.root / file).write_bytes((ROOT / file).read_bytes())
    assert advice in tree.run("pytest", AGREEMENT, check=False)
