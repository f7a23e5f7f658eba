"""The README shows a real denial, and a valid policy."""

import shlex

import yaml
from click.testing import CliRunner

from cli.main import usher
from tests.examples.shell import ROOT, blocks

README = (ROOT / "README.md").read_text(encoding="utf-8")


def test_denial_shown_in_the_readme_matches_the_commands_output(monkeypatch):
    monkeypatch.chdir(ROOT)
    command, *shown = blocks(README, "console")[0].splitlines()
    result = CliRunner().invoke(usher, shlex.split(command.removeprefix("$ usher ")))
    assert (result.exit_code, result.output.splitlines()) == (1, shown)


def test_readme_policy_matches_the_keep_available_example():
    (policy,) = map(yaml.safe_load, blocks(README, "yaml"))
    example = yaml.safe_load((ROOT / "examples/policies/keep-available.yaml").read_text())
    del example["spec"]["namespaceSelector"]
    assert policy == example


def test_readme_shows_how_to_run_and_test_usher_before_it_mentions_drains():
    opening = README.lower().partition("drain")[0]
    assert {"make run", "make test"} <= {line.partition("  ")[0] for line in opening.splitlines()}
