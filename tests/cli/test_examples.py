"""``usher validate`` on the repository's own examples."""

import re

from tests.examples.shell import ROOT

EXAMPLES = ROOT / "examples"


def test_examples_outside_the_invalid_folder_are_valid(usher):
    run = usher(
        "validate", "--fail-on-warnings", "--fail-on-unchecked", "--exclude", "invalid", EXAMPLES
    )
    assert run.exit_code == 0, run.stdout + run.stderr


def test_each_invalid_example_has_one_error(usher):
    run = usher("validate", EXAMPLES)
    assert run.exit_code == 1
    assert re.findall(r"([a-z-]+\.yaml).*: error: .* \[([a-z-]+)\]", run.stdout) == [
        ("priority-out-of-range.yaml", "maximum-values"),
        ("reserved-priority.yaml", "unreserved-priorities"),
        ("too-many-responders.yaml", "max-items"),
    ]
