"""docs/admission-webhook.md shows a denial from each rule family."""

import re

from click.testing import CliRunner

from cli.command_line.group import usher
from tests.docs.webhook_guide import transcript


def rule_families():
    """Return the rules of each family, as ``usher explain`` lists them."""
    _, *lines = CliRunner().invoke(usher, ["explain"]).output.partition("\n\n")[0].splitlines()
    return {name: set(rules) for name, *rules in (re.findall(r"[a-z-]+", each) for each in lines)}


def test_guide_shows_a_rule_of_each_of_the_six_families():
    heading = "Get a denial from each rule family"
    words = {word for _, shown in transcript(heading) for word in re.findall(r"[a-z-]+", shown)}
    assert [bool(rules & words) for rules in rule_families().values()] == [True] * 6
