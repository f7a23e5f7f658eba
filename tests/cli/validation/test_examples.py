"""``usher validate`` on the repository's own examples."""

import re

from tests.examples.shell import ROOT

EXAMPLES = ROOT / "examples"


def test_examples_are_valid_unless_they_show_a_denial_or_a_mutation(usher):
    excluded = ("--exclude", "invalid", "--exclude", "families", "--exclude", "mutation.json")
    features = ("--pod-policies", "--wait-probes", "--wait-limit=8d")
    run = usher("validate", "--fail-on-warnings", *features, *excluded, EXAMPLES)
    assert run.exit_code == 0, run.stdout + run.stderr


def test_each_invalid_example_has_one_error(usher):
    run = usher("validate", EXAMPLES / "invalid")
    assert run.exit_code == 1
    assert re.findall(r"([a-z-]+\.yaml).*: error: .* \[([a-z-]+)\]", run.stdout) == [
        ("priority-out-of-range.yaml", "maximum-values"),
        ("reserved-priority.yaml", "unreserved-priorities"),
        ("too-many-responders.yaml", "max-items"),
    ]


def test_each_policy_passes_with_the_command_that_it_names_or_without_flags(usher, monkeypatch):
    monkeypatch.chdir(ROOT)
    for file in (EXAMPLES / "policies").glob("*.yaml"):
        named = re.search(r"^# +usher validate (.*)$", file.read_text("utf-8"), re.MULTILINE)
        run = usher("validate", "--fail-on-warnings", *(named[1].split() if named else [file]))
        assert run.exit_code == 0, run.stdout
