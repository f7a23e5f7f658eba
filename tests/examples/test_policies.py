"""examples/policies holds the manual's recipes."""

import yaml

from tests.examples.manifests import EXAMPLES
from tests.examples.shell import blocks, page


def test_every_policy_in_the_manual_is_also_in_the_examples_folder():
    text = page("policies.md") + page("keep-available.md")
    recipes = [yaml.safe_load(block) for block in blocks(text, "yaml")]
    specs = [yaml.safe_load(path.read_text())["spec"] for path in EXAMPLES]
    assert recipes
    assert [each for each in recipes if each.get("spec", each) not in specs] == []
