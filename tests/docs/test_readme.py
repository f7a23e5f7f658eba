"""The README shows a real denial and a valid policy, and links the code of its rules."""

import inspect
import re
import shlex
from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner

from cli.command_line.group import usher
from rules import FAMILIES
from rules.model.lifecycle.reports import pair_responder_reports, responder_lists_match
from rules.model.lifecycle.states import allowed_responder_states
from tests.docs import quick_start
from tests.docs.webhook_guide import transcript
from tests.examples.shell import ROOT, blocks

README = (ROOT / "README.md").read_text(encoding="utf-8")
# The functions that decide for a family's rules, where those only word the denial.
DECIDING_FUNCTIONS = {
    "list-lengths": [responder_lists_match],
    "single-active": [allowed_responder_states],
    "responder-only-status": [pair_responder_reports],
}


@pytest.mark.parametrize("family", FAMILIES)
def test_readme_links_each_familys_rules_and_the_code_that_decides_them(family):
    (row,) = re.findall(rf"^\| `{family}` \|.*", README, re.MULTILINE)
    linked = {(ROOT / path).resolve() for path in re.findall(r"\]\((.*?)\)", row)}
    rules = [ROOT / "rules" / file for file in FAMILIES[family].values()]
    deciding = [Path(inspect.getfile(each)) for each in DECIDING_FUNCTIONS.get(family, [])]
    assert linked == {path.resolve() for path in [*rules, *deciding]}


def test_denial_shown_in_the_readme_matches_the_commands_output(monkeypatch):
    monkeypatch.chdir(ROOT)
    command, *shown = blocks(README, "console")[0].splitlines()
    result = CliRunner().invoke(usher, shlex.split(command.removeprefix("$ usher ")))
    assert (result.exit_code, result.output.splitlines()) == (1, shown)


def test_readme_policy_waits_as_the_example_does_and_passes_with_surge(tmp_path):
    (policy,) = blocks(README, "yaml")
    example = yaml.safe_load((ROOT / "examples/policies/keep-available.yaml").read_text())
    assert yaml.safe_load(policy)["spec"]["wait"] == example["spec"]["wait"]
    (tmp_path / "policy.yaml").write_text(policy)
    arguments = ["validate", "--surge", "--fail-on-warnings", str(tmp_path / "policy.yaml")]
    result = CliRunner().invoke(usher, arguments)
    assert result.exit_code == 0, result.output


def test_readme_enables_surge_and_warns_of_it_before_its_policy():
    before_policy = README.partition("## Drain without an outage")[2].partition("```yaml")[0]
    assert "--set surge.enabled=true" in before_policy
    assert "surge.md#opt-out" in before_policy


def test_readme_installs_and_enforces_with_the_commands_that_the_guides_test():
    def commands(text):
        lines = text.replace("\\\n", "").splitlines()
        return [shlex.split(line.removeprefix("$ "), comments=True) for line in lines]

    guide = [*transcript("Install"), *transcript("Enforce the guards")]
    tested = commands("\n".join([*(command for command, _ in guide), quick_start.INSTALL]))
    steps = commands("".join(blocks(README.partition("## Three uses")[2], "sh")))
    assert steps
    assert [each for each in steps if each not in tested] == []
