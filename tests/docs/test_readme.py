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
from tests.examples.shell import ROOT, blocks, page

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


def test_readme_policy_matches_the_keep_available_example():
    (policy,) = (each for each in map(yaml.safe_load, blocks(README, "yaml")) if "kind" in each)
    example = yaml.safe_load((ROOT / "examples/policies/keep-available.yaml").read_text())
    del example["spec"]["namespaceSelector"]
    assert policy == example


def test_readmes_first_paragraph_names_the_webhook_and_todays_drains():
    _title, first, *_ = README.split("\n\n")
    assert "admission webhook" in first
    assert "`kubectl drain`" in first


def test_readme_shows_how_to_run_and_test_usher_before_its_first_section():
    opening = README.partition("\n## ")[0]
    assert {"make run", "make test"} <= {line.partition("  ")[0] for line in opening.splitlines()}


def test_readme_has_the_rules_and_the_three_uses_before_drains():
    titles = re.findall(r"^## (.+)", README, re.MULTILINE)
    assert titles[:3] == ["Rules", "Three uses", "Drain without an outage"]


def test_readme_installs_and_enforces_with_the_commands_that_the_guides_test():
    def commands(text):
        lines = text.replace("\\\n", "").splitlines()
        return [shlex.split(line.removeprefix("$ "), comments=True) for line in lines]

    guides = blocks(page("admission-webhook.md"), "console") + blocks(page("install.md"), "sh")
    typed = "\n".join(re.findall(r"^(?:\$ |make |docker |    --).*", "".join(guides), re.MULTILINE))
    install, enforce = blocks(README.partition("## Three uses")[2], "sh")[:2]
    *steps, clean_up = commands(install + enforce)
    assert clean_up == ["kubectl", "delete", "pod/db-0", "role/requests", "rolebinding/jane"]
    assert [each for each in steps if each not in commands(typed)] == []
